import TestSupport
import Testing

@testable import DiscoveryCore

/// Writes that `discovery forward` delivers with an age.
@Suite struct KeptWriteTests {
    enum Write: Sendable {
        /// With the program's version.
        case register(String)
        case cancel
    }

    private let test = TestNode()

    private func deliver(_ write: Write, secondsOld: Int, endsMaintenance: Bool = false) {
        let request = test.send { id, batch in
            var operation: Operation
            switch write {
            case .register(let version):
                var registration = Registration(
                    key: key("h"), content: content(version: version), status: .up)
                registration.endsMaintenance = endsMaintenance
                operation = .register(registration)
            case .cancel: operation = .cancel(Cancellation(key: batch.store(key("h").packed)))
            }
            operation.backdate(by: secondsOld * TimeSpan.second)
            return .requested(id, operation)
        }
        #expect([0, -404].contains(test.take(request)?.code))
    }

    private var version: String? {
        test.held("h").map { String(decoding: $0.content.unpacked.version, as: UTF8.self) }
    }

    @Test(
        arguments: [
            (Write.register("early"), Write.register("late"), "late"),
            (.cancel, .register("late"), "late"), (.register("early"), .cancel, nil),
        ] as [(Write, Write, String?)], [true, false])
    func `the later acknowledgement wins in either order of delivery`(
        writes: (early: Write, late: Write, result: String?), isInOrder: Bool
    ) {
        let ordered = [(writes.early, 20), (writes.late, 10)]
        for (write, age) in isInOrder ? ordered : ordered.reversed() {
            deliver(write, secondsOld: age)
        }
        #expect(version == writes.result)
    }

    @Test func `a peer's later write wins, although it arrives after the delivery`() {
        let peer = TestNode()
        _ = peer.register("h", release: "late")
        test.wait(TimeSpan.second)
        deliver(.register("early"), secondsOld: 10)
        #expect(test.held("h")?.version ?? .min < peer.held("h")?.version ?? .min)
    }

    @Test(arguments: [(5, true), (0, false)])
    func `only an earlier maintenance ends with the registration`(seconds: Int, stays: Bool) {
        _ = test.register("h")
        test.wait(10 * TimeSpan.second)
        let entry = OperatorActions.Kind.maintenance.entry(Array("disk".utf8))
        _ = test.set([.init(key: key("h"), metadata: .merged([entry]))])
        test.wait(2 * TimeSpan.second)
        deliver(.register("new"), secondsOld: seconds + 1, endsMaintenance: true)
        #expect(version == "new" && (test.held("h")?.actions.maintenance != nil) == stays)
    }

    @Test func `the lease counts from the delivery`() {
        deliver(.register("new"), secondsOld: 7_200)
        test.wait(80 * TimeSpan.second)
        #expect(version == "new")
        test.wait(20 * TimeSpan.second)
        #expect(version == nil)
    }

    @Test func `its list does not pass for one from before the node's start`() {
        let opened = test.node.watches.readiness.start(at: test.now)
        test.send { _, _ in .started }
        test.tick()
        deliver(.register("new"), secondsOld: 600)
        #expect(!LatestTimestamp.isEarlier(test.latest(), than: opened.nanoseconds))
    }
}
