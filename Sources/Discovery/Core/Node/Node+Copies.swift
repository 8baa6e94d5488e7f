/// Lists each provider once, although a node may hold both its own registration and a
/// `MirroredCopy`. Each node derives from what it holds which of them is unlisted, so the change
/// from one to the other needs no write, and a list never has both or neither.
extension Node {
    @inline(__always)
    mutating func queueCopies(of old: Instance, _ new: Instance? = nil, in app: AppIndex) {
        guard registry.apps[Int(app)].providers != nil else { return }
        consequences.append(.copies([old, new ?? old], app))
    }

    /// See `Consequence.copies`.
    mutating func reviewCopies(of instances: [Instance], in app: AppIndex, in step: inout Step) {
        // A copy that comes or goes decides about the other registrations of its provider too.
        let near = instances.flatMap { registry.counterparts(of: $0, in: app) }
        let further = near.filter { registry[$0].key.isOfCopy }
            .flatMap { registry.counterparts(of: registry[$0], in: app) }
        for slot in Set(near + further).sorted() {
            let isSuperseded = registry.isSuperseded(slot)
            if isSuperseded != registry[slot].isSuperseded {
                apply(.supersession(isOn: isSuperseded), to: slot, in: &step)
            }
        }
    }

    /// Whether the instance takes the place of a copy that was in traffic. The source's checks then
    /// count as passed, or the provider would be missing until its first check here.
    func succeedsServingCopy(_ slot: Slot) -> Bool {
        let own = registry[slot]
        return registry.counterparts(of: own, in: registry.app(of: slot)).map { registry[$0] }
            .contains { $0 !== own && $0.key.isOfCopy && $0.isCopy(of: own) && $0.status == .up }
    }
}
