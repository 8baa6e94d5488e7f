internal import DiscoveryCore
internal import DiscoveryPlatform

/// The content of the file that `auth.file` names. The file says which callers may write and read
/// which apps.
final class Principals: Sendable {
    /// A team, a program or a network, as the operator has named it. A class, because a copy of all
    /// these lists for each request would take longer than the decision.
    final class Principal: Sendable {
        let name: String
        let tokens: [TokenDigest]
        /// Names for which the certificates of its programs are valid.
        let certificates: [String]
        /// For clients that can send no token.
        let addresses: [AddressRange]
        let write: [AppPattern]
        /// nil: every app.
        let read: [AppPattern]?
        /// Whether it may drain any instance, and give any traffic rule.
        let isOperator: Bool
        /// The first day on which its table counts as deleted; nil: it never ends.
        let expires: CalendarDay?
        /// The apps that it may read; nil: every app. Who may write an app may read it too.
        let readable: [AppPattern]?

        init(
            name: String, tokens: [TokenDigest] = [], certificates: [String] = [],
            addresses: [AddressRange] = [], write: [AppPattern] = [], read: [AppPattern]? = nil,
            isOperator: Bool = false, expires: CalendarDay? = nil
        ) {
            self.name = name
            self.tokens = tokens
            self.certificates = certificates
            self.addresses = addresses
            self.write = write
            self.read = read
            self.isOperator = isOperator
            self.expires = expires
            readable = read.map { $0 + write }
        }

        /// Whether no credential names it, as none names `[others]`.
        var isAnonymous: Bool { tokens.isEmpty && certificates.isEmpty && addresses.isEmpty }

        /// Equal for principals that may do the same, for equally long.
        var rights: [String] {
            [text(write), read.map(text) ?? "*", "\(isOperator)", expires?.description ?? ""]
        }

        func isInForce(at now: Int) -> Bool { expires.map { now < $0.start } ?? true }

        /// `key`: a packed key of the app, or of an instance of it.
        func mayWrite(_ key: [UInt8]) -> Bool { mayWrite(key.span) }
        func mayWrite(_ key: Span<UInt8>) -> Bool { write.contains { $0.matches(key) } }

        func mayRead(_ app: AppKey) -> Bool { mayRead(app.packed.span) }
        func mayRead(_ key: Span<UInt8>) -> Bool { readable?.allowsReading(key) ?? true }
    }

    let all: [Principal]
    /// The names that certificates may have.
    let certificates: [String]
    /// Whether anybody may read only some apps.
    let deniesApps: Bool
    let hasOperators: Bool
    var hasTokens: Bool { !byToken.isEmpty }
    private let byToken: [TokenDigest: Principal]
    private let withAddresses: [Principal]
    /// Callers that no other table names, and those that send no token. The table `[others]` gives
    /// them rights.
    let others: Principal
    /// Takes the place of `others` when the rights of that table have ended.
    private let withoutRights: Principal

    /// `othersReadAll`: whether `[others]` has `read = ["*"]`.
    init(_ all: [Principal], othersReadAll: Bool = false) {
        self.all = all
        certificates = all.flatMap(\.certificates)
        let pairs = all.flatMap { principal in principal.tokens.map { ($0, principal) } }
        byToken = Dictionary(pairs) { first, _ in first }
        deniesApps = all.contains { $0.read != nil }
        hasOperators = all.contains(where: \.isOperator)
        withAddresses = all.filter { !$0.addresses.isEmpty }
        let others = all.first { $0.name.lowercased() == "others" } ?? Principal(name: "others")
        self.others =
            deniesApps && others.read == nil && !othersReadAll
            ? Principal(
                name: others.name, write: others.write, read: [], expires: others.expires) : others
        withoutRights = Principal(name: others.name, read: deniesApps ? [] : nil)
    }

    /// Finds the principal that a caller is: by the token, or else by the certificate, or else by
    /// the address. An address that several principals have gets the rights of all of them. A table
    /// that has ended counts as deleted. `now` is in seconds since 1970.
    func principal(_ caller: Credentials, at now: Int) -> Principal {
        if let token = caller.token, let owner = owner(of: token) {
            if owner.isInForce(at: now) { return owner }
            let rest = principal(Credentials(remote: caller.remote, names: caller.names), at: now)
            return Principal(
                name: "\(rest.name) (the rights of \(owner.name) have ended)", write: rest.write,
                read: rest.read, isOperator: rest.isOperator)
        }
        if !caller.names.isEmpty,
            let known = all.first(where: {
                !caller.names.isDisjoint(with: $0.certificates) && $0.isInForce(at: now)
            })
        {
            return known
        }
        let others = others.isInForce(at: now) ? others : withoutRights
        if withAddresses.isEmpty { return others }
        guard let address = IPAddress(caller.remote) else { return others }
        let known = withAddresses.filter {
            $0.isInForce(at: now) && $0.addresses.contains { $0.contains(address) }
        }
        if known.count < 2 { return known.first ?? others }
        return Principal(
            name: known.map(\.name).joined(separator: " and "), write: known.flatMap(\.write),
            read: known.contains { $0.read == nil } ? nil : known.flatMap { $0.read ?? [] },
            isOperator: known.contains(where: \.isOperator))
    }

    /// The principal of every caller without a token; nil if its address or certificate matters.
    func withoutToken(at now: Int) -> Principal? {
        guard withAddresses.isEmpty, certificates.isEmpty else { return nil }
        return others.isInForce(at: now) ? others : withoutRights
    }

    /// The tables without what their file may vary freely: order, comments and white space. Nodes
    /// of different releases compare it, so a new key must leave it alone unless the key is used.
    var meaning: String {
        all.map {
            [$0.name, text($0.tokens), text($0.certificates), text($0.addresses)] + $0.rights
        }
        .map { $0.joined(separator: " ") }.sorted().joined(separator: "\n")
            + (deniesApps && others.read == nil ? "\nothers read all" : "")
    }

    /// Whether somebody has lost the `read` or the `expires` that limited them in `old`.
    func liftsLimits(of old: Principals) -> Bool {
        if others.read == nil, old.others.read != nil { return true }
        let before = Dictionary(old.all.map { ($0.name, $0) }) { first, _ in first }
        return all.contains {
            ($0.read == nil && before[$0.name]?.read != nil)
                || ($0.expires == nil && before[$0.name]?.expires != nil)
        }
    }

    /// Whether an operator can log in at the admin port. `now` is in seconds since 1970.
    func hasOperatorToken(at now: Int) -> Bool {
        all.contains { $0.isOperator && !$0.tokens.isEmpty && $0.isInForce(at: now) }
    }

    /// Names ignore case, as all keys do.
    func named(_ name: String) -> Principal? {
        all.first { $0.name.lowercased() == name.lowercased() }
    }

    /// The principal that has the token.
    func owner(of token: [UInt8]) -> Principal? { byToken[TokenDigest(of: token)] }

    /// Throws if a principal has one of these tokens, with which it could do all that a node can.
    func requireUnknown(clusterTokens: [String]) throws(ConfigurationProblems) {
        guard let known = clusterTokens.lazy.compactMap({ self.owner(of: Array($0.utf8)) }).first
        else { return }
        throw ConfigurationProblems(
            "the cluster token is also a token of [\(known.name)] in the ACL file: give the nodes "
                + "a token of their own, and unset DISCOVERY_TOKEN if it holds a client's token")
    }

    /// When the next principal loses its rights; nil: none does.
    func nextEnd(after now: Int) -> CalendarDay? {
        all.compactMap(\.expires).filter { $0.start > now }.min { $0.start < $1.start }
    }
}

/// The same for lists that differ only in order.
private func text(_ items: [some CustomStringConvertible]) -> String {
    Set(items.map(\.description)).sorted().joined(separator: ",")
}

/// The apps that a right is about: `prod/shop.api` is one app, `prod/shop.*` and `prod/*` are all
/// whose name begins so. `bench-*/*` is the envs of all load tests, each of which has a new name.
struct AppPattern: Sendable, Hashable, CustomStringConvertible {
    let description: String
    let env: [UInt8]
    private let appid: [UInt8]
    private let isPrefix: Bool
    private let isForLoadTests: Bool

    /// Nil unless there is an env, a slash and an appid, and a star at the end only.
    init?(_ text: String) {
        isForLoadTests = text == "\(AppKey.loadTestPrefix)*/*"
        let stars = text.utf8.count { $0 == UInt8(ascii: "*") } - (isForLoadTests ? 1 : 0)
        isPrefix = text.hasSuffix("*")
        guard stars == (isPrefix ? 1 : 0), let slash = text.firstIndex(of: "/"),
            slash > text.startIndex, text.index(after: slash) < text.endIndex,
            SettingReader.isName(text)
        else { return nil }
        description = text
        env = Array(text[..<slash].utf8)
        let name = text[text.index(after: slash)...]
        appid = Array(isPrefix ? name.dropLast().utf8 : name.utf8)
    }

    /// The pattern without its env; nil if that is another.
    func scope(in env: [UInt8]) -> [UInt8]? {
        covers(env.span) ? appid + (isPrefix ? [UInt8(ascii: "*")] : []) : nil
    }

    /// `key`: a packed key of an app, or of an instance.
    func matches(_ key: Span<UInt8>) -> Bool {
        let name = key.extracting(PackedKey.field(1, of: key).range)
        return covers(key.extracting(PackedKey.field(0, of: key).range))
            && appid.holdsSame(as: name.extracting(first: isPrefix ? appid.count : name.count))
    }

    private func covers(_ env: Span<UInt8>) -> Bool {
        guard isForLoadTests else { return self.env.holdsSame(as: env) }
        let prefix = AppKey.loadTestPrefix
        return env.extracting(first: prefix.utf8.count).holdsSame(as: prefix.utf8.span)
    }
}

extension [AppPattern] {
    func allowsReading(_ app: AppKey) -> Bool { allowsReading(app.packed.span) }

    /// Every client may read which nodes there are.
    fileprivate func allowsReading(_ key: Span<UInt8>) -> Bool {
        contains { $0.matches(key) } || Node.isNodesApp(key)
    }
}
