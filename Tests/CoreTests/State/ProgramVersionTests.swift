import TestSupport
import Testing

@testable import DiscoveryCore

struct ProgramVersionTests {
    private let node = TestNode()
    private let split = OperatorRule.Subject.split(appKey("a.b"))

    @Test(arguments: ["2.0\n", "2.0\r\n", " 2.0", "2.0\t", "\u{FEFF}2.0", "2.0\u{A0}"])
    func `a split names a version whatever white space it has, and the log warns`(text: String) {
        node.deploy("1", count: 1)
        _ = node.register("canary", release: text)
        node.steer(split, .split(["2.0": 0]))
        #expect(node.hostsInTraffic() == ["1-0"])
        #expect(node.notes.contains { if case .padded(_, "version") = $0 { true } else { false } })
    }

    @Test func `white space around a name is logged, and other letters are no white space`() {
        _ = (node.register("à"), node.register("a", zone: "x "), node.register("a", app: " b"))
        let fields = node.notes.compactMap {
            if case .padded(_, let field) = $0 { field } else { nil }
        }
        #expect(fields == ["zone", "appid"])
    }

    @Test(arguments: [("1", "1", "2"), ("1", "", "1"), ("", "", "2"), ("1", "schema-7", "1")])
    func `the version follows an update of the metadata, unless they differ`(
        field: String, metadata: String, result: String
    ) {
        _ = node.register("a", release: field, metadata: [("version", metadata)])
        let entry = InstanceContent.Entry(key: Array("version".utf8), value: Array("2".utf8))
        _ = node.set([SetRequest.Change(key: key("a"), metadata: .merged([entry]))])
        #expect(node.held("a")?.content.programVersion.elementsEqual(result.utf8) == true)
    }

    @Test func `a version that is only in the metadata counts for a split`() {
        node.deploy("1", count: 1)
        _ = node.register("canary", release: "", metadata: [("version", "2")])
        node.steer(split, .split(["2": 0]))
        #expect(node.hostsInTraffic() == ["1-0"])
    }

    @Test func `white space around a version in the metadata is logged`() {
        _ = node.register("a", release: "", metadata: [("version", "2\n")])
        #expect(node.notes.contains { if case .padded(_, "version") = $0 { true } else { false } })
    }
}
