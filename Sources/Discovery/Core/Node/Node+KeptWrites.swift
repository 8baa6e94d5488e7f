/// Writes that `discovery forward` has acknowledged in an outage, and delivers later.
///
/// Such a write is as old as its acknowledgement, and gets that time as its version. So it loses
/// against a later registration or deregistration, here or at a peer that this node has not heard
/// from yet. Its lease and its tombstone still count from now.
extension Node {
    /// Whether a write of this age comes too late for the instance, which is then an event.
    mutating func isOvertaken(_ key: InstanceKey, age: TimeSpan, in step: inout Step) -> Bool {
        guard age > .zero else { return false }
        let registered =
            registry.instance(key)?.registered
            ?? removals.lastRecord(of: key, at: step.now)?.state?.registered
        let cancelled = removals.cancelVersion(of: key, at: step.now)?.time
        guard max(registered ?? .min, cancelled ?? .min) > step.wall - age else { return false }
        let text = "a write that discovery forward had kept has lost against a later write"
        step.record(.refused, key, version: step.version, text: Array(text.utf8))
        return true
    }

    /// Takes from a kept registration all that later writes have overtaken. Returns false if that
    /// is the registration itself.
    mutating func yieldToLaterWrites(_ registration: inout Registration, in step: inout Step)
        -> Bool
    {
        let (key, age) = (registration.key, registration.age)
        let time = step.wall - age
        let cancelled = indirectDeregistration(of: registration, at: step.now)
        if isOvertaken(key, age: age, in: &step) || cancelled?.time ?? .min > time { return false }
        dropOvertaken(from: &registration, at: time, now: step.now)
        return true
    }
}
