/// Which callers are nodes of this cluster.
struct NodeAdmission: Sendable, Equatable {
    /// The secret that nodes send each other to be admitted. Never shown or logged. Empty: none.
    var token = ""
    /// A file with several such secrets, which replace `token`. Empty: none.
    var tokenFile = ""
    /// The addresses of nodes that cannot send a token: bilibili nodes.
    var allow: [AddressRange] = []
    /// Whether a caller on the node's own machine is an operator without a token.
    var trustsLoopback = true

    private static let tokenBytesMax = 255
    /// A shorter token can be guessed, because the number of attempts is not limited.
    private static let tokenBytesAdvised = 16
    private static let tokensMax = 8
    /// Printed instead of a token.
    private static let tokenShown = "(set)"
    /// How many ranges `allow` may have. Each request of another node is compared with all of them.
    private static let allowMax = 256

    var hasToken: Bool { !token.isEmpty || !tokenFile.isEmpty }
    /// Whether nodes are known only by being seeds.
    var admitsSeeds: Bool { !hasToken && allow.isEmpty }
    /// The files that the node reads.
    var paths: [String] { tokenFile.isEmpty ? [] : [tokenFile] }

    init() {}

    init(reading reader: inout SettingReader) {
        token = reader.secret(
            "cluster.token", bytesMax: Self.tokenBytesMax, shown: Self.tokenShown)
        tokenFile = reader.path("cluster.token_file")
        // `DISCOVERY_TOKEN` may hold the token of the operator who starts the node.
        if !tokenFile.isEmpty { token = "" }
        allow = reader.addressRanges("cluster.allow", countMax: Self.allowMax)
    }

    /// An error never quotes the file.
    func readTokens() throws(ConfigurationProblems) -> [String] {
        if tokenFile.isEmpty { return token.isEmpty ? [] : [token] }
        let tokens = Self.tokens(in: try ConfigurationFile.text(path: tokenFile))
        if (1...Self.tokensMax).contains(tokens.count), tokens.allSatisfy(Self.isSound) {
            return tokens
        }
        let reason =
            "it must have 1 to \(Self.tokensMax) lines, each with a cluster token of "
            + "\(Self.tokenBytesAdvised) to \(Self.tokenBytesMax) visible ASCII characters"
        throw ConfigurationProblems(all: [.unreadable(path: tokenFile, reason: reason)])
    }

    /// The lines that are neither empty nor comments.
    static func tokens(in text: String) -> [String] {
        text.split(whereSeparator: \.isNewline).map { $0.split(whereSeparator: \.isWhitespace) }
            .filter { $0.first?.hasPrefix("#") == false }.map { $0.joined(separator: " ") }
    }

    private static func isSound(_ token: String) -> Bool {
        (tokenBytesAdvised...tokenBytesMax).contains(token.utf8.count)
            && token.utf8.allSatisfy { $0 > UInt8(ascii: " ") && $0 < 0x7f }
    }

    /// What is allowed but unwise, in sentences.
    var advice: [String] {
        let count = token.utf8.count
        guard count > 0, count < Self.tokenBytesAdvised else { return [] }
        return [
            "cluster.token has \(count) characters and can be guessed; use "
                + "\(Self.tokenBytesAdvised) or more"
        ]
    }
}
