internal import DiscoveryCore
internal import DiscoveryPlatform

/// The time of one input of the `Agent`, and what has to be done because of it.
struct AgentStep {
    struct Attempt {
        let node: ServerAddress
        var timeout: TimeSpan
        /// How long no byte may get through; nil: until the time-out.
        var stall: TimeSpan?
        var sendsToken = true
    }

    enum Action {
        case call(Int, AgentRequest, Attempt)
        /// The request must never arrive afterwards.
        case cancel(Int)
        case respond(Int, AgentResponse)
        /// Finds out whether the provider of a kept registration accepts connections.
        case probePort(of: DueWrite)
        /// Saves that a write has been repeated, or that its provider has sent a heartbeat.
        case touch(write: Int)
        case erase(write: Int)
        case log(String)
    }

    let now: Instant
    /// Makes a write survive a restart, or returns why it cannot. No client is told before.
    let save: (DueWrite) -> String?
    /// To be carried out in this order.
    var actions: [Action] = []

    mutating func respond(_ id: Int, _ response: AgentResponse) {
        actions.append(.respond(id, response))
    }

    mutating func log(_ line: String) { actions.append(.log(line)) }
}
