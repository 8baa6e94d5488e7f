/// What a node has seen that bears on whether an instance has crashed.
enum Finding {
    /// A port that once accepted has refused twice in a row.
    case portRefuses(UInt16)
    /// The port accepts, and the instance is permanent or a peer has passed on a heartbeat. An open
    /// port alone may be another program's.
    case portAccepts
    /// The provider has registered or sent a heartbeat since the crash.
    case providerCalled(at: Instant)
}
