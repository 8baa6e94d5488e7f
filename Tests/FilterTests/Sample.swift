import DiscoveryFilter

/// One service with its checks, in the manner of Consul.
enum Sample {
    static let type = FilterType.record([
        "ID": .text, "Port": .integer, "Native": .boolean, "Tags": .list(.text),
        "Ports": .list(.integer), "Meta": .map(.text), "Addresses": .map(address),
        "Checks": .list(.record(["Status": .text, "Tags": .list(.text)])),
        "Proxy": .record(["Name": .text, "Port": .integer, "On": .boolean, "Tags": .list(.text)]),
    ])

    private static let address = FilterType.record(["Host": .text, "Port": .integer])

    static var value: FilterValue {
        .record([
            "ID": .text("web-1"), "Port": .integer(80), "Native": .boolean(true),
            "Tags": texts(["v1.2", "all", "not", "a/b"]),
            "Ports": .list([.integer(-1), .integer(8)]),
            "Meta": .map([
                "env": .text("prod"), "a/b~": .text("/metrics"), "é": .text("é"),
                "blank": .text(""),
                "quote": .text("\"\\\n"), "7": .text("1.50"),
            ]),
            "Addresses": .map(["lan": .record(["Host": .text("h"), "Port": .integer(81)])]),
            "Checks": .list([
                .record(["Status": .text("passing"), "Tags": texts(["x", "y"])]),
                .record(["Status": .text("critical"), "Tags": .null]),
            ]),
        ])
    }

    static func texts(_ texts: [String]) -> FilterValue { .list(texts.map(FilterValue.text)) }

    static func matches(_ text: String, _ value: FilterValue = value) throws -> Bool {
        try Filter(text, for: type).matches(value)
    }

    /// The message with which the text is refused.
    static func refusal(_ text: String) -> String? {
        do {
            _ = try Filter(text, for: type)
            return nil
        } catch {
            return error.message
        }
    }
}
