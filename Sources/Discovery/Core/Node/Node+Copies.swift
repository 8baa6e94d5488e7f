/// Lists each provider once: a `MirroredCopy` is unlisted while the provider's own registration is
/// there. Each node derives that from what it holds, so the change from one to the other needs no
/// write, and a list never has both or neither.
extension Node {
    /// Called when an instance has come, changed or gone, with each form that it has had.
    mutating func reviewCopies(of instances: Instance..., in app: AppIndex, in step: inout Step) {
        guard registry.apps[Int(app)].providers != nil else { return }
        for slot in instances.flatMap({ registry.copies(affectedBy: $0, in: app) }) {
            let isSuperseded = registry.isSuperseded(slot)
            if isSuperseded != registry[slot].isSuperseded {
                commit(.supersession(isOn: isSuperseded), to: slot, in: &step)
            }
        }
    }

    /// Whether the instance takes the place of a copy that was in traffic. The source's checks then
    /// count as passed, or the provider would be missing until its first check here.
    func succeedsServingCopy(_ slot: Slot) -> Bool {
        registry.copies(affectedBy: registry[slot], in: registry.app(of: slot))
            .contains { $0 != slot && registry[$0].status == .up }
    }
}
