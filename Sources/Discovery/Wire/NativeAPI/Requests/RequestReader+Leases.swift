import DiscoveryCore

/// Reads renew and cancel. zone, env, appid and hostname are required, and region is ignored.
extension RequestReader {
    func renewal(_ batch: inout Batch) throws(Rejection) -> Renewal {
        let version = try fields.version(.dirty)
        return Renewal(key: try instanceKey(&batch), sender: fields.sender, version: version)
    }

    /// A bilibili node sends a deregistration without a version; nodes of this project send
    /// `dirty_timestamp`.
    func cancellation(_ batch: inout Batch) throws(Rejection) -> Cancellation {
        let version = try fields.version(.dirty)
        return Cancellation(key: try instanceKey(&batch), sender: fields.sender, version: version)
    }

    private func instanceKey(_ batch: inout Batch) throws(Rejection) -> ByteRange {
        let zone = try fields.required(.zone, limits)
        let env = try fields.required(.env, limits)
        let appid = try fields.required(.appid, limits)
        let hostname = try fields.required(.hostname, limits)
        return pack([env, appid, zone, hostname], to: &batch)
    }
}
