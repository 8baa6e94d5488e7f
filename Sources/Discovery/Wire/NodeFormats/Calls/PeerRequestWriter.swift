package import DiscoveryBilibiliNodes
import DiscoveryCore

/// A request to another node, ready for a client of HTTP.
package struct PeerMessage: Equatable, Sendable {
    /// Whether the method is POST. Otherwise it is GET, and there is no body.
    package var isPost: Bool
    /// The path, without a query.
    package var target: String
    /// The content type of the body; nil if there is no body.
    package var contentType: String?
    package var body: [UInt8]
}

/// Writes this node's requests to other nodes. A bilibili node is sent what bilibili nodes send
/// each other: forms with their names in alphabetical order, `from_zone=true`, and in `replication`
/// whether the receiver is in the sender's zone. Two things differ. Each address is a parameter of
/// its own, because the receiver takes joined ones for a single address. And a deregistration has
/// its version in `dirty_timestamp` too, which bilibili nodes skip.
package enum PeerRequestWriter {
    package static let exchangeType = "application/octet-stream"
    private static let formType = "application/x-www-form-urlencoded"

    package static func write(_ content: PeerRequest.Content) -> PeerMessage {
        switch content {
        case .nodes: get(.nodes)
        case .fetchAll: get(.fetchAll)
        case .write(let write): post(write)
        case .exchange(let exchange): post(exchange)
        }
    }

    private static func get(_ route: Route) -> PeerMessage {
        PeerMessage(isPost: false, target: route.path, contentType: nil, body: [])
    }

    private static func post(_ route: Route, _ type: String, _ body: [UInt8]) -> PeerMessage {
        PeerMessage(isPost: true, target: route.path, contentType: type, body: body)
    }

    private static func post(_ exchange: Exchange) -> PeerMessage {
        var body: [UInt8] = []
        ExchangeWriter.append(exchange, to: &body)
        return post(.exchange, exchangeType, body)
    }

    private static func post(_ write: BilibiliWrite) -> PeerMessage {
        switch write.action {
        case .register(let state): post(.register, formType, form(write, state))
        case .renew: post(.renew, formType, form(write, latest: nil))
        case .cancel: post(.cancel, formType, form(write, latest: write.version.rawValue))
        }
    }

    private static func form(_ write: BilibiliWrite, _ state: Record.State) -> [UInt8] {
        let content = state.contentForBilibili.unpacked
        let key = write.key
        var form = FormWriter()
        for address in content.addrs { form.append("addrs", address.span) }
        form.append("appid", key.appid, of: key)
        form.append("dirty_timestamp", write.version.rawValue)
        form.append("env", key.env, of: key)
        form.append("from_zone", true)
        form.append("hostname", key.hostname, of: key)
        form.append("latest_timestamp", write.version.rawValue)
        form.append("metadata", metadataText(content.metadata).span)
        form.append("reg_timestamp", state.registered.nanoseconds)
        form.append("region", content.region.span)
        form.append("replication", write.isSameZone)
        form.append("status", Int64(state.statusForBilibili.rawValue))
        form.append("version", content.version.span)
        form.append("zone", key.zone, of: key)
        return form.bytes
    }

    /// `latest`: only for a deregistration. A bilibili node takes it for the application's
    /// timestamp.
    private static func form(_ write: BilibiliWrite, latest: Int64?) -> [UInt8] {
        let key = write.key
        var form = FormWriter()
        form.append("appid", key.appid, of: key)
        form.append("dirty_timestamp", write.version.rawValue)
        form.append("env", key.env, of: key)
        form.append("from_zone", true)
        form.append("hostname", key.hostname, of: key)
        if let latest { form.append("latest_timestamp", latest) }
        form.append("region", write.region.span)
        form.append("replication", write.isSameZone)
        form.append("zone", key.zone, of: key)
        return form.bytes
    }

    private static func metadataText(_ entries: [InstanceContent.Entry]) -> [UInt8] {
        var text: [UInt8] = []
        text.append(object: entries)
        return text
    }
}

extension FormWriter {
    fileprivate mutating func append(_ name: String, _ field: ByteRange, of key: InstanceKey) {
        append(name, key.packed.span.extracting(field.range))
    }
}
