import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryCommands

/// The reconciler with a source that can lose its data.
struct AbsenceTests {
    private var reconciler = Reconciler<WantedInstance>(allowsMassCancel: false, patience: .minute)
    private var registry: [ImportKey: WantedInstance] = [:]
    private var now = Instant(0)
    private var url: String?
    private var writeCount = 0

    private static func key(_ app: String) -> ImportKey {
        ImportKey(app: app, zone: "z", hostname: "h")
    }

    /// One round. Returns the apps that the registry has at its end.
    @discardableResult
    private mutating func round(
        _ apps: [String], removed: [String] = [], lasting time: TimeSpan = .second,
        denied: String = ""
    ) -> [String] {
        let instance = WantedInstance(status: .up, addresses: ["http://h:1"], metadata: [:])
        reconciler.beginRound(from: registry)
        let members = apps.map { (Self.key($0), instance) }
        reconciler.apply(
            SourcePart(name: "", members: members, removed: removed.map(Self.key)), at: now)
        reconciler.finishList(at: now)
        now = now + time
        reconciler.countDown(by: time, at: now) { $0 != denied }
        while case let writes = reconciler.takeWrites(at: now), !writes.isEmpty {
            for write in writes {
                registry[write.key] = write.result
                registry[write.key]?.sourceURL = url
                writeCount += 1
                _ = reconciler.note(write, isDone: true)
            }
        }
        reconciler.endRound()
        return registry.keys.map(\.app).sorted()
    }

    private mutating func startMirror(of url: String?, isNamed: Bool = false) {
        self.url = url
        let source = url.map { SourceURL(text: $0, isNamed: isNamed) }
        reconciler = Reconciler(allowsMassCancel: false, patience: .minute, url: source)
    }

    @Test(arguments: [false, true])
    mutating func `only a mirror with a name removes the copies of another URL`(isNamed: Bool) {
        startMirror(of: "one")
        round(["a"])
        startMirror(of: "two", isNamed: isNamed)
        #expect(round(["b"], lasting: .hour) == (isNamed ? ["b"] : ["a", "b"]))
        #expect(reconciler.digest == registry.reduce(0) { $0 ^ $1.value.digest(as: $1.key) })
    }

    @Test mutating func `a copy that both URLs list is written once, and goes with its instance`() {
        startMirror(of: "one")
        round(["a", "b"])
        startMirror(of: "two")
        round(["a", "b"])
        #expect(registry.values.allSatisfy { $0.sourceURL == "two" } && writeCount == 4)
        registry[Self.key("b")]?.sourceURL = "one"
        round(["a", "b"])
        #expect(writeCount == 4 && round(["a"], removed: ["b"]) == ["a"])
    }

    @Test
    mutating func `a copy without a URL goes, unless another mirror has claimed it meanwhile`() {
        round(["a", "b", "c"])
        startMirror(of: "one")
        round(["a"])
        #expect(registry[Self.key("a")]?.sourceURL == "one")
        registry[Self.key("b")]?.sourceURL = "two"
        #expect(round(["a"], lasting: .hour) == ["a", "b"])
    }

    @Test mutating func `a reported removal takes effect at once, also after a partition`() {
        round(["a", "b"])
        let otherSide = registry
        #expect(round(["a"], removed: ["b"]) == ["a"])
        registry = otherSide
        #expect(round(["a"]) == ["a"])
    }

    @Test mutating func `a missing instance waits across rounds, and anew after its return`() {
        round(["a", "b"])
        #expect(round(["a"], lasting: 50 * .second) == ["a", "b"])
        round(["a", "b"])
        #expect(round(["a"], lasting: 50 * .second) == ["a", "b"])
        #expect(round(["a"], lasting: 10 * .second) == ["a"])
    }

    @Test mutating func `time does not count for an app that the source does not cover`() {
        round(["a", "b", "c"])
        #expect(round(["a"], lasting: .hour, denied: "b") == ["a", "b"])
    }

    @Test mutating func `an old report does not remove an instance that has returned`() {
        round(["a", "b"])
        round(["a"], removed: ["b"])
        round(["a", "b"], removed: ["b"])
        #expect(round(["a"]) == ["a", "b"])
    }
}
