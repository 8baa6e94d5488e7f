import DiscoveryCore
import TestSupport
import Testing

@Suite struct StoreVerdictTests {
    enum Seed {
        case pending, failed
        /// Has responded, but has no history: it has begun empty, or waits itself.
        case empty
        case serving
        /// Have forgotten a removal from after the store's last write.
        case knowing, knowingAndWaiting
    }

    struct Row {
        let hours: Int
        let seeds: [Seed]
        /// The verdicts before and after `join_seconds`.
        let verdicts: [StoreVerdict]
        var hasNames = false
    }

    private static let now = TestNode.start.wall
    private static let month = 30 * 24

    static let table = [
        Row(hours: 0, seeds: [.pending], verdicts: [.load, .load]),
        Row(hours: 1, seeds: [.knowing], verdicts: [.load, .load]),
        Row(hours: 2, seeds: [], verdicts: [.load, .load]),
        Row(hours: 2, seeds: [.pending], verdicts: [.wait, .load]),
        Row(hours: 2, seeds: [.failed, .failed], verdicts: [.wait, .load]),
        Row(hours: 2, seeds: [.empty, .failed], verdicts: [.wait, .load]),
        Row(hours: 2, seeds: [.serving, .failed], verdicts: [.load, .load]),
        Row(hours: 2, seeds: [.serving, .pending], verdicts: [.wait, .load]),
        Row(hours: 2, seeds: [.serving, .knowing], verdicts: [.outdated, .outdated]),
        Row(hours: 2, seeds: [.knowingAndWaiting, .failed], verdicts: [.wait, .outdated]),
        Row(hours: 7 * 24, seeds: [.failed], verdicts: [.wait, .load]),
        Row(hours: 7 * 24 + 1, seeds: [.failed], verdicts: [.wait, .wait]),
        Row(hours: month, seeds: [], verdicts: [.load, .load]),
        Row(hours: month, seeds: [.pending], verdicts: [.wait, .wait]),
        Row(hours: month, seeds: [.empty, .failed], verdicts: [.wait, .wait]),
        Row(hours: month, seeds: [.empty, .empty], verdicts: [.load, .load]),
        Row(hours: month, seeds: [.serving, .failed], verdicts: [.load, .load]),
        Row(hours: month, seeds: [.knowing, .failed], verdicts: [.outdated, .outdated]),
        Row(hours: month, seeds: [.knowingAndWaiting], verdicts: [.wait, .outdated]),
        Row(hours: month, seeds: [.knowingAndWaiting, .failed], verdicts: [.wait, .wait]),
        Row(hours: month, seeds: [], verdicts: [.wait, .load], hasNames: true),
        Row(hours: month, seeds: [.empty], verdicts: [.wait, .load], hasNames: true),
        Row(hours: month, seeds: [.serving], verdicts: [.load, .load], hasNames: true),
        // The clock is behind.
        Row(hours: -2, seeds: [.failed], verdicts: [.wait, .load]),
        Row(hours: -month, seeds: [.failed], verdicts: [.wait, .wait]),
    ]

    private func store(hours: Int, of name: String = "prod") -> Transaction {
        var store = Transaction(time: Self.now - hours * TimeSpan.hour)
        store.label = .init(cluster: name, env: "dev", forgottenUntil: .zero)
        return store
    }

    private func verdict(
        on store: Transaction, _ seeds: [Seed], name: String = "prod", isTimeOver: Bool = true,
        hasNames: Bool = false, forgotten: WallTime? = nil
    ) -> StoreVerdict {
        var hearing = StoreVerdict.Hearing()
        (hearing.isTimeOver, hearing.hasNames) = (isTimeOver, hasNames)
        let later = RecordVersion(at: forgotten ?? store.time)
        for seed in seeds {
            switch seed {
            case .pending: hearing.pending += 1
            case .failed: hearing.failed += 1
            case .empty: hearing.responses.append(RemovalHistory())
            case .serving: hearing.responses.append(RemovalHistory(hasHistory: true))
            case .knowing:
                hearing.responses.append(RemovalHistory(forgottenUntil: later, hasHistory: true))
            case .knowingAndWaiting: hearing.responses.append(RemovalHistory(forgottenUntil: later))
            }
        }
        return StoreVerdict(on: store, clusterName: name, now: Self.now, hearing)
    }

    @Test(arguments: table) func `a store's age and its seeds decide`(row: Row) {
        let verdicts = [false, true].map {
            verdict(on: store(hours: row.hours), row.seeds, isTimeOver: $0, hasNames: row.hasNames)
        }
        #expect(verdicts == row.verdicts)
    }

    @Test func `a name that leads only to the node is a silent seed, if the store knew a peer`() {
        let verdicts = [(2, []), (Self.month, []), (Self.month, [Seed.empty])].map { hours, seeds in
            var store = store(hours: hours)
            store.label?.hasKnownPeer = true
            return verdict(on: store, seeds, hasNames: true)
        }
        #expect(verdicts == [.load, .wait, .load])
    }

    @Test(arguments: [0, 2, -2, 1_000])
    func `only two names that differ make a store foreign, whatever the clock`(hours: Int) {
        #expect(verdict(on: store(hours: hours, of: "staging"), [.serving]) == .foreign("staging"))
        #expect(verdict(on: store(hours: hours, of: ""), [.serving]) == .load)
        #expect(verdict(on: store(hours: hours, of: "staging"), [.serving], name: "") == .load)
    }

    @Test func `a restored file is loaded whatever its name and its age`() {
        var restored = store(hours: Self.month, of: "staging")
        restored.isRestoredBackup = true
        #expect(verdict(on: restored, [.knowing, .pending], isTimeOver: false) == .load)
    }

    @Test func `a store has missed what is later than its time less an hour, and its own value`() {
        var old = store(hours: 5)
        let limit = old.time - TimeSpan.hour
        #expect(verdict(on: old, [.knowing], forgotten: limit) == .load)
        #expect(verdict(on: old, [.knowing], forgotten: limit + TimeSpan.second) == .outdated)
        old.label?.forgottenUntil = RecordVersion(at: old.time)
        #expect(verdict(on: old, [.knowing], forgotten: old.time) == .load)
    }

    @Test func `a store that 1.6 left unconfirmed is judged by its old time, but ends its wait`() {
        var left = store(hours: 0)
        left.label?.unconfirmedSince = Self.now - 35 * TimeSpan.day
        #expect(verdict(on: left, [.knowing], forgotten: Self.now - TimeSpan.day) == .outdated)
        #expect(verdict(on: left, [.serving]) == .load)
        #expect(verdict(on: left, [.failed], isTimeOver: false) == .wait)
        #expect(verdict(on: left, [.failed]) == .load)
    }
}
