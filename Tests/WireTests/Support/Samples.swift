import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryWire

func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }
func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }

/// One request as a client sends it.
struct Request {
    var route: Route
    var query: [UInt8] = []
    var body: [UInt8] = []
    var type: String?
    var hold: String?

    init(
        _ route: Route, query: String = "", body: String = "", type: String? = nil,
        hold: String? = nil
    ) {
        self.route = route
        self.query = bytes(query)
        self.body = bytes(body)
        self.type = type
        self.hold = hold
    }

    /// Sent as the form body of a POST or the query of a GET.
    static func plain(_ route: Route, _ form: String) -> Request {
        route.isPost
            ? Request(route, body: form, type: "application/x-www-form-urlencoded")
            : Request(route, query: form)
    }
}

/// What a request was read as.
struct Reading {
    var batch: Batch
    var operation: Operation
    var format: ResponseFormat

    var registration: Registration? {
        if case .register(let value) = operation { value } else { nil }
    }
    var renewal: Renewal? { if case .renew(let value) = operation { value } else { nil } }
    var cancellation: Cancellation? {
        if case .cancel(let value) = operation { value } else { nil }
    }
    var setting: SetRequest? { if case .set(let value) = operation { value } else { nil } }
    var query: Query? { if case .query(let value) = operation { value } else { nil } }
    var filter: Query.Filter? { if case .apps(_, let value) = query?.scope { value } else { nil } }
    var zone: String? { filter.map { text(batch.bytes[$0.zone.range]) } }

    /// The fields of a packed key, joined by spaces.
    func fields(_ range: ByteRange) -> String { packedFields(Array(batch.bytes[range.range])) }

    /// `env appid@latest` of each application asked for.
    var targets: [String] {
        guard case .apps(let apps, _) = query?.scope else { return [] }
        return batch.askedApps[apps].map { "\(fields($0.app))@\($0.latest)" }
    }
}

func packedFields(_ packed: [UInt8]) -> String {
    var fields: [String] = []
    var index = 0
    while index < packed.count {
        let end = index + 1 + Int(packed[index])
        fields.append(text(packed[index + 1..<end]))
        index = end
    }
    return fields.joined(separator: " ")
}

extension RequestReader {
    mutating func read(_ request: Request) throws(Rejection) -> Reading {
        var batch = Batch()
        let type = bytes(request.type ?? "")
        let hold = bytes(request.hold ?? "")
        let (operation, format) = try read(
            route: request.route, query: request.query.span,
            body: request.body.span, contentType: request.type == nil ? nil : type.span,
            holdHeader: request.hold == nil ? nil : hold.span, into: &batch)
        return Reading(batch: batch, operation: operation, format: format)
    }
}

func read(_ request: Request) throws(Rejection) -> Reading {
    var reader = RequestReader()
    return try reader.read(request)
}

/// The message a request is refused with; nil if it is taken.
func refusal(_ request: Request) -> String? {
    do {
        _ = try read(request)
        return nil
    } catch {
        return error.message
    }
}

func entry(_ key: String, _ value: String) -> InstanceContent.Entry {
    InstanceContent.Entry(key: bytes(key), value: bytes(value))
}

struct Sample {
    var env = "dev"
    var appid = "a.b"
    var zone = "sh001"
    var hostname = "h1"
    var region = "sh"
    var version = "1"
    var addrs = ["http://1.1.1.1:80", "grpc://1.1.1.1:90"]
    var metadata = [("w", "10")]
    var status = InstanceStatus.up
    var stamp: Int64 = 1_700_000_000_123_456_789

    func instance() throws -> Instance {
        let key = try #require(
            InstanceKey(
                env: bytes(env), appid: bytes(appid), zone: bytes(zone), hostname: bytes(hostname)))
        let content = try #require(
            InstanceContent(
                region: bytes(region), version: bytes(version), addrs: addrs.map { bytes($0) },
                metadata: metadata.map { entry($0.0, $0.1) }))
        return Instance(
            key: key, content: content, status: status, registered: WallTime(stamp),
            upSince: WallTime(stamp),
            version: RecordVersion(stamp))
    }

    func row() throws -> RegistryView.Row {
        RegistryView.Row(instance: try instance(), renewed: WallTime(stamp))
    }
}

func appKey(_ env: String, _ appid: String) throws -> AppKey {
    try #require(AppKey(env: bytes(env), appid: bytes(appid)))
}

func view(
    _ appid: String = "a.b", latest: Int64 = 1_700_000_000_123_456_789,
    zones: [(String, [RegistryView.Row])], env: String? = nil, schedule: ZoneSchedule? = nil
) throws -> AppView {
    AppView(
        app: try appKey("dev", appid), latest: latest,
        zones: zones.map { name, rows in
            var group = ZoneGroup(name: bytes(name))
            for (slot, row) in rows.enumerated() {
                group.insert(row.instance, slot: Slot(UInt32(slot)))
            }
            return AppView.Zone(group, statuses: .max) { rows[Int($0)].renewed }
        },
        env: env.map { bytes($0) }, schedule: schedule, filter: nil, statuses: 1, made: Instant(0))
}

func answerText(_ outcome: Outcome, as format: ResponseFormat = .plain) -> String {
    var out: [UInt8] = []
    ResponseWriter.append(outcome, as: format, to: &out)
    return text(out)
}
