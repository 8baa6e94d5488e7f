internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit

/// Equal for the responses of which the latest serves the requests for all of them.
struct ResponseSubject: Hashable {
    enum Content: Hashable {
        /// Whichever view is the latest.
        case latest(SharedView.Scope)
        case apps([ListIdentity], missing: [MissingApp])
        /// Clients that renew the same instance at once may get the same.
        case instance(InstanceKey, version: RecordVersion, status: Int)
        case unshared(Ticket)
    }

    let content: Content
    let encoder: AnyEncoder
    let gzip: Bool

    /// `outcome`: without its shared view, if it has a `scope`.
    init(
        _ outcome: Outcome, _ scope: SharedView.Scope?, _ encoder: AnyEncoder, gzip: Bool,
        _ ticket: Ticket
    ) {
        (self.encoder, self.gzip) = (encoder, gzip)
        content =
            switch outcome {
            case .inspection, .consumers: .unshared(ticket)
            case .apps(let views, let missing):
                .apps(views.map(ListIdentity.init), missing: missing)
            case .renewed(let instance, _), .senderIsOlder(let instance, _),
                .senderIsNewer(let instance, _):
                .instance(instance.key, version: instance.version, status: outcome.httpStatus)
            default: scope.map(Content.latest) ?? .unshared(ticket)
            }
    }
}
