package import DiscoveryText

/// The code and the message of an answer.
package struct RegistryAnswer: JSONReadable {
    package let code: Int
    package let message: String

    package init?(_ tree: JSONTree) {
        guard let code = tree["code"].integerIfAny else { return nil }
        self.code = Int(code)
        message = tree["message"].text
    }
}

/// The answer of `polls` and `fetchs`.
struct AppsAnswer: JSONReadable {
    let data: JSONTree

    init?(_ tree: JSONTree) {
        data = tree["data"]
        guard data == .null || data.membersIfAny != nil else { return nil }
    }

    var apps: [String: AppAnswer] { Self.apps(in: data) }

    /// The apps by appid. One that cannot be read is left out, so that the others can be used.
    static func apps(in data: JSONTree) -> [String: AppAnswer] {
        let found = data.members.compactMap { app in
            AppAnswer(app.value).map { (app.name, $0) }
        }
        return Dictionary(found) { $1 }
    }
}

struct AppAnswer: JSONReadable {
    let instances: [Instance]
    let latestTimestamp: Int64
    let schedule: [String: [String: Int64]]

    init?(_ tree: JSONTree) {
        guard let latest = tree["latest_timestamp"].integerIfAny else { return nil }
        let zones = tree["instances"]
        guard zones == .null || zones.members.allSatisfy({ $0.value.itemsIfAny != nil }),
            zones == .null || zones.membersIfAny != nil
        else { return nil }
        latestTimestamp = latest
        // Sorted by the zone that an instance names, which may not be the one it is listed under.
        instances = zones.members.flatMap(\.value.items).compactMap { Instance($0) }
            .filter { $0.status == .up }
            .sorted { ($0.zone, $0.hostname) < ($1.zone, $1.hostname) }
        schedule = tree["scheduler"].schedule
    }
}

extension Instance {
    /// Nil if the app, the zone or the hostname is missing, or if the addresses are not a list of
    /// strings.
    init?(_ tree: JSONTree) {
        guard let appID = tree["appid"].textIfAny, let zone = tree["zone"].textIfAny,
            let hostname = tree["hostname"].textIfAny
        else { return nil }
        let addresses = tree["addrs"]
        guard addresses == .null || addresses.itemsIfAny != nil,
            addresses.items.allSatisfy({ $0.textIfAny != nil })
        else { return nil }
        let metadata = tree["metadata"].members.compactMap { member in
            member.value.textIfAny.map { (member.name, $0) }
        }
        self.init(
            appID: appID, env: tree["env"].text, zone: zone, hostname: hostname,
            region: tree["region"].text, version: tree["version"].text,
            addresses: addresses.items.map(\.text),
            metadata: Dictionary(metadata) { $1 },
            status: InstanceStatus(rawValue: Int(tree["status"].integerIfAny ?? 1)) ?? .waiting,
            latestTimestamp: tree["latest_timestamp"].integer)
    }
}

/// An answer that is not in the format of the registry.
struct BadAnswer: Error, CustomStringConvertible {
    let description: String

    static func read<Value: JSONReadable>(
        _ type: Value.Type, _ bytes: [UInt8]
    ) throws(BadAnswer) -> Value {
        do throws(Rejection) {
            return try type.read(bytes.span, "the answer")
        } catch {
            throw BadAnswer(description: error.message)
        }
    }
}
