internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Which services a mirror copies, and what their copies are called.
struct CopyRules: Sendable {
    typealias Copy = (key: ImportKey, member: WantedInstance)

    /// In lower case, each a name or a prefix with a star behind it. Empty: all services.
    let selection: [String]
    /// See `MirroredCopy`.
    let suffix: String
    /// The zones in which a record may place itself.
    var namedZones: Set<String> = []
    /// The zone of all other records.
    var zone = ""

    var namesEachService: Bool { !selection.isEmpty && !selection.contains { $0.last == "*" } }

    func selects(_ service: String) -> Bool {
        selection.isEmpty || selection.contains { Self.matches(service, $0) }
    }

    /// Each `--service` that selects none of these services.
    func unmatched(among services: some Collection<String>) -> [String] {
        selection.filter { pattern in !services.contains { Self.matches($0, pattern) } }
    }

    /// `services`: all that the source lists.
    func problems(among services: some Collection<String>) -> [String] {
        if services.isEmpty {
            return ["the source lists no service; if it has some, check the credentials"]
        }
        return unmatched(among: services).map {
            "--service \($0) matches no service that the mirror can see"
        }
    }

    /// Nil for a record that cannot be mirrored. `title` names the record in `problems`.
    func copy(
        _ title: @autoclosure () -> String, problems: inout [String],
        of read: () throws(Rejection) -> ForeignRecord
    ) -> Copy? {
        do throws(Rejection) {
            let record = try read()
            if let warning = record.warning { problems.append("\(title()): \(warning)") }
            return (try key(of: record), Self.instance(of: record))
        } catch {
            problems.append("\(title()) is not mirrored: \(error.message)")
            return nil
        }
    }

    private static func matches(_ service: String, _ pattern: String) -> Bool {
        let name = service.lowercased()
        return pattern.last == "*" ? name.hasPrefix(pattern.dropLast()) : name == pattern
    }

    private func key(of record: ForeignRecord) throws(Rejection) -> ImportKey {
        let app = Array(record.app.utf8)
        guard KeyField.isSound(app.span), ![Node.nodesAppID, MachineRecords.appID].contains(app)
        else { throw Rejection("its name is not allowed for an app") }
        var name = record.hostname
        if name.utf8.count + suffix.utf8.count > KeyField.bytesMax {
            let hash = ByteHash.common.wide(record.hostname.utf8.span)
            name = "\(String(name.unicodeScalars.prefix(40)))-\(String(hash, radix: 16))"
        }
        let named = record.zone.flatMap { namedZones.contains($0) ? $0 : nil }
        return ImportKey(app: record.app, zone: named ?? zone, hostname: name + suffix)
    }

    private static func instance(of record: ForeignRecord) -> WantedInstance {
        func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
        // The native API splits addresses at commas.
        let addresses = record.addresses.filter { !$0.contains(UInt8(ascii: ",")) }
        return WantedInstance(
            status: record.status, addresses: addresses.map(text),
            metadata: Dictionary(record.metadata.map { (text($0.key), text($0.value)) }) { $1 },
            version: text(record.version))
    }
}

/// What Consul and Eureka have in common as sources.
protocol MirrorSource: InstanceSource where Claim == WantedInstance {
    /// The services of the last list that were seen only in part, or not at all.
    var unreadableCount: Int { get }
    /// Whether the last list had no service, not even one that is not selected.
    var isEmpty: Bool { get }
}

extension MirrorSource {
    var adviceOnConflicts: String {
        "give all mirrors of one registry the same flags, and mirrors of others another --name"
    }

    func explanation(ofKept count: Int) -> String {
        "keeping \(many(count, "instance")) that the source neither lists nor has reported as "
            + "removed; see --keep-missing and --prune"
    }
}
