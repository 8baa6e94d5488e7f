import DiscoveryCore

/// Reads set. zone, env, appid and at least one hostname are required. The lists of status and
/// metadata are either missing or as long as that of the hostnames.
extension RequestReader {
    mutating func setting() throws(Rejection) -> SetRequest {
        // A misspelt `status` would look like a success.
        if setsOnlyUnknown { throw Rejection("the request sets no status and no metadata") }
        let zone = array(try fields.required(.zone, limits))
        let env = array(try fields.required(.env, limits))
        let appid = array(try fields.required(.appid, limits))
        let version = try fields.version(.setTimestamp)
        let hosts = try hostnames()
        let statuses = try statuses(hosts.count)
        let metadata = try metadata(hosts.count)
        var changes: [SetRequest.Change] = []
        changes.reserveCapacity(hosts.count)
        for (index, host) in hosts.enumerated() {
            let key = InstanceKey(env: env, appid: appid, zone: zone, hostname: array(host))
            guard let key else { throw Rejection("the names are too long") }
            changes.append(
                SetRequest.Change(
                    key: key, status: statuses.isEmpty ? nil : statuses[index],
                    metadata: metadata.isEmpty ? .unchanged : metadata[index]))
        }
        return SetRequest(changes: changes, sender: fields.sender, version: version)
    }

    /// Whether all that the request may want to set is in unknown parameters.
    private var setsOnlyUnknown: Bool {
        (fields.unknownName != nil || fields.hasDeclarations) && !fields.first(.hostname).isEmpty
            && [.status, .metadata, .color].allSatisfy { fields.first($0).isEmpty }
    }

    private mutating func hostnames() throws(Rejection) -> [ByteRange] {
        try fields.list(.hostname, into: &items, countMax: limits.hostsMax)
        if items.isEmpty { throw Rejection(FieldName.hostname.missing) }
        for item in items { try fields.check(.hostname, item, bytesMax: limits.keyBytesMax) }
        return items
    }

    private mutating func statuses(_ hostCount: Int) throws(Rejection) -> [InstanceStatus] {
        try fields.list(.status, into: &items, countMax: limits.hostsMax)
        try checkCount(.status, items.count, hostCount)
        var statuses: [InstanceStatus] = []
        for item in items { statuses.append(try status(at: item)) }
        return statuses
    }

    /// Reads one metadata object for each host. Values are not split at commas. An empty one stands
    /// for a host whose metadata does not change.
    private func metadata(_ hostCount: Int) throws(Rejection) -> [SetRequest.Metadata] {
        let color = try colored()
        let given = fields.pairs.filter { $0.name == .metadata }
        if given.allSatisfy({ $0.value.isEmpty }) {
            return color.isEmpty ? [] : Array(repeating: .merged(color), count: hostCount)
        }
        try checkCount(.metadata, given.count, hostCount)
        var metadata: [SetRequest.Metadata] = []
        for pair in given {
            try fields.checkLength(.metadata, pair.value, bytesMax: limits.metadataBytesMax)
            let text = fields.bytes.span.extracting(pair.value.range)
            switch try MetadataReader.read(text, limits) {
            case .nothing: metadata.append(color.isEmpty ? .unchanged : .merged(color))
            case .null: metadata.append(.cleared)
            case .entries(let entries): metadata.append(.merged(color + entries))
            }
        }
        return metadata
    }

    private func checkCount(
        _ name: FieldName, _ count: Int, _ hostCount: Int
    ) throws(Rejection) {
        guard count == 0 || count == hostCount else {
            throw Rejection(
                "\(name.text) must be given once per hostname: got \(count) for \(hostCount) "
                    + "hostnames")
        }
    }
}
