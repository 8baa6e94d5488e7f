/// An instance is *presumed dead* if its lease has run out while another of its app was heard. It
/// stays listed under self-preservation, but justifies no evacuation and gets no spill-over.
///
/// A node that is cut off hears none when the first lapses, and so presumes nothing, unless the app
/// has a permanent instance. A presumption is stored, and holds until the instance renews: a pause,
/// a restart or a healing is no news.
extension Leases {
    /// Includes those that are yet to be marked. Empty if the app would have no instance left.
    func presumedDead(in app: App) -> Set<Slot> {
        var (dead, lapsed) = (Set<Slot>(), [Slot]())
        var (isAnyLeft, hasWitness) = (false, false)
        for zone in app.zones {
            for member in zone.members {
                if self[member.slot].standing == .presumedDead {
                    dead.insert(member.slot)
                    continue
                }
                if isLapsed(member.slot) { lapsed.append(member.slot) }
                if !hasWitness, member.instance.isUpUnlessEvacuated {
                    isAnyLeft = true
                    hasWitness = isWitness(member.slot)
                }
            }
        }
        if hasWitness { dead.formUnion(lapsed) }
        return isAnyLeft ? dead : []
    }

    /// Whether the instance shows that this node would hear the others of its app, if they lived.
    func isWitness(_ slot: Slot) -> Bool {
        areLapsesCertain && !isOverdue(slot) && self[slot].standing == .usual
    }
}
