/// The limits on memory and zones, which hold for the writes of clients and of peers.
extension Node {
    /// What counts towards `NodeSettings.instanceBytesMax`.
    var instanceBytes: Int {
        registry.byteCount + registry.populatedCount * App.byteCount + checks.declaredBytes
            + protocolRules.byteCount
    }

    /// Once the instances take all the memory that they may, nothing is added and nothing grows.
    /// Renewals still work. A load test leaves the last quarter to the other envs.
    mutating func rejectForMemory(_ app: @autoclosure () -> AppKey, in step: inout Step) -> Outcome?
    {
        let (byteCount, bytesMax) = (instanceBytes, settings.instanceBytesMax)
        if byteCount < bytesMax / 4 * 3 { return nil }
        if byteCount < bytesMax, !app().isOfLoadTest { return nil }
        step.journal.statistics.refusedForMemory += 1
        let limit = "\(bytesMax >> 20) MB, half of limits.memory_megabytes"
        let message =
            byteCount < bytesMax
            ? "a load test may fill only three quarters of the memory for instances: \(limit)"
            : "the instances on this node take all the memory that they may: \(limit)"
        return .refused(.overloaded, message)
    }

    /// `app`: that of a new instance, if the registry knows it.
    func rejectForZones(in app: AppIndex?, zone: Span<UInt8>) -> Outcome? {
        guard let app, registry.apps[Int(app)].zones.count >= NodeSettings.zonesPerAppMax,
            registry.apps[Int(app)].zoneIndex(zone) == nil
        else { return nil }
        return .refused(
            .invalid,
            "an application may be in at most \(NodeSettings.zonesPerAppMax) zones: use the name "
                + "of the data centre as zone")
    }
}
