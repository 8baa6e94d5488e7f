import DiscoveryCore
import TestSupport

func key(_ host: String) -> InstanceKey {
    let fields = ["dev", "a.b", "sh001", host].map { Array($0.utf8) }
    guard
        let key = InstanceKey(
            env: fields[0], appid: fields[1], zone: fields[2], hostname: fields[3])
    else { preconditionFailure("a test key is too long") }
    return key
}

func record(_ host: String, version: RecordVersion = 7, age: TimeSpan = 0) -> Record {
    let content = InstanceContent(
        region: Array("sh".utf8), version: [], addrs: [Array("http://\(host):80".utf8)],
        metadata: [])
    guard let content else { preconditionFailure("a test content is too long") }
    let state = Record.State(content: content, status: .up, registered: 1, upSince: 1)
    return Record(key: key(host), version: version, kind: .instance(state), age: age)
}

extension Changes {
    mutating func renew(_ host: String, version: RecordVersion = 7, age: TimeSpan = 0) {
        let packed = BilibiliNodesTests.key(host).packed
        let range = ByteRange(start: bytes.count, count: packed.count)
        bytes += packed
        renewals.append(Renewal(key: range, version: version, age: age))
    }
}
