/// Something that a node wants done. The caller carries out the effects in order; Core does no I/O.
package enum Effect {
    /// Respond to this request. Every request gets exactly one response, unless its client left.
    case answer(RequestID, Outcome)
    /// Send this message to another node.
    indirect case call(PeerCall)
    /// Connect to an instance.
    case probe(Probe)
    /// Make a check that an instance has declared.
    indirect case check(CheckRun)
    /// The node has finished asking the other nodes what they hold. Open the port, then send
    /// `Input.announced`.
    case joined
    /// The node waits for its seeds, which may be waiting too. Open the port for their questions.
    case waiting
    /// The verdict on an `Input.storeFound`, and never `.wait`. Load the store or set it aside,
    /// then send `Input.restored`.
    indirect case judged(StoreVerdict)
    /// Write this to the store, then say `Input.saved`.
    indirect case save(Transaction)
    /// Something an operator may want to read.
    case note(Note)
}

package struct ProtectionScope: Hashable, Sendable {
    package let env: String
    /// Nil for the whole env.
    package let zone: String?
}

package enum Note: Sendable {
    case added(Instance)
    case replaced(Instance)
    case removed(InstanceKey)
    /// Clients will use the default instead of this weight. Reported at most once a minute.
    case invalidWeight(InstanceKey, [UInt8])
    /// This part of the instance's name, or its version, begins or ends with white space.
    case padded(InstanceKey, field: String)
    /// A peer has sent a deregistration with a newer version, but the client registered here after
    /// that deregistration. The instance stays, and gets a new version.
    case survivedCancel(Instance)
    /// The instance was evicted `age` after its last renewal.
    case evicted(InstanceKey, age: TimeSpan, uncounted: UncountedReason?)
    /// A newer instance has replaced this overdue one, which goes when its lease ends.
    case takenOver(InstanceKey, by: InstanceKey)
    /// Another node had evicted the instance, so this one did too, `age` after the
    /// last renewal it knows of.
    case evictedElsewhere(InstanceKey, age: TimeSpan)
    /// The instance has crashed, as this node or another has seen.
    case critical(InstanceKey, Health)
    /// The client of a crashed instance has sent a heartbeat again.
    case recovered(InstanceKey)
    /// The checks of the instance have another state, by this node or another.
    case checksChanged(InstanceKey, Health)
    /// The instance has timed out for its `remove_after`, and is left out of all lists.
    case unlisted(InstanceKey)
    /// Another node had missed the last registration of the instance, which is in force again.
    case reinstated(Instance)
    /// The checks of `timedOut` of the machines of a zone time out; see `MassTimeouts`.
    case massTimeout(isOn: Bool, timedOut: Int, of: Int)
    case livenessChanged(InstanceKey, Liveness)
    case failingOpen(AppKey, isOn: Bool)
    /// An operator has given a drain or a traffic rule, or has ended one early.
    case ruleChanged(OperatorRule.Subject, OperatorRule)
    case ruleExpired(OperatorRule.Subject)
    /// The split of the app has ceased to do what it says.
    case splitProblem(AppKey, String)
    case protectionEntered(ProtectionScope, overdue: Int, expected: Int, allowed: Int)
    case protectionLeft(ProtectionScope, overdue: Int, expected: Int, allowed: Int)
    case startupProtectionEnded
    /// The start has taken so many instances from the store, which was last written `away`
    /// ago.
    case restored(instances: Int, away: TimeSpan)
    /// The start is over, and `nodes` of the configured nodes are reachable.
    case joined(nodes: Int, of: Int, instances: Int)
    /// Another node responded for the first time.
    case peerFound(String, zone: String)
    case peerLost(String, zone: String, reason: String)
    case peerRecovered(String, zone: String)
    /// Another node responds that this one is not in its cluster.
    case notAdmitted(String, zone: String, reason: String)
    /// Another node refuses even the messages that have no content.
    case notUnderstood(String, zone: String, reason: String)
    /// Another node has left the cluster: its instance in `infra.discovery` is gone, and the
    /// configuration does not name it.
    case peerForgotten(String, zone: String)
    /// Another node did not take a write. Reported at most once a minute per node.
    case writeRefused(InstanceKey, by: String, reason: String)
    /// More than `countMax` writes waited for a node. They were dropped, and anti-entropy finds
    /// what the node lacks.
    case outboxOverflowed(String, countMax: Int)
    /// Another node sent instances that break this node's limits. Reported at most once a minute.
    case recordsSkipped(String, count: Int)
    /// One bucket of the registry cannot be compared, because its keys have too many bytes.
    /// Reported at most once a minute.
    case bucketTooLarge(bytes: Int, bytesMax: Int)
    /// This node's clock is more than a day away from the clocks of the other nodes, so it uses
    /// their time. 0: its own clock is right again.
    case clockCorrected(by: TimeSpan)
    /// A version is too far ahead of this node's clock. Reported at most once a minute.
    case versionRefused(InstanceKey, version: RecordVersion)
    /// Another node sent a newer record of this node's own instance. Either a second node has the
    /// same name, or the record is from before a restart of this one.
    case nameContested(InstanceKey)
    /// There is no room for an instance from another node, or from the store.
    case limitReached(String)
}
