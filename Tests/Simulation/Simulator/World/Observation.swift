import DiscoveryBilibiliNodes
import DiscoveryCore

/// Something that happens, as checkers see it.
enum Observation {
    /// A process of this project has started on the host, or has ended.
    case started(Host)
    case stopped(Host)
    /// The node has judged its store, which is still on the disk.
    indirect case judged(Host, StoreVerdict)
    /// A request has come to a node of this project, but the node has not seen it yet.
    indirect case received(Host, RequestID, PendingRequest)
    indirect case answered(Host, RequestID, PendingRequest, Outcome)
    /// The node has answered a request for which nobody waits, or not any more.
    case answeredUnasked(Host, RequestID)
    indirect case sent(Host, NodeCall)
    indirect case replied(Host, NodeCall, PeerAnswer)
    indirect case noted(Host, Note)
    case willStep(Host)
    case stepped(Host)
    indirect case wrote(SourceWrite)
    /// The node has answered the client's write with 0. The answer may still get lost.
    indirect case acknowledged(SourceWrite, elapsed: TimeSpan)
    /// The node is about to take a new schedule of this application.
    case scheduled(Host, AppKey)
    /// An operator is about to drain the instance, or to put it back.
    case ordered(InstanceKey, length: TimeSpan?)
    /// A `forward` hands a write to a node.
    indirect case delivering(KeptWrite)
    /// The node has carried out an operator action.
    indirect case drained(Host, DrainReport)
    /// An operator is about to give a traffic rule, and has got the response.
    indirect case steering(TrafficRequest)
    indirect case steered(TrafficReport)
    /// The node is about to carry out a request about a tenant. `held`: what it has of that.
    indirect case commanded(Host, Tenant, Tenant.Action, held: Instance?)
    /// The node is about to carry out a request about a `Mover`.
    case moving(Host, Mover.Action)
    /// The process of a provider is about to end.
    case killed(provider: Int)
    case probed(Host, provider: Int, Probe.Result)
    /// A node checks the port of an overdue instance.
    case checkedPort(provider: Int, Probe.Result)
    /// A provider's registration or heartbeat has come to a node of any kind.
    case called(Host, provider: Int)
    /// A probe of the machine that has a clone, and the response to the clone's heartbeat.
    case probedTwin(Host, Probe.Result)
    case cloneRenewed(Host, isFound: Bool)
    case checked(Host, provider: Int)
    /// A way between nodes, or to a machine, may have opened or closed.
    case rewired
    case willHeal
    case partitionEnded
    case mustHaveConverged
    case ended
}

/// Watches everything that happens for violations of one rule.
protocol Checker: AnyObject {
    var name: String { get }
    /// Whether the checker looks at `willStep` and `stepped`, which are most of what happens.
    var seesSteps: Bool { get }
    /// Returns what is wrong, or nil.
    func see(_ observation: Observation, _ world: World) -> String?
}

extension Checker {
    var seesSteps: Bool { false }
}
