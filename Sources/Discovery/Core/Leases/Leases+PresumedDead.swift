/// An instance is *presumed dead* if its lease has run out while another of its app was heard. It
/// stays listed under self-preservation, but justifies no evacuation and gets no spill-over.
///
/// A node that is cut off hears none when the first lapses, and so presumes nothing. A presumption
/// holds until the instance renews: a pause, a restart or a healing is no news of it.
extension Leases {
    /// With the lapses that are not marked yet. Never all that could take traffic.
    func presumedDead(in app: App) -> Set<Slot> {
        var (dead, lapsed) = (Set<Slot>(), [Slot]())
        var (isAnyLeft, isAnyHeard) = (false, false)
        for zone in app.zones {
            for member in zone.members {
                if self[member.slot].isPresumedDead {
                    dead.insert(member.slot)
                    continue
                }
                if isLapsed(member.slot) { lapsed.append(member.slot) }
                if isAnyHeard || !member.instance.isUpUnlessEvacuated { continue }
                (isAnyLeft, isAnyHeard) = (true, !isOverdue(member.slot))
            }
        }
        if isAnyHeard, areLapsesCertain { dead.formUnion(lapsed) }
        return isAnyLeft ? dead : []
    }

    /// Presumes what the node did before its restart. The store dates the last heartbeat of an
    /// instance that was in time `overdueAfter` before the stop, whatever its own lease.
    mutating func presumeDead(in app: App, stoppedAt stop: Instant) {
        var (lapsed, isAnyHeard) = ([Slot](), false)
        for zone in app.zones {
            for member in zone.members {
                let age = heartbeats.age(of: member.slot, at: stop)
                if age <= settings.overdueAfter {
                    isAnyHeard = isAnyHeard || member.instance.isUpUnlessEvacuated
                } else if age >= length(of: member.slot), !isPermanent(member.slot) {
                    lapsed.append(member.slot)
                }
            }
        }
        for slot in lapsed where isAnyHeard { presumeDead(slot) }
    }
}
