internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire
internal import Logging
internal import Synchronization

/// Decides which clients may write and read which apps. Callable from any thread.
final class Rights: Sendable {
    enum Act: String { case read, write }

    struct Figures: Sendable {
        /// Requests that were refused, or would have been.
        var refused: UInt64 = 0
        var hasProblem = false
        /// When the next principal loses its rights.
        var nextEnd: CalendarDay?
    }

    private let modeNow: Mutex<AuthSettings.Mode>
    private let audit: AuditLog
    /// nil if no file is named. Every client may do everything then.
    private let file: WatchedFiles<Principals>?
    private let refusals = Atomic<UInt64>(0)

    /// Throws if the file cannot be read or has a mistake. A node does not start then.
    init(settings: AuthSettings, logger: Logger, audit: AuditLog) throws {
        modeNow = Mutex(settings.mode)
        self.audit = audit
        let path = settings.file
        file =
            path.isEmpty
            ? nil
            : try WatchedFiles([path], logger: logger) {
                try Principals(try ConfigurationFile(path: path))
            }
    }

    private var mode: AuthSettings.Mode { modeNow.withLock { $0 } }

    func setMode(_ mode: AuthSettings.Mode) { modeNow.withLock { $0 = mode } }

    var isOn: Bool { file != nil && mode != .off }

    /// nil if every client may do everything.
    var principals: Principals? {
        guard let file, mode != .off else { return nil }
        return file.value
    }

    /// Whether some clients may read only some apps.
    var hidesApps: Bool { principals?.hidesApps ?? false }

    /// `now` is in seconds since 1970.
    func figures(at now: Int) -> Figures {
        Figures(
            refused: refusals.load(ordering: .relaxed), hasProblem: file?.hasProblem ?? false,
            nextEnd: file?.value.nextEnd(after: now))
    }

    func watch() { file?.watch() }

    var isEnforced: Bool { file != nil && mode == .enforce }

    /// Notes that the principal may not write or read the app, or all apps if it is nil. Returns
    /// the answer to the caller; nil: the rights are not enforced, and the request goes on.
    func refuse(
        _ principal: Principals.Principal, _ act: Act, _ app: AppKey?, to request: borrowing Request
    ) -> Rejection? {
        let (name, remote) = (app?.fullName ?? "the list of all apps", request.remoteAddress)
        let patterns = act == .write ? principal.write : principal.readable ?? []
        let allowed = patterns.map(\.description).joined(separator: ", ")
        let sentence =
            "\(principal.name) may not \(act) \(name) (from \(remote)); allowed: "
            + (allowed.isEmpty ? "nothing" : allowed)
        let isEnforced = isEnforced
        refusals.add(1, ordering: .relaxed)
        audit.noteRefusal(
            "a \(act) \(isEnforced ? "refused" : "would be refused"): \(sentence)",
            act == .read ? .refusedReads : .refusedWrites, from: request.source)
        return isEnforced ? Rejection(sentence, refusal: .forbidden) : nil
    }
}

extension AppKey {
    /// The app as rights name it: `prod/shop.api`.
    var fullName: String {
        [env, appid].map { String(decoding: packed[$0.range], as: UTF8.self) }.joined(
            separator: "/")
    }
}
