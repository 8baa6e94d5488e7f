internal import DiscoveryCore

/// The time of one input of the `Agent`, and what has to be done because of it.
struct AgentStep {
    enum Action {
        case call(Int, AgentRequest, node: Int)
        case cancel(Int)
        case respond(Int, AgentResponse)
        /// Removes a write that was saved.
        case erase(write: Int)
        case log(String)
    }

    let now: Instant
    /// Makes a write survive a restart, or returns why it cannot. No client is told before.
    let save: (DueWrite) -> String?
    /// To be carried out in this order.
    var actions: [Action] = []

    mutating func respond(_ id: Int, _ response: AgentResponse, to request: AgentRequest) {
        var response = response
        response.body = NodeAddresses.replaced(in: response.body, for: request)
        actions.append(.respond(id, response))
    }

    mutating func log(_ line: String) { actions.append(.log(line)) }
}
