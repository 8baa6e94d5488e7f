internal import DiscoveryCore

/// A view of many apps. A later one of the same scope serves every request that waits for it.
enum SharedView {
    enum Scope: Hashable {
        case registry
        case catalog(env: [UInt8]?, hasChanges: Bool)
        case env([UInt8])
    }

    case registry(RegistryView)
    case catalog(CatalogView)
    case env(EnvView)

    /// Takes the view out of the outcome, which is then of no use without `outcome(from:)`.
    init?(takingFrom outcome: inout Outcome) {
        switch outcome {
        case .everything(let view): (self, outcome) = (.registry(view), .done())
        case .catalog(let view): (self, outcome) = (.catalog(view), .done())
        case .inspection(let inspection, let view?):
            (self, outcome) = (.env(view), .inspection(inspection, nil))
        case .consumers(let report, let view?):
            (self, outcome) = (.catalog(view), .consumers(report, nil))
        default: return nil
        }
    }

    func outcome(from rest: Outcome) -> Outcome {
        switch (self, rest) {
        case (.env(let view), .inspection(let inspection, _)): .inspection(inspection, view)
        case (.env, _): rest
        case (.catalog(let view), .consumers(let report, _)): .consumers(report, view)
        case (.registry(let view), _): .everything(view)
        case (.catalog(let view), _): .catalog(view)
        }
    }

    var scope: Scope {
        switch self {
        case .registry: .registry
        case .catalog(let view): .catalog(env: view.env, hasChanges: view.changes != nil)
        case .env(let view): .env(view.env)
        }
    }

    /// Greater for a later view.
    var number: Int {
        switch self {
        case .registry(let view): view.number
        case .catalog(let view): view.number
        case .env(let view): view.number
        }
    }
}
