/// Decides which events stay, for the `EventRing` and for the store, and gives each a slot.
package struct EventQuota: Sendable {
    package typealias Place = (number: Int, slot: UInt32)

    private let countMax: Int
    /// The floor lets a reader who is one page behind find all events of an app.
    private(set) var shares = FairShares(floor: PeerEventPage.eventsMax)
    /// The slot of the next event. There is one more slot than there are events.
    private(set) var nextSlot: UInt32 = 0

    package init(countMax: Int) { self.countMax = countMax }

    func holds(_ place: Place) -> Bool { shares.order(of: place.slot) == Int64(place.number) }

    /// Returns the event that has to go, which may be the new one. `time` gives the time of the
    /// event in a slot.
    package mutating func add(
        _ event: Event, number: Int, time: (UInt32) -> WallTime = { _ in .min }
    ) -> Place? {
        shares.add(nextSlot, of: event.owner, order: Int64(number))
        guard shares.weight > countMax, let slot = shares.victim, let order = shares.order(of: slot)
        else {
            nextSlot += 1
            return nil
        }
        shares.remove(slot, droppedUntil: time(slot).nanoseconds)
        nextSlot = slot
        return (Int(order), slot)
    }
}

extension Event {
    /// The rules about many apps share the room of one app without a name.
    static let ownerOfRules = AppKey(packed: [0, 0])

    var owner: AppKey { app ?? Self.ownerOfRules }
}
