/// Finds names that are probably typing errors, in the files that no request can refuse.
extension Node {
    /// Nil while the node may lack instances.
    package func unknownName(env: [UInt8], zones: [[UInt8]]) -> String? {
        guard watches.readiness.holdsAll(at: pauses.lastStep) else { return nil }
        return KnownNames(registry.census).unknown(env: env, zones: zones)
    }
}
