internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire
internal import Synchronization

/// Decides which clients may write and read which apps. Callable from any thread.
final class Rights: Sendable {
    enum Act: String {
        case read, write
        case listConsumers = "list the consumers of"
    }

    struct Figures: Sendable {
        /// Requests that were refused, or would have been.
        var refused: UInt64 = 0
        var hasProblem = false
        /// When the next principal loses its rights.
        var nextEnd: CalendarDay?
    }

    /// The mode and the principals change together, so no request sees one without the other.
    struct Rules: Sendable {
        let mode: AuthSettings.Mode
        /// nil if the mode is `off`.
        let principals: Principals?
        /// Equal on nodes whose rules mean the same.
        let digest: String
        private let text: String

        init(mode: AuthSettings.Mode, principals: Principals?, text: String = "") {
            (self.mode, self.principals, self.text) = (mode, principals, text)
            digest = SharedSettings.digest(of: mode.rawValue + (principals?.meaning ?? ""))
        }

        /// Whether the file looks cut off, as by a full disk, and the rest has no table or opens
        /// apps. A cut that only takes rights away is how one deletes the last table.
        fileprivate func isCutOff(from old: Rules) -> Bool {
            guard let principals, let before = old.principals, !before.all.isEmpty,
                text.allSatisfy(\.isWhitespace) || old.text.utf8.starts(with: text.utf8)
            else { return false }
            return principals.all.isEmpty || principals.liftsLimits(of: before)
        }
    }

    let refusedWrites = RefusedWrites()
    private let audit: AuditLog
    private let file: FileWatcher<FileSet<Rules>>
    /// Whether the mode is not `off`. Every request asks this, so it takes no lock.
    private let checks: Atomic<Bool>
    private let enforces: Atomic<Bool>
    private let refusals = Atomic<UInt64>(0)

    /// Throws if the file cannot be read or has a mistake. In the mode `off` it is not read: an
    /// operator must be able to turn rights off just when their file is broken.
    static func read(_ settings: AuthSettings, replacing inEffect: Rules? = nil)
        throws(ConfigurationProblems) -> FileReading<Rules>
    {
        try FileReading<Rules>(settings.paths, replacing: inEffect) {
            inEffect throws(ConfigurationProblems) in
            if settings.mode == .off { return Rules(mode: .off, principals: nil) }
            let text = try ConfigurationFile.text(path: settings.file)
            let principals = try Principals(try ConfigurationFile(path: settings.file, text: text))
            let rules = Rules(mode: settings.mode, principals: principals, text: text)
            guard let inEffect, rules.isCutOff(from: inEffect) else { return rules }
            let reason = "it is empty or looks cut off; if it is complete, end it with a comment"
            throw ConfigurationProblems(all: [.unreadable(path: settings.file, reason: reason)])
        }
    }

    init(_ rules: FileReading<Rules>, logger: Logger, audit: AuditLog) {
        self.audit = audit
        file = FileWatcher(FileSet(rules, logger: logger, audit: audit))
        checks = Atomic(rules.value.mode != .off)
        enforces = Atomic(rules.value.mode == .enforce)
    }

    func replace(by rules: FileReading<Rules>) {
        file.update { $0.replace(by: rules) }
        checks.store(rules.value.mode != .off, ordering: .relaxed)
        enforces.store(rules.value.mode == .enforce, ordering: .relaxed)
    }

    var rules: Rules { file.status.value }

    var isOn: Bool { checks.load(ordering: .relaxed) }

    /// nil if every client may do everything.
    var principals: Principals? { isOn ? file.status.value.principals : nil }

    /// Whether some clients may read only some apps.
    var deniesApps: Bool { principals?.deniesApps ?? false }

    /// `now` is in seconds since 1970.
    func figures(at now: Int) -> Figures {
        Figures(
            refused: refusals.load(ordering: .relaxed), hasProblem: file.status.hasProblem,
            nextEnd: file.status.value.principals?.nextEnd(after: now))
    }

    func watch() { file.start() }

    var digest: String { file.status.value.digest }

    var isEnforced: Bool { enforces.load(ordering: .relaxed) }

    /// Whether the dashboard's actions need a token.
    var namesOperators: Bool { isEnforced && principals?.hasOperators == true }

    /// Notes that the principal may not write or read the app, or all apps if it is nil. Returns
    /// the answer to the caller; nil: the rights are not enforced, and the request goes on.
    func refuse(
        _ principal: Principals.Principal, _ act: Act, _ app: AppKey?, to caller: Caller
    ) -> Rejection? {
        let (name, remote) = (app?.fullName ?? "the list of all apps", caller.address)
        let patterns = act == .read ? principal.readable ?? [] : principal.write
        var seen = Set<String>()
        let allowed = patterns.map(\.description).filter { seen.insert($0).inserted }.joined(
            separator: ", ")
        let sentence =
            "\(principal.name) may not \(act.rawValue) \(name) (from \(remote)); allowed: "
            + (allowed.isEmpty ? "nothing" : allowed) + caller.tokenAdvice
        let isEnforced = isEnforced
        refusals.add(1, ordering: .relaxed)
        if isEnforced, act == .write, let app { refusedWrites.note(app, at: Clocks.now.monotonic) }
        let kind = act == .write ? "write" : "read"
        audit.noteRefusal(
            "a \(kind) \(isEnforced ? "refused" : "would be refused"): \(sentence)",
            act == .write ? .refusedWrites : .refusedReads, from: caller.source)
        return isEnforced ? Rejection(sentence, refusal: .forbidden) : nil
    }
}

extension AppKey {
    var envName: String { String(decoding: packed[env.range], as: UTF8.self) }

    /// The app as rights name it: `prod/shop.api`.
    var fullName: String {
        [env, appid].map { String(decoding: packed[$0.range], as: UTF8.self) }.joined(
            separator: "/")
    }
}
