/// Remembers that an instance with a lease has replaced a permanent instance.
///
/// The lease ends without a lasting tombstone, so an old store could bring the permanent instance
/// back for good. Each node that sees the replacement keeps a lasting tombstone under another key,
/// which is stored and copied like any other.
extension Node {
    /// `version`: the last in which the instance can have been permanent.
    mutating func noteEndOfPermanence(
        of key: InstanceKey, until version: RecordVersion, age: TimeSpan = .zero, at now: Instant
    ) {
        guard let name = key.endOfPermanence else { return }
        removals.addCancel(name, version: version, age: age, isLasting: true, at: now)
    }

    /// Called with a permanent instance that is not here. If a lease has replaced the instance,
    /// turns that into a deregistration.
    mutating func takeEndOfPermanence(of record: Record, at now: Instant) {
        guard removals.cancelCount > 0, let name = record.key.endOfPermanence,
            let end = removals.cancel(of: name, at: now), end.version >= record.version
        else { return }
        removals.addCancel(record.key, version: end.version, age: end.age, isLasting: true, at: now)
        cluster.replicate([record.key], at: now)
    }
}

extension InstanceKey {
    /// Stores hold this key, so it must never change.
    fileprivate var endOfPermanence: InstanceKey? {
        InstanceKey(
            app, zone: Array("discovery.replaced/".utf8),
            hostname: Array(String(digest, radix: 16).utf8))
    }
}
