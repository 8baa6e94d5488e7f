internal import DiscoveryCore
internal import DiscoveryNativeAPI
internal import DiscoveryWire

@testable internal import DiscoveryEnvoy
@testable internal import DiscoveryHTTP
@testable internal import DiscoveryPlatform
@testable internal import DiscoveryServer

/// The entry point of libFuzzer. Gives the same bytes to every parser of files, to the readers of
/// the replication protocol, xDS and gRPC, and to filters. A trap or a sanitizer's report is a bug.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzz(_ start: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    let bytes = Array(UnsafeBufferPointer(start: start, count: count))
    if let text = String(validating: bytes, as: UTF8.self) { parse(text) }
    _ = Result { try ScheduleReader.read(bytes.span, shape: .object) }
    _ = Result { try JSONTree.read(bytes.span, "a line of an export") }
    _ = Result { try ExchangeReader.exchange(bytes.span) }
    _ = Result { try ExchangeReader.reply(bytes.span) }
    if case .success(let message) = Result(catching: { try CompressedExchange.unpack(bytes) }) {
        _ = Result { try ExchangeReader.exchange(message.span) }
    }
    _ = Result { try SnapshotCoding.read(bytes.span) }
    let stream = AggregatedStream(.init(NodeSettings()))
    for message in bytes.split(separator: 0xFF).map(Array.init) + [bytes] {
        _ = Result { try stream.decode(message.span) }
        _ = stream.nextMessage()
    }
    _ = GRPCHealth.result(of: bytes)
    let call = UnaryCall([(":method", "POST"), (":scheme", "http"), (":path", "/")], message: [])
    _ = call.output()
    call.read(bytes.span)
    _ = call.output()
    let checksum = withUnsafeBytes(of: ByteHash.common.wide(bytes.span).bigEndian) { Array($0) }
    for format in StoreFormat.allCases {
        _ = Result { try StoredRecord.record(checksum + bytes, in: format, WireLimits()) }
        _ = Result { try StoredEvent.event(bytes, in: format) }
    }
    return 0
}

private let machine = Machine(
    cores: 2, filesMax: 10_000, hostName: "h", addresses: ["10.0.0.1"], memoryMegabytes: 1_000)

private func parse(_ text: String) {
    fuzzFilter(text)
    let template = Template(text, apps: ["a"])
    _ = template.text { template.filled($0, with: [], isRaw: false) }
    guard
        case .success(let file) = Result(catching: { try ConfigurationFile(path: "f", text: text) })
    else { return }
    _ = Result { try Principals(file) }
    _ = Result {
        try Configuration.load(
            file: file, flags: .none, environment: ConfigurationEnvironment([:]), machine: machine)
    }
}
