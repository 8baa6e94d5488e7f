package import DiscoveryCore

/// Turns requests of the bilibili API into operations.
///
/// Each event loop has one reader. It keeps its buffers between requests, so that renewals, fetches
/// and polls of the usual size allocate nothing. The files named after the requests hold its other
/// parts.
package struct RequestReader: ~Copyable {
    /// The headers with which a client waits by HTTP's own conventions.
    package struct Wait {
        /// From `Prefer: wait`.
        let seconds: Int
        /// The timestamp in `If-None-Match`; 0 if there is none.
        let known: Int64

        package init(seconds: Int, known: Int64) { (self.seconds, self.known) = (seconds, known) }
    }

    let settings: WireSettings
    private let shape: InstancesShape
    var fields = Fields()
    /// Buffer for the list that is being read.
    var items: [ByteRange] = []
    /// Finds the items by their names, in `clearDuplicates`.
    var names = KeyTable()
    private let form = FormReader()

    var limits: WireLimits { settings.limits }

    /// `shape`: how fetch and fetchs are answered, unless the query has `format=array`.
    package init(settings: WireSettings = WireSettings(), shape: InstancesShape = .byZone) {
        self.settings = settings
        self.shape = shape
    }

    /// Returns the operation, and the format of its response. Names go into the batch, also if the
    /// request is refused; see `Batch.rewind`.
    ///
    /// For a GET, body and content type are ignored. For a POST, body and query are merged, because
    /// kratos v2 and v3 send everything in the query. If a parameter that is no list has several
    /// values, the first one that is not empty counts, and the body comes before the query. For an
    /// exchange only the body counts, whatever its content type. `holdHeader`: the value of
    /// `x1-bmspy-timeout`.
    package mutating func read(
        route: Route, query: Span<UInt8>, body: Span<UInt8>,
        contentType: Span<UInt8>?, holdHeader: Span<UInt8>?, wait: Wait? = nil,
        into batch: inout Batch
    ) throws(Rejection) -> (operation: Operation, format: ResponseFormat) {
        fields.removeAll()
        if route != .exchange {
            if route.isPost, !body.isEmpty { try readBody(body, contentType) }
            try form.read(query, into: &fields, limits: limits)
        }
        do throws(Rejection) {
            let hold = route.isPost ? .zero : hold(holdHeader, wait)
            return try operation(of: route, body, hold, known: wait?.known, &batch)
        } catch {
            // Unknown parameters are skipped, so the error itself names only the consequence.
            guard route.isPost, let name = fields.unknownName else { throw error }
            let type = if let contentType { BodyType.of(contentType) } else { BodyType.form }
            let first = body.indices.first { body[$0] > 0x20 }.map { body[$0] }
            let cause =
                type == .form && first == UInt8(ascii: "{")
                ? "a body in JSON needs Content-Type: application/json"
                : "there is no parameter \(name.quoted)"
            throw Rejection("\(error.message); \(cause)", refusal: error.refusal)
        }
    }

    /// `known`: as in `Wait`; nil if the client has not asked to wait.
    @inline(__always)
    private mutating func operation(
        of route: Route, _ body: Span<UInt8>, _ hold: TimeSpan, known: Int64?, _ batch: inout Batch
    ) throws(Rejection) -> (operation: Operation, format: ResponseFormat) {
        switch route {
        case .register: return (.register(try registration()), .plain)
        case .renew: return (.renew(try renewal(&batch)), .renew)
        case .cancel: return (.cancel(try cancellation(&batch)), .plain)
        case .set: return (.set(try setting()), .plain)
        case .fetch:
            let query = waiting(try fetch(&batch), since: known, for: hold, &batch)
            return (.query(query.with(weights: .ignored)), .fetch(requestedShape))
        case .fetchs:
            let query = try fetchMany(&batch).with(weights: .ignored)
            return (.query(query), asks(for: "liveness") ? .liveness : .fetchs(requestedShape))
        case .fetchAll:
            let format: ResponseFormat =
                asks(for: "registered") ? .registered : asks(for: "held") ? .held : .plain
            let query = Query(.everything, needsAllInstances: true)
            return (.query(query.with(weights: .ignored)), format)
        case .poll: return (.query(try poll(hold, &batch)), .poll)
        case .polls:
            let query = try polls(hold, &batch)
            if fields.first(.cursor).isEmpty { return (.query(query), .polls) }
            // The Swift library and `discovery watch` are the clients that ask for deltas.
            return (.query(query.with(weights: .followed)), .deltas)
        case .balance:
            let (read, zone) = try balance(&batch)
            let query = waiting(read, since: known, for: hold, &batch)
            return (.query(query.with(weights: .followed)), .balance(zone: zone))
        case .nodes: return (.nodes(ofAllZones: fields.flag(.allZones)), .plain)
        case .drain: return (.drain(try drainRequest()), .plain)
        case .undrain: return (.drain(try undrainRequest()), .plain)
        case .drains: return (.drains, .plain)
        case .why: return (.why(try eventQuery()), .plain)
        case .events: return (.events(try feedQuery(hold: hold)), .plain)
        case .consumers: return (.consumers(try consumerQuery()), .plain)
        case .schedule: return (.steer(try scheduleRequest()), .plain)
        case .evacuate: return (.steer(try evacuateRequest()), .plain)
        case .split: return (.steer(try splitRequest()), .plain)
        case .splitUpdate: return (.steer(try splitUpdateRequest()), .plain)
        case .warmUp: return (.steer(try warmUpRequest()), .plain)
        case .rules: return (.rules(try appOfRules()), .plain)
        case .status: return (.status, .plain)
        case .edit: return (try edit(), .plain)
        case .registered:
            let name = array(try fields.optional(.hostname, limits))
            return (.examine(.registered(try requiredApp(), name: name)), .plain)
        case .unchecked: return (.examine(.unchecked(try requiredApp())), .plain)
        case .search, .imported: throw Rejection("this route has a reader of its own")
        case .exchange: return (.exchange(try ExchangeReader.exchange(body, limits)), .plain)
        }
    }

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

    /// The shape that `format=array` asks for. Users of brpc add this to a flag
    /// (`-discovery_status='1&format=array'`), which brpc sends unescaped.
    private var requestedShape: InstancesShape { asks(for: "array") ? .array : shape }

    @inline(__always)
    private func asks(for name: String) -> Bool {
        let format = fields.bytes.span.extracting(fields.first(.format).range)
        return format.holds(name)
    }

    /// Stores the only app of a query.
    func ask(_ env: ByteRange, _ appid: ByteRange, latest: Int64 = 0, in batch: inout Batch)
        -> Range<Int>
    {
        batch.askedApps.append(AskedApp(app: pack([env, appid], to: &batch), latest: latest))
        return batch.askedApps.count - 1..<batch.askedApps.count
    }

    func copy(_ range: ByteRange, to batch: inout Batch) -> ByteRange {
        let start = batch.bytes.count
        let field = fields.bytes.span.extracting(range.range)
        if !field.isEmpty { batch.bytes.append(addingCapacity: field.count) { $0.write(field) } }
        return ByteRange(start: start, count: Int(range.count))
    }

    /// Packs fields of at most 255 bytes each, as `PackedKey` lays them out.
    @inline(__always)
    func pack<let count: Int>(
        _ ranges: InlineArray<count, ByteRange>, to batch: inout Batch
    ) -> ByteRange {
        let start = batch.bytes.count
        let source = fields.bytes.span
        batch.bytes.append(addingCapacity: count &* (1 + KeyField.bytesMax)) { out in
            for index in 0..<count {
                let field = source.extracting(ranges[index].range)
                out.append(UInt8(truncatingIfNeeded: field.count))
                out.write(field)
            }
        }
        return ByteRange(start: start, count: batch.bytes.count - start)
    }

    func array(_ range: ByteRange) -> [UInt8] { fields.bytes.copy(range) }
}
