/// One request of an importer to a node.
enum ImportWrite {
    case register(ImportKey, WantedInstance)
    case cancel(ImportKey)

    struct Refusal {
        /// A node's code is negative, and an HTTP status positive.
        let code: Int
        let message: String

        /// Whether the cause is the load of a node or of a proxy, and not the request.
        var isTemporary: Bool { code <= -500 || code == 408 || code == 429 }
        var failure: CommandFailure { .refused(code: code, message: message) }
    }

    var key: ImportKey {
        switch self {
        case .register(let key, _), .cancel(let key): key
        }
    }

    /// What the registry has after this write.
    var result: WantedInstance? { if case .register(_, let new) = self { new } else { nil } }
}
