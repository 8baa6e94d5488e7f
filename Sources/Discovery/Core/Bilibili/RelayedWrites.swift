// bilibili nodes replicate by sending their clients' writes on, often without a version.

extension Registration {
    /// The record that a relayed registration stands for.
    func relayedRecord(held: Instance?, at wall: WallTime) -> Record {
        let state = Record.State(
            content: content, status: status, registered: wall, upSince: held?.upSince ?? wall)
        return Record(
            key: key, version: version > .zero ? version : RecordVersion(at: wall),
            kind: .instance(state))
    }
}

extension Renewal {
    /// The response to a relayed renewal of another version, which renews nothing.
    @inline(__always)
    func conflict(with held: Instance, renewed: WallTime) -> Outcome? {
        guard sender == .ownZone || (sender == .otherZone && version > .zero),
            version != held.version
        else { return nil }
        return version < held.version
            ? .senderIsOlder(held, renewed: renewed)
            : .senderIsNewer(held, renewed: renewed)
    }
}

extension Cancellation {
    /// The record that a relayed deregistration stands for. Without a version it removes what is
    /// held.
    func relayedRecord(of key: InstanceKey, held: Instance?) -> Record? {
        let version = version > .zero ? version : held?.version ?? .zero
        return version > .zero ? Record(key: key, version: version, kind: .cancelled) : nil
    }
}
