package import DiscoveryCore
package import DiscoveryHTTP
package import DiscoveryWire

/// The decoded parameters of a path or a query. Of several with one name, the first that is not
/// empty counts.
package struct Parameters: Sendable {
    private let pairs: [(name: String, value: String)]

    package init(_ pairs: [(name: String, value: String)] = []) { self.pairs = pairs }

    package init(queryOf request: borrowing Request) {
        pairs = request.withTarget { _, query in QueryText.pairs(query) }
    }

    /// Also true for a parameter without a value, such as `?passing`.
    package func contains(_ key: String) -> Bool { pairs.contains { $0.name == key } }

    /// Any text; nil if the parameter is missing.
    package func text(_ key: String) -> String? {
        pairs.first { $0.name == key && !$0.value.isEmpty }?.value
    }

    /// Every value of a repeated parameter that is not empty.
    package func texts(_ key: String) -> [String] {
        pairs.filter { $0.name == key && !$0.value.isEmpty }.map(\.value)
    }

    /// 0 if the parameter is missing.
    package func number(_ key: String) throws(Rejection) -> Int64 {
        guard let text = text(key) else { return 0 }
        guard let number = Int64(text) else {
            throw Rejection("\(key) must be a whole number, got \(Message.quote(text))")
        }
        return number
    }

    /// A value that may be part of a key, such as an env or a hostname; empty if it is missing.
    package func name(_ key: String) throws(Rejection) -> [UInt8] {
        try Self.checked(Array((text(key) ?? "").utf8), key)
    }

    /// Names that are repeated parameters, joined by commas, or both.
    package func names(_ key: String, countMax: Int) throws(Rejection) -> [[UInt8]] {
        var values: [String] = []
        for (name, value) in pairs where name == key {
            let isArray = QueryText.isArray(value.utf8.span)
            values += isArray ? try QueryText.items(of: value.utf8.span, key) : [value]
        }
        let names = values.flatMap { $0.utf8.split(separator: UInt8(ascii: ",")) }
        guard names.count <= countMax else {
            throw Rejection("\(key) may be given at most \(countMax) times, got \(names.count)")
        }
        return try names.map { name throws(Rejection) in try Self.checked(Array(name), key) }
    }

    /// The app that the parameters `env` and `appid` name.
    package func app() throws(Rejection) -> AppKey {
        let (env, appid) = (try name("env"), try name("appid"))
        guard !env.isEmpty, !appid.isEmpty, let app = AppKey(env: env, appid: appid) else {
            throw Rejection("env and appid are required")
        }
        return app
    }

    private static func checked(_ name: [UInt8], _ key: String) throws(Rejection) -> [UInt8] {
        guard name.count <= KeyField.bytesMax else {
            throw Rejection(
                "\(key) may have at most \(KeyField.bytesMax) bytes, got \(name.count)")
        }
        guard name.isEmpty || KeyField.isSound(name.span) else {
            throw Rejection("\(key) must not contain control characters")
        }
        return name
    }
}
