package import DiscoveryJSONAndForms

/// The code and the message of an answer.
package struct RegistryAnswer: JSONReadable, Sendable {
    package let code: ResultCode
    package let message: String

    package init?(_ tree: JSONTree) {
        guard let code = tree["code"].integerIfAny else { return nil }
        self.code = ResultCode(Int(code))
        message = tree["message"].text
    }

    package var error: DiscoveryError { .refused(code: code.rawValue, message: message) }
}

/// The answer of `nodes`, which begins with the responding node.
struct NodesAnswer: JSONReadable {
    let cluster: ClusterIdentity?

    init?(_ tree: JSONTree) {
        guard RegistryAnswer(tree)?.code == .success, let own = tree["data"].items.first else {
            return nil
        }
        cluster = ClusterIdentity(own["cluster"])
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
        instances = zones.members.flatMap(\.value.items).compactMap { API.Instance($0) }
            .filter(\.isUp).map(Instance.init)
            .sorted { ($0.zone.exact, $0.hostname.exact) < ($1.zone.exact, $1.hostname.exact) }
        schedule = tree["scheduler"].schedule
    }
}

extension Instance {
    fileprivate init(_ up: API.Instance) {
        self.init(
            appID: up.key.appid, env: up.key.env, zone: up.key.zone, hostname: up.key.hostname,
            region: up.region, version: up.version, addresses: up.addrs,
            metadata: Dictionary(up.metadata.entries.map { ($0.name, $0.value) }) { $1 },
            latestTimestamp: up.latest ?? 0)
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
