/// Reads the `ZoneResultLog` of one node in another zone, the source.
///
/// The source speaks for its zone only while it reaches the same nodes there as this node does.
/// Otherwise this node asks each of them, because one may have contact with an instance.
struct ZoneFollower {
    /// The source announces its news. These reads find a lost notice, or another panel.
    private static let interval = 5 * TimeSpan.second
    /// After a page with news, further news gather for so long.
    private static let pause = TimeSpan.second
    /// Two nodes notice the loss of a third at different moments.
    private static let patience = 12 * TimeSpan.second
    private static let keyBytes = 128

    let zone: UInt64
    /// Nil while no node of the zone is fit.
    private(set) var source: Roster.Member?
    private(set) var nextDue: Instant?
    /// Whether a query waits to be sent.
    private(set) var isReady = false
    /// Whether the log has not been read to its end since it was begun.
    private(set) var isCatchingUp = true
    /// When the last query was sent.
    private(set) var asked = Instant.min
    private var position = ZoneResultPosition()
    private var notBefore = Instant.min
    private var trustedUntil = Instant.min
    /// The signatures of the instances that are down at the source. Never walked.
    private var down: [InstanceKey: UInt64] = [:]

    init(zone: UInt64) { self.zone = zone }

    var byteCount: Int { down.count * Self.keyBytes }

    func isTrusted(at now: Instant) -> Bool { source != nil && now < trustedUntil }

    func isDown(_ entry: CheckedInstance) -> Bool {
        source != nil && down[entry.key] == entry.signature
    }

    /// The source stays while no other node is steadier, because a new one sends its whole log.
    mutating func chooseSource(_ roster: Roster, at now: Instant) {
        func rank(_ member: Roster.Member) -> (Roster.Steadiness, UInt64) {
            let hash = ByteHash.join(roster.ownID.rawValue, member.id.rawValue)
            return (member.steadiness, member.id == source?.id ? .max : hash)
        }
        let fit = roster.members.filter { $0.zone == zone }
        let best = fit.max { rank($0) < rank($1) }
        if source == nil { trustedUntil = now + Self.patience }
        if best != source { (nextDue, isReady) = (nil, best != nil) }
        source = best
    }

    mutating func noteNews(at now: Instant) { nextDue = earlier(nextDue, max(now, notBefore)) }

    mutating func advance(to now: Instant) {
        if nextDue ?? .max <= now { (nextDue, isReady) = (nil, source != nil) }
    }

    mutating func beginQuery(at now: Instant) -> ZoneResultPosition {
        let hearsNotices = source?.callsThisNode == true && source?.steadiness == .steady
        (isReady, asked) = (false, now)
        nextDue = now + (hearsNotices ? Self.interval : 2 * Self.pause)
        return position
    }

    /// `panel`: as in the page, by this node's roster. `countMax`: how many instances to remember.
    /// Returns whether the page has completed a new log, which names no recoveries.
    mutating func take(_ page: ZoneResultPage, panel: UInt64, countMax: Int, at now: Instant)
        -> Bool
    {
        if page.end.epoch != position.epoch { (down, isCatchingUp) = ([:], true) }
        position = page.end
        for one in page.zoneResults {
            down[one.key] = one.isDown && down.count < countMax ? one.signature : nil
        }
        // Recoveries are at the end of the log, so a reader that stays behind has to ask.
        if page.panel == panel, !page.hasMore { trustedUntil = now + Self.patience }
        if !page.zoneResults.isEmpty { notBefore = asked + Self.pause }
        // Indirect checks at the source get their turn in between.
        if page.hasMore { nextDue = now + 10 * TimeSpan.millisecond }
        return !page.hasMore && exchange(&isCatchingUp, with: false)
    }
}
