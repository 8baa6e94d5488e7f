import DiscoveryCore

/// Reads register. zone, env, appid, hostname, addrs and status are required.
extension RequestReader {
    mutating func registration() throws(Rejection) -> Registration {
        let zone = try fields.required(.zone, limits)
        let env = try fields.required(.env, limits)
        let appid = try fields.required(.appid, limits)
        let hostname = try fields.required(.hostname, limits)
        let status = try registeredStatus()
        let content = try content()
        let version = try fields.version(.dirty)
        let key = InstanceKey(
            env: env, appid: appid, zone: zone, hostname: hostname, in: fields.bytes)
        guard let key else { throw Rejection("the names are too long") }
        return Registration(
            key: key, content: content, status: status, sender: fields.sender, version: version)
    }

    /// Reads edit, which has the parameters of register, and `dry_run`. A dry run is a read, so it
    /// needs only the right to read the app. It gets -404 for an unknown instance.
    mutating func edit() throws(Rejection) -> Operation {
        var edit = try registration()
        (edit.isEdit, edit.sender) = (true, .client)
        return try strictFlag(.dryRun) ? .examine(.edit(edit)) : .register(edit)
    }

    func requiredApp() throws(Rejection) -> AppKey {
        let (env, appid) = (try fields.required(.env, limits), try fields.required(.appid, limits))
        guard let app = AppKey(env: array(env), appid: array(appid)) else {
            throw Rejection("the names are too long")
        }
        return app
    }

    private func registeredStatus() throws(Rejection) -> InstanceStatus {
        let range = fields.first(.status)
        if range.isEmpty { throw Rejection(FieldName.status.missing) }
        return try status(at: range)
    }

    func status(at range: ByteRange) throws(Rejection) -> InstanceStatus {
        let text = fields.bytes.span.extracting(range.range)
        // The refusal needs a body, because kratos v2 takes an empty body for a success.
        if WholeNumber.read(text) == .malformed {
            throw Rejection("status must be 1 (up) or 2 (waiting), got \(Message.quote(text))")
        }
        let value = try fields.number(.status, at: range)
        guard let raw = UInt8(exactly: value), let status = InstanceStatus(rawValue: raw) else {
            throw Rejection("status must be 1 or 2, got \(value)")
        }
        return status
    }

    private mutating func content() throws(Rejection) -> InstanceContent {
        let region = fields.first(.region)
        let version = fields.first(.version)
        try fields.check(.region, region, bytesMax: limits.fieldBytesMax)
        try fields.checkLength(.version, version, bytesMax: limits.fieldBytesMax)
        let addrs = try addresses()
        var metadata = try colored()
        let text = fields.first(.metadata)
        try fields.checkLength(.metadata, text, bytesMax: limits.metadataBytesMax)
        // The last of equal keys counts, so the metadata beats `color`, and loses to `declared`.
        switch try MetadataReader.read(fields.bytes.span.extracting(text.range), limits) {
        case .nothing, .null: break
        case .entries(let entries): metadata = metadata.isEmpty ? entries : metadata + entries
        }
        if fields.hasDeclarations { metadata = try declared(after: metadata) }
        let content = InstanceContent(
            region: array(region), version: array(version), addrs: addrs, metadata: metadata)
        guard let content else { throw Rejection("the instance is too large") }
        return content
    }

    /// Adds the entries that `weight`, `lease` and `check` stand for. A check may contain commas.
    private mutating func declared(after metadata: [InstanceContent.Entry]) throws(Rejection)
        -> [InstanceContent.Entry]
    {
        let weight = array(fields.first(.weight))
        guard weight.isEmpty || Balancing.validWeight(weight.span) != nil else {
            throw Rejection("weight must be a whole number above 0; to get no calls, set status=2")
        }
        try fields.expandArrays(of: .check)
        let checks = fields.pairs.filter { $0.name == .check && !$0.value.isEmpty }
        var given: [(key: String, name: FieldName, value: ByteRange)] = [
            ("weight", .weight, fields.first(.weight)),
            (Declarations.leaseKey, .lease, fields.first(.lease)),
        ]
        given += checks.enumerated().map { (Declarations.checkKey(at: $0), .check, $1.value) }
        var entries = metadata
        for (key, name, value) in given where !value.isEmpty {
            try fields.checkLength(name, value, bytesMax: limits.fieldBytesMax)
            entries.append(.init(key: Array(key.utf8), value: array(value)))
        }
        let size = entries.reduce(0) { $0 + $1.key.count + $1.value.count }
        guard entries.count <= limits.metadataEntriesMax, size <= limits.metadataBytesMax else {
            throw Rejection("the metadata leaves no room for weight, lease and check")
        }
        return entries
    }

    /// bilibili nodes send addresses joined by commas. Clients send them joined or repeated.
    private mutating func addresses() throws(Rejection) -> [[UInt8]] {
        try fields.list(.addrs, into: &items, countMax: limits.addrsMax)
        if items.isEmpty { throw Rejection(FieldName.addrs.missing) }
        var addrs: [[UInt8]] = []
        addrs.reserveCapacity(items.count)
        for item in items {
            try fields.checkLength(.addrs, item, bytesMax: limits.fieldBytesMax)
            addrs.append(array(item))
        }
        return addrs
    }

    /// Old clients send `color` beside the metadata.
    func colored() throws(Rejection) -> [InstanceContent.Entry] {
        let color = fields.first(.color)
        if color.isEmpty { return [] }
        try fields.checkLength(.color, color, bytesMax: limits.fieldBytesMax)
        return [InstanceContent.Entry(key: Array("color".utf8), value: array(color))]
    }
}
