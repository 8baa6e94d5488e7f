import DiscoveryProtocolKit
import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryHTTP
@testable import DiscoveryNativeAPI
@testable import DiscoveryServer

let silentLogger = Logger(settings: LogSettings()) { _ in }

func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }

func appKey(_ appid: String, env: String = "dev") throws -> AppKey {
    try #require(AppKey(env: bytes(env), appid: bytes(appid)))
}

func bilibili(_ format: ResponseFormat) -> AnyEncoder { NativeEncoder.shared(for: format) }

/// A view that claims to have so many bytes of instances.
func view(_ appid: String = "a", byteCount: Int = 0, schedule: ZoneSchedule? = nil) throws
    -> AppView
{
    AppView(
        app: try appKey(appid), latest: 1, zones: [], env: nil, schedule: schedule, filter: nil,
        statuses: 1, made: Instant(0), byteCount: byteCount, attachment: BodyCache())
}

struct Sample {
    var env = "dev"
    var appid = "a.b"
    var zone = "sh001"
    var hostname = "h1"
    var version = "1"
    var addrs = ["http://1.1.1.1:80", "grpc://1.1.1.1:90"]
    var metadata: [(String, String)] = []

    func instance(version number: RecordVersion = 1) throws -> Instance {
        let key = try #require(
            InstanceKey(
                env: bytes(env), appid: bytes(appid), zone: bytes(zone), hostname: bytes(hostname)))
        let content = try #require(
            InstanceContent(
                region: bytes("sh"), version: bytes(version), addrs: addrs.map(bytes),
                metadata: metadata.map { InstanceContent.Entry(key: bytes($0), value: bytes($1)) }))
        return Instance(
            key: key, content: content, status: .up, registered: 1, upSince: 1, version: number)
    }
}

extension SharedBody {
    var text: String { String(decoding: pieces.flatMap(\.bytes), as: UTF8.self) }
}
