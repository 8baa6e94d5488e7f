package import DiscoveryCore

/// Turns requests into the inputs of a node.
///
/// Each event loop has one reader. It keeps its buffers between requests, so that renewals, fetches
/// and polls of the usual size allocate nothing. The files named after the requests hold its other
/// parts.
package struct RequestReader: ~Copyable {
    let settings: WireSettings
    var fields = Fields()
    /// Buffer for the list that is being read.
    var items: [ByteRange] = []
    private let form = FormReader()

    var limits: WireLimits { settings.limits }

    package init(settings: WireSettings = WireSettings()) { self.settings = settings }

    /// Appends one input for the request, or throws and leaves the batch as it was. Returns the
    /// shape that the answer is to be written in.
    ///
    /// For a GET, body and content type are ignored. For a POST, body and query are merged, because
    /// kratos v2 and v3 send everything in the query. If a parameter that is no list has several
    /// values, the first one that is not empty counts, and the body comes before the query. For an
    /// exchange only the body counts, whatever its content type. `holdHeader`: the value of
    /// `x1-bmspy-timeout`.
    package mutating func read(
        route: Route, id: RequestID, query: Span<UInt8>, body: Span<UInt8>,
        contentType: Span<UInt8>?, holdHeader: Span<UInt8>?, into batch: inout Batch
    ) throws(Rejection) -> InstancesShape {
        fields.removeAll()
        if route != .exchange {
            if route.isPost, !body.isEmpty { try readBody(body, contentType) }
            try form.read(query, into: &fields, limits: limits)
        }
        let byteCount = batch.bytes.count
        let appCount = batch.askedApps.count
        do {
            return try append(route, id, body, holdHeader, to: &batch)
        } catch {
            batch.bytes.removeLast(batch.bytes.count - byteCount)
            batch.askedApps.removeLast(batch.askedApps.count - appCount)
            throw error
        }
    }

    /// Whether the write that was read last says that no node has passed it on.
    package var isFromClient: Bool { fields.sender.isClient }

    private mutating func readBody(
        _ body: Span<UInt8>, _ contentType: Span<UInt8>?
    ) throws(Rejection) {
        let type = if let contentType { BodyType.of(contentType) } else { BodyType.form }
        switch type {
        case .form: try form.read(body, into: &fields, limits: limits)
        case .json: try JSONReader.readBody(body, into: &fields, limits: limits)
        case .refused(let rejection): throw rejection
        }
    }

    private mutating func append(
        _ route: Route, _ id: RequestID, _ body: Span<UInt8>, _ holdHeader: Span<UInt8>?,
        to batch: inout Batch
    ) throws(Rejection) -> InstancesShape {
        switch route {
        case .register: batch.inputs.append(.registered(id, try registration()))
        case .renew: batch.inputs.append(.renewed(id, try renewal(&batch)))
        case .cancel: batch.inputs.append(.cancelled(id, try cancellation(&batch)))
        case .set: batch.inputs.append(.set(id, try setting()))
        case .fetch:
            batch.inputs.append(.fetched(id, try fetch(&batch)))
            return requestedShape
        case .fetchs:
            batch.inputs.append(.fetchedMany(id, try fetchMany(&batch)))
            return requestedShape
        case .fetchAll: batch.inputs.append(.fetchedAll(id))
        case .poll: batch.inputs.append(.polled(id, try poll(holdHeader, &batch)))
        case .polls: batch.inputs.append(.polled(id, try polls(holdHeader, &batch)))
        case .balance: batch.inputs.append(.balanced(id, try balance(&batch)))
        case .nodes: batch.inputs.append(.askedForNodes(id, ofAllZones: fields.flag(.allZones)))
        case .drain: batch.inputs.append(.drained(id, try drainRequest()))
        case .undrain: batch.inputs.append(.drained(id, try undrainRequest()))
        case .drains: batch.inputs.append(.askedForDrains(id))
        case .targets:
            let query = try targetQuery()
            batch.inputs.append(input(for: query, id, &batch))
            return .targets(query)
        case .why: batch.inputs.append(.askedWhy(id, try eventQuery()))
        case .exchange:
            let version = try ExchangeReader.version(of: body)
            batch.inputs.append(.exchanged(id, try ExchangeReader.exchange(body, limits), version))
        }
        return .byZone
    }

    /// The shape that `format=array` asks for. Users of brpc add this to a flag
    /// (`-discovery_status='1&format=array'`), which brpc sends unescaped.
    private var requestedShape: InstancesShape {
        let format = fields.bytes.span.extracting(fields.first(.format).range)
        return format.holds("array") ? .array : settings.shape
    }

    func copy(_ range: ByteRange, to batch: inout Batch) -> ByteRange {
        let start = batch.bytes.count
        batch.bytes.append(contentsOf: fields.bytes[range.range])
        return ByteRange(start: start, count: Int(range.count))
    }

    /// Packs fields of at most 255 bytes each, as `PackedKey` lays them out.
    @inline(__always)
    func pack<let count: Int>(
        _ ranges: InlineArray<count, ByteRange>, to batch: inout Batch
    ) -> ByteRange {
        let start = batch.bytes.count
        let source = fields.bytes.span
        batch.bytes.append(addingCapacity: count &* (1 + PackedKey.fieldBytesMax)) { out in
            for index in 0..<count {
                let field = source.extracting(ranges[index].range)
                out.append(UInt8(truncatingIfNeeded: field.count))
                out.write(field)
            }
        }
        return ByteRange(start: start, count: batch.bytes.count - start)
    }

    func array(_ range: ByteRange) -> [UInt8] { Array(fields.bytes[range.range]) }
}
