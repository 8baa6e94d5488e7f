import TestSupport
import Testing

@testable import DiscoveryCore

/// One peer as a state machine: what happens to it, and what follows.
struct PeerTests {
    enum Event: Equatable {
        /// An answer of the process with this number; nil: of a bilibili node.
        case answered(UInt64?)
        case failed
        case notAdmitted
    }

    struct Case: CustomTestStringConvertible {
        /// How the peer came to the state it begins in.
        let past: [Event]
        let event: Event
        let state: Peer.State
        let transition: Peer.Transition?

        var testDescription: String { "\(past), then \(event)" }
    }

    private static let own = NodeID(1)
    private static let now = TestNode.start.monotonic

    private final class Subject {
        var peer = Peer(number: 1, address: "d2", zone: "sh001", isConfigured: true, syncDue: now)

        @discardableResult
        func happen(_ event: Event, at now: Instant = PeerTests.now) -> Peer.Transition? {
            switch event {
            case .answered(let node):
                peer.answered(as: node.map { NodeID($0) }, own: PeerTests.own, at: now)
            case .failed: peer.failed(nextTry: now + .nanosecond)
            case .notAdmitted: peer.refusedAll(.notAdmitted, nextTry: now + .nanosecond, at: now)
            }
        }
    }

    private static let cases: [Case] = [
        // Nobody has answered yet.
        Case(past: [], event: .answered(2), state: .reachable, transition: .found),
        Case(past: [], event: .answered(nil), state: .reachable, transition: .found),
        Case(past: [], event: .answered(1), state: .thisNode, transition: .recognisedItself),
        Case(past: [], event: .failed, state: .unknown, transition: .lost),
        Case(past: [.failed], event: .failed, state: .unknown, transition: nil),
        Case(past: [.failed], event: .answered(2), state: .reachable, transition: .found),
        Case(
            past: [], event: .notAdmitted, state: .refusing(.notAdmitted),
            transition: .refusing(.notAdmitted)),
        // The node answers.
        Case(past: [.answered(2)], event: .answered(2), state: .reachable, transition: nil),
        Case(past: [.answered(nil)], event: .answered(nil), state: .reachable, transition: nil),
        Case(past: [.answered(2)], event: .answered(3), state: .reachable, transition: .restarted),
        Case(
            past: [.answered(2)], event: .answered(nil), state: .reachable, transition: .restarted),
        Case(
            past: [.answered(2)], event: .answered(1), state: .thisNode,
            transition: .recognisedItself
        ),
        Case(past: [.answered(2)], event: .failed, state: .unreachable, transition: .lost),
        Case(
            past: [.answered(2)], event: .notAdmitted, state: .refusing(.notAdmitted),
            transition: .refusing(.notAdmitted)
        ),
        // The node does not answer any more.
        Case(
            past: [.answered(2), .failed], event: .answered(2), state: .reachable,
            transition: .recovered),
        Case(
            past: [.answered(2), .failed], event: .answered(3), state: .reachable,
            transition: .recovered),
        Case(past: [.answered(2), .failed], event: .failed, state: .unreachable, transition: nil),
        Case(
            past: [.answered(2), .failed], event: .notAdmitted, state: .refusing(.notAdmitted),
            transition: .refusing(.notAdmitted)),
        Case(
            past: [.answered(2), .failed], event: .answered(1), state: .thisNode,
            transition: .recognisedItself),
        // The node takes this one for none of its cluster.
        Case(
            past: [.notAdmitted], event: .notAdmitted, state: .refusing(.notAdmitted),
            transition: nil),
        Case(past: [.notAdmitted], event: .answered(2), state: .reachable, transition: .recovered),
        Case(past: [.notAdmitted], event: .failed, state: .unreachable, transition: nil),
        Case(
            past: [.notAdmitted], event: .answered(1), state: .thisNode,
            transition: .recognisedItself),
        // The address was this node's own.
        Case(past: [.answered(1)], event: .answered(1), state: .thisNode, transition: nil),
        Case(past: [.answered(1)], event: .answered(2), state: .reachable, transition: .restarted),
        Case(past: [.answered(1)], event: .failed, state: .unknown, transition: nil),
        Case(
            past: [.answered(1)], event: .notAdmitted, state: .refusing(.notAdmitted),
            transition: .refusing(.notAdmitted)
        ),
    ]

    @Test(arguments: cases)
    func `what happens to a peer decides its state, and what is done about it`(_ example: Case) {
        let subject = Subject()
        for event in example.past { subject.happen(event) }
        #expect(subject.happen(example.event) == example.transition)
        #expect(subject.peer.state == example.state)
    }

    @Test(arguments: [PeerTests.Event.failed, .notAdmitted])
    func `a peer that does not answer is tried less and less often`(_ event: Event) {
        let subject = Subject()
        let settings = ClusterSettings()
        var expected = settings.retryDelay
        for _ in 0..<80 {
            #expect(subject.peer.link.retryDelay(settings) == expected)
            subject.happen(event)
            expected = min(2 * expected, settings.retryDelayMax)
        }
        #expect(expected == settings.retryDelayMax)
        subject.happen(.answered(2))
        #expect(subject.peer.link.retryDelay(settings) == settings.retryDelay, "from the beginning")
    }

    @Test func `a reachable peer that hangs up is asked at once, another one when its time comes`()
    {
        let subject = Subject()
        subject.happen(.failed)
        let planned = subject.peer.syncDue
        subject.peer.hungUp(at: Self.now)
        #expect(subject.peer.syncDue == planned)
        subject.happen(.answered(2))
        subject.peer.beganSync(
            SyncRequest(flight: .init(call: 1, sent: Self.now), kind: .digests), next: .max,
            at: Self.now)
        let later = Self.now + TimeSpan.second
        subject.peer.hungUp(at: later)
        #expect(subject.peer.syncDue == later)
    }

    @Test func `whatever asks for it, questions are a tenth of a second apart`() {
        let subject = Subject()
        subject.happen(.answered(2))
        subject.peer.beganSync(
            SyncRequest(flight: .init(call: 1, sent: Self.now), kind: .digests), next: .max,
            at: Self.now)
        for _ in 0..<3 { subject.peer.syncSoon(at: Self.now + .nanosecond) }
        #expect(subject.peer.syncDue == Self.now + 100 * TimeSpan.millisecond)
    }

    @Test func `changes are kept for those that have answered, or that nobody has called yet`() {
        let subject = Subject()
        #expect(subject.peer.keepsChanges)
        subject.happen(.failed)
        #expect(!subject.peer.keepsChanges, "there may be nobody")
        for event in [.answered(2), .failed, .notAdmitted] as [Event] {
            subject.happen(event)
            #expect(subject.peer.keepsChanges, "after \(event)")
        }
        subject.happen(.answered(1))
        #expect(!subject.peer.keepsChanges)
    }

    @Test func `a peer that is neither configured nor announced has left`() {
        var peer = Peer(
            number: 1, address: "d2", zone: "sh001", isConfigured: false, syncDue: Self.now)
        peer.announced = 5
        _ = peer.answered(as: NodeID(2), own: Self.own, at: Self.now)
        #expect(peer.isMember && peer.keepsChanges)
        peer.announced = nil
        #expect(!peer.isMember && !peer.keepsChanges)
    }
}
