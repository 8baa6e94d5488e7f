internal import DiscoveryCore
internal import DiscoveryWire

/// `[ENV/]APPID[?scheme=NAME]`: the name of an app's listener, of its cluster and of its endpoints.
struct ResourceName {
    /// Stands for all clusters.
    static let wildcard = Array("*".utf8)

    let app: AppKey
    /// In lower case.
    let scheme: String?

    /// `env`: that of a name without one.
    init(_ bytes: [UInt8], env: [UInt8]) throws(Rejection) {
        let path = bytes.prefix { $0 != UInt8(ascii: "?") }
        let (option, prefix) = (bytes[path.endIndex...], "?scheme=".utf8)
        let parts = path.split(
            separator: UInt8(ascii: "/"), maxSplits: 1, omittingEmptySubsequences: false)
        guard KeyField.isSound(bytes.span), !parts.contains(where: \.isEmpty),
            option.isEmpty || option.starts(with: prefix) && (9...64).contains(option.count),
            let app = AppKey(
                env: parts.count == 2 ? Array(parts[0]) : env, appid: Array(parts[parts.count - 1]))
        else {
            throw Rejection(
                Message.wrong(
                    "a resource's name", Message.quote(String(decoding: bytes, as: UTF8.self)),
                    mustBe: "like APPID, ENV/APPID or APPID?scheme=grpc"))
        }
        self.app = app
        let scheme = String(decoding: option.dropFirst(prefix.count), as: UTF8.self)
        self.scheme = option.isEmpty ? nil : scheme.lowercased()
    }

    /// The shortest name of an app in the client's own env; nil if it can have none.
    static func of(_ app: AppKey) -> [UInt8]? {
        let (env, appid) = (Array(app.packed[app.env.range]), Array(app.packed[app.appid.range]))
        return [appid, env + "/".utf8 + appid].first { name in
            do {
                return try name != wildcard && ResourceName(name, env: env).app == app
            } catch {
                return false
            }
        }
    }
}
