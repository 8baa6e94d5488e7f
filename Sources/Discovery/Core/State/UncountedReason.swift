/// Why an instance's lack of heartbeats says nothing of the network.
package enum UncountedReason: Sendable {
    /// Its port was open, and refuses connections now.
    case crashed
    /// A newer instance has its address, or its place in the app.
    case replaced
    /// The instance needs no renewals.
    case permanent
    /// The instance is a node of the registry.
    case node
}
