/// The `User-Agent` of the commands by which operators look at the registry. Nodes do not count
/// such a client as a consumer.
package enum CommandAgent {
    package static let name = "discovery-command"
    /// Tells `run` and `watch` from the other commands.
    package static let sidecarHeader = "discovery-sidecar"
}
