/// Judges a heartbeat by the address that it comes from.
extension Node {
    /// Whether a heartbeat comes from another address than the registration. A loopback address
    /// does not tell machines apart. Of an instance with checks, only the death matters.
    @inline(__always)
    mutating func isForeign(_ channel: Channel?, to slot: Slot) -> Bool {
        guard let channel else { return false }
        if let source = openPorts.machine(of: slot) { return source != channel.source }
        guard !checks.isEmpty, isDown(slot), let source = machine(of: slot) else { return false }
        return source != channel.source
    }

    /// Whether a heartbeat needs no right to write the app. Unless the node knows the address of
    /// the registration, only loopback shows that the sender is no stranger.
    mutating func mayRenew(_ slot: Slot, withoutRightFrom source: Channel.Address) -> Bool {
        machine(of: slot).map { $0 == source } ?? Source.isLoopback(source)
    }

    /// Where the registration came from, which decides whom the nodes may call.
    mutating func source(of slot: Slot) -> Source {
        guard !checks.isChecked(slot), let port = openPorts[slot] else {
            return checks.source(of: slot)
        }
        return Source(bytes: port.source)
    }

    /// The address of the registration; nil if it is unknown or loopback.
    private mutating func machine(of slot: Slot) -> Channel.Address? {
        if let source = openPorts.machine(of: slot) { return source }
        let source = checks.source(of: slot)
        return source.isKnown && source.localNode == nil ? Source.halves(of: source.bytes) : nil
    }

    /// Whether another machine may take the instance's name.
    mutating func isDead(_ slot: Slot, at now: Instant) -> Bool {
        isDown(slot) || now - (crashes.unansweredSince(slot) ?? now) >= leases.length(of: slot)
    }

    /// An expired TTL is what a heartbeat mends, wherever that comes from.
    private mutating func isDown(_ slot: Slot) -> Bool {
        let liveness = registry[slot].liveness
        return liveness == .failing || liveness == .unreachable && !checks.hasTTL(slot)
    }
}
