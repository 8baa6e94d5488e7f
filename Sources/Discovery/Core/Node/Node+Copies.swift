/// Lists each provider once, although a node may hold both its own registration and a
/// `MirroredCopy`. Each node derives from what it holds whether the copy is unlisted, so the change
/// from one to the other needs no write, and a list never has both.
extension Node {
    @inline(__always)
    mutating func queueCopies(of old: Instance, _ new: Instance? = nil, in app: AppIndex) {
        guard registry.apps[Int(app)].providers != nil else { return }
        consequences.append(.copies([old, new ?? old], app))
    }

    /// See `Consequence.copies`.
    mutating func reviewCopies(of instances: [Instance], in app: AppIndex, in step: inout Step) {
        let near = instances.flatMap { registry.counterparts(of: $0.key, $0.content, in: app) }
        for slot in Set(near).sorted() { refresh(slot, in: &step) }
    }

    mutating func setAddressesOverlap(_ overlap: Bool, in step: inout Step) {
        if exchange(&registry.addressesOverlap, with: overlap) == overlap { return }
        for slot in registry.allSlots where registry[slot].key.isOfCopy { refresh(slot, in: &step) }
        commitConsequences(in: &step)
    }
}
