/// What a node learns of a provider's last call. A write by anybody else is no such call.
struct LastHeartbeat {
    enum Source {
        /// The provider has registered or sent a heartbeat at this node.
        case provider
        /// A heartbeat at this node, from another address than the registration's.
        case otherMachine
        /// A peer passes a heartbeat on.
        case peer
        /// A node of 2.0 or a bilibili node passes a heartbeat on. Such a node ends no crash report
        /// for its peers.
        case olderPeer
        /// A record says when the provider last called. That is no new heartbeat.
        case record
        /// Nobody knows the time. It is made up, so that the provider has a lease in which to call.
        case presumed
    }

    let source: Source
    let age: TimeSpan

    init(_ source: Source, age: TimeSpan = .zero) { (self.source, self.age) = (source, age) }

    init(in record: Record) {
        self.init(record.isAgeEstimated ? .presumed : .record, age: record.age)
    }
}
