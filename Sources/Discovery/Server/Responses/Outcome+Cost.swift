internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// What it takes to respond with an outcome, in any protocol.
extension Outcome {
    private static let drainBytes = 400

    /// Where the whole response is kept; nil unless the outcome is exactly one view.
    var cache: BodyCache? {
        switch self {
        case .apps(let views, let missing) where views.count == 1 && missing.isEmpty:
            BodyCache.of(views[0].attachment)
        case .catalog(let view): BodyCache.of(view.attachment)
        case .everything(let view): BodyCache.of(view.attachment)
        default: nil
        }
    }

    /// Roughly the memory that the outcome keeps, even if all its instances are replaced meanwhile.
    /// Without a snapshot of the registry, of which there is one for all.
    var byteCount: Int {
        switch self {
        case .apps(let views, _): views.reduce(0) { $0 + $1.byteCount }
        case .catalog(let view): view.byteCount
        case .examined(.instances(let instances)):
            instances.reduce(0) { $0 + $1.content.packed.count + Self.drainBytes }
        case .examined(.edit(_, let before, let after)):
            before.content.packed.count + after.content.packed.count
        case .drains(let drains): drains.count * Self.drainBytes
        case .feed(let page): page.events.count * Self.drainBytes
        case .rules(let listing): listing.count * Self.drainBytes
        case .status(let facts):
            (facts.rules.count + facts.apps.apps.count + facts.entries.count) * Self.drainBytes
        case .steered(let report):
            (report.effect.exempt.count + report.effect.apps.reduce(0) { $0 + $1.callers.count })
                * Self.drainBytes
        case .renewed(let instance, _), .senderIsOlder(let instance, _),
            .senderIsNewer(let instance, _):
            instance.shown.packed.count
        case .done, .notFound, .everything, .unchanged, .nodes, .drained, .events, .inspection,
            .consumers, .exchanged, .refused:
            0
        }
    }

    /// Roughly the bytes that the encoder has to write, besides those that are cached.
    func cost(with encoder: AnyEncoder) -> Int {
        switch self {
        case .apps(let views, _):
            views.reduce(0) { sum, view in
                let cache = BodyCache.of(view.attachment)
                let cached = encoder.base.fragment(of: view).flatMap { cache?.fragment($0) }
                return cached == nil ? sum + view.byteCount : sum
            }
        case .everything, .inspection, .consumers: .max
        // Judging an app takes a pass over all consumers.
        case .status(let facts) where !facts.apps.apps.isEmpty: .max
        default: byteCount
        }
    }

    /// Renewals and refusals are sent however little memory is left.
    func allowance(cost: Int) -> ResponseBody.Allowance {
        switch self {
        case .renewed, .senderIsOlder, .senderIsNewer, .refused: .unlimited
        default: cost <= ResponseBody.smallBytesMax ? .small : .large
        }
    }
}
