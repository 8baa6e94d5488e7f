internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit

/// The apps that queries have asked for lately. Bounds their memory, and the work of one turn.
final class DNSCache {
    /// Clients choose the names, and making records holds up the loop: some 20 ms for this much.
    /// An instance counts in full when it is first read, with an eighth for another name of its
    /// app, and with a 64th when an answer is rebuilt because another instance has changed.
    static let turnBytesMax = 4 << 20
    /// An app is forgotten between one and two such times after its last query.
    static let ageNanoseconds: UInt64 = 60_000_000_000
    /// While memory is tight, all apps are forgotten this often.
    private static let dropNanoseconds: UInt64 = 100_000_000

    private let ownZone: [UInt8]
    private var apps: [AppKey: DNSApp] = [:]
    /// Each app once, with the time at which it is looked at; the earliest first.
    private var aging: ArraySlice<(key: AppKey, due: UInt64)> = []
    /// The end of the last turn.
    private var now: UInt64 = 0
    private var nextDrop: UInt64 = 0
    private var memory: MemoryBudget?
    private var byteCount = 0
    private var chargedCount = 0
    /// The work of this turn, in bytes of instances that take as long to parse.
    private(set) var turnBytes = 0

    init(ownZone: [UInt8]) { self.ownZone = ownZone }

    deinit { memory?.charge(-chargedCount) }

    /// Nil if this turn has no time left to make them.
    func targets(in view: AppView, _ selection: DNSSelection) -> DNSTargets? {
        let known = apps[view.app]
        known?.isAsked = true
        if let targets = known?.knownTargets(in: view, selection) { return targets }
        // Large apps take their turns, but never keep a small one from its answer.
        guard turnBytes < Self.turnBytesMax || view.byteCount <= ResponseBody.smallBytesMax else {
            return nil
        }
        let (app, before) = (known ?? DNSApp(), known?.byteCount ?? 0)
        if known == nil {
            apps[view.app] = app
            aging.append((view.app, now + Self.ageNanoseconds))
        }
        defer { byteCount += app.byteCount - before }
        return app.makeTargets(in: view, selection, ownZone: ownZone, work: &turnBytes)
    }

    func turnEnded(at now: UInt64, memory: MemoryBudget) {
        (self.now, turnBytes) = (now, 0)
        if apps.isEmpty { return }
        while let (key, due) = aging.first, due <= now {
            aging.removeFirst()
            if let app = apps[key], exchange(&app.isAsked, with: false) {
                aging.append((key, now + Self.ageNanoseconds))
            } else {
                byteCount -= apps.removeValue(forKey: key)?.byteCount ?? 0
            }
        }
        charge(memory)
        guard memory.isExhausted || memory.isTight && nextDrop <= now else { return }
        (apps, aging, byteCount, nextDrop) = ([:], [], 0, now + Self.dropNanoseconds)
        charge(memory)
    }

    private func charge(_ memory: MemoryBudget) {
        if byteCount == chargedCount { return }
        memory.charge(byteCount - chargedCount)
        (self.memory, chargedCount) = (memory, byteCount)
    }
}
