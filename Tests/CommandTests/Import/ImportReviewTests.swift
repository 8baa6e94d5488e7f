import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryCommands

/// What has no effect says so.
struct ImportReviewTests {
    private func slice(in namespace: String) throws -> EndpointSlice {
        try ImportRig.slice(
            SliceText.slice("s", [SliceText.pod("a")]).replacing("shop", with: namespace))
    }

    @Test(arguments: [true, false])
    func `two namespaces are reported if they share an app in one env`(isMapped: Bool) throws {
        let naming = PodNaming(
            cluster: "east", envs: isMapped ? ["staging": "test"] : [:], otherEnv: "prod")
        var (review, problems) = (ImportReview(), [String]())
        for namespace in ["live", "live", "staging"] {
            if let found = review.add(try slice(in: namespace), naming, env: "prod") {
                problems.append(found)
            }
        }
        #expect(problems.map { $0.contains("live, staging") } == (isMapped ? [] : [true]))
    }

    @Test func `a map that matches no pod is reported`() throws {
        let naming = PodNaming(
            cluster: "east", zones: ["east-a": "a", "eats-b": "b"],
            envs: ["live": "prod", "stagign": "test"])
        var review = ImportReview()
        _ = review.add(try slice(in: "live"), naming, env: "prod")
        let problems = review.unusedFlags(naming)
        #expect(problems.count == 2 && problems[0].contains("eats-b"))
        #expect(problems.last?.contains("stagign") == true)
    }

    @Test(arguments: [
        (#"{"selector":{"app":"db"}}"#, nil), ("{}", "shop/db has no selector"),
        (#"{"type":"ExternalName"}"#, "ExternalName"),
    ])
    func `a Service that gives no instance is reported`(spec: String, part: String?) throws {
        let text = #"{"metadata":{"name":"db","namespace":"shop"},"spec":\#(spec)}"#
        let problem = ServiceReview.problem(of: try JSONTree.read(text.utf8.span, "a Service"))
        #expect(part.map { problem?.contains($0) == true } ?? (problem == nil))
    }

    @Test func `a main port that the Service lacks is reported`() throws {
        let text = SliceText.slice("s", [SliceText.pod("a")], mainPort: "htpp")
        #expect(try ImportRig.slice(text).problem?.contains(#"discovery.port is "htpp""#) == true)
    }
}
