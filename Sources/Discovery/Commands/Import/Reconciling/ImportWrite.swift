internal import DiscoveryWire

/// One request of an importer to a node.
enum ImportWrite {
    case register(ImportKey, WantedInstance)
    case cancel(ImportKey)

    struct Refusal {
        let code: ResultCode
        let message: String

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
