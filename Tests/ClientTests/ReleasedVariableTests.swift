import DiscoveryClient
import TestSupport
import Testing

@Suite struct ReleasedVariableTests {
    @Test func `every released variable of the library has an effect`() throws {
        // The marker is valid as a name, a token and an address.
        let marker = "marker.invalid:1"
        let names = try Released.rows("variables.txt").filter { $0[0] == "library" }.map { $0[1] }
        #expect(!names.isEmpty)
        for name in names {
            var environment = ["ZONE": "z", "DEPLOY_ENV": "e", "DISCOVERY_NODES": "n:1"]
            environment[name] = marker
            let configuration = try ClientConfiguration(environment: environment)
            #expect("\(configuration)".contains(marker), "\(name)")
        }
    }
}
