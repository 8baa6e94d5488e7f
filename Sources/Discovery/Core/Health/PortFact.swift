/// What a node has seen that bears on whether an instance has crashed.
enum PortFact {
    /// A port that once accepted has refused twice in a row.
    case refuses(Reason)
    /// The port accepts, and the instance is permanent or a peer has passed on a heartbeat. An open
    /// port alone may be another program's.
    case accepts
    case providerCalled
}
