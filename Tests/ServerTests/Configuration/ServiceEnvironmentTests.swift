import Testing

@testable import DiscoveryServer

struct ServiceEnvironmentTests {
    @Test(arguments: [
        "DISCOVERY_TOKEN=a=b", "DISCOVERY_TOKEN=\"a=b\"\r\n", " DISCOVERY_TOKEN = 'a=b' \n",
        "DISCOVERY_TOKEN=old\n\nDISCOVERY_TOKEN=a=b\n#DISCOVERY_TOKEN=c\n; ZONE=d\n",
    ])
    func `a variable reads as it does for systemd`(text: String) {
        let environment = ConfigurationEnvironment(ServiceEnvironment.variables(in: text))
        #expect(environment.variables == ["DISCOVERY_TOKEN": "a=b"])
    }
}
