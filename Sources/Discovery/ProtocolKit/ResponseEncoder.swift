package import DiscoveryCore

/// Turns outcomes into responses. Called on any thread.
///
/// Equal encoders must give equal responses to the same outcome: the gateway caches a response,
/// head and body, by its encoder and its view.
package protocol ResponseEncoder: Hashable, Sendable {
    /// Gets every refusal too, whether from the decoder, the gateway or the node.
    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead

    /// The fragment that `encode` appends for this view, if any. The gateway counts a cached
    /// fragment as no work.
    func fragment(of view: AppView) -> FragmentKey?
}

extension ResponseEncoder {
    package func fragment(of view: AppView) -> FragmentKey? { nil }
}

/// An encoder whose response says whether ACLs have cut its list.
package protocol TruncationReporter: ResponseEncoder {
    /// `denied`: the apps that are missing from the catalog which the result will get.
    func reporting(denied: @autoclosure () -> CatalogView) -> Self
}

/// Names some bytes about one app, which responses about several apps share.
package struct FragmentKey: Equatable, Sendable {
    private let form: Int
    private let name: [UInt8]?

    /// Both together must tell the fragment from all others of a view.
    package init(form: Int, name: [UInt8]? = nil) { (self.form, self.name) = (form, name) }
}

/// An encoder of any protocol. One that is made once and kept is compared by identity alone.
package final class AnyEncoder: Hashable, Sendable {
    package let base: any ResponseEncoder
    private let hash: Int

    package init(_ base: some ResponseEncoder) {
        self.base = base
        hash = base.hashValue
    }

    package static func == (one: AnyEncoder, other: AnyEncoder) -> Bool {
        one === other || (one.hash == other.hash && one.base.isEqual(to: other.base))
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(hash) }
}

/// Lets the held queries of one loop share equal encoders.
package final class EncoderPool {
    private static let countMax = 256

    private var encoders: Set<AnyEncoder> = []

    package init() {}

    package func shared(_ base: some ResponseEncoder) -> AnyEncoder {
        if encoders.count == Self.countMax { encoders = [] }
        return encoders.insert(AnyEncoder(base)).memberAfterInsert
    }
}

extension Equatable {
    /// False for a value of another type.
    package func isEqual(to other: any Equatable) -> Bool { self == other as? Self }
}
