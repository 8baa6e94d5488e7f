import DiscoveryCore
import DiscoveryHTTP
import DiscoveryProtocolKit
import DiscoveryWire
import FoundationEssentials
import Synchronization

/// The example of docs/internals/protocols.md: a small REST API for the hostnames of apps.
struct HostsProtocol: RegistryProtocol {
    private let isWritable: Bool

    init(reading settings: inout some SettingsReader) {
        isWritable = settings.boolean("hosts.writable", default: true)
    }

    func routes(in context: ProtocolContext) -> [HTTPRoute] {
        let encoder = AnyEncoder(HostsEncoder())
        let zone = Array(context.node.zone.utf8)
        let wait = Query.Wait(hold: context.wire.pollHold, options: .emptyIsChange)
        let reads = [
            HTTPRoute("hosts/app", [.get], "/hosts/{env}/{appid}", .query, encoder: encoder) {
                request, path, batch throws(Rejection) in
                let since = try Parameters(queryOf: request).number("since")
                let apps = batch.store(apps: [(try path.app(), since)])
                return .operation(.query(Query(.apps(apps), wait: wait)))
            },
            HTTPRoute("hosts/env", [.get], "/hosts/{env}", .query, encoder: encoder) {
                request, path, _ throws(Rejection) in
                let since = try Parameters(queryOf: request).number("since")
                let scope = Query.Scope.catalog(env: try path.name("env"), latest: since)
                return .operation(.query(Query(scope, wait: wait)))
            },
        ]
        guard isWritable else { return reads }
        let host = "/hosts/{env}/{appid}/{hostname}"
        return reads + [
            HTTPRoute("hosts/add", [.put], host, .register, encoder: encoder) {
                _, path, _ throws(Rejection) in
                let key = try Self.key(path, zone)
                let content = try context.content(addrs: [try path.name("hostname")])
                return .operation(.register(Registration(key: key, content: content, status: .up)))
            },
            HTTPRoute("hosts/remove", [.delete], host, .cancel, encoder: encoder) {
                _, path, batch throws(Rejection) in
                .operation(.cancel(Cancellation(key: batch.store(try Self.key(path, zone).packed))))
            },
            HTTPRoute("hosts/pause", [.put], host + "/paused", .set, encoder: encoder) {
                _, path, _ throws(Rejection) in
                let change = SetRequest.Change(key: try Self.key(path, zone), status: .waiting)
                return .operation(.set(SetRequest(changes: [change])))
            },
        ]
    }

    private static func key(_ path: Parameters, _ zone: [UInt8]) throws(Rejection) -> InstanceKey {
        let key = InstanceKey(
            env: try path.name("env"), appid: try path.name("appid"), zone: zone,
            hostname: try path.name("hostname"))
        guard let key else { throw Rejection("the names are too long") }
        return key
    }
}

private struct HostsEncoder: ResponseEncoder {
    /// Numbers the encodings, so that a test can see which responses came from the cache.
    private static let encodings = Atomic(0)

    func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
        switch outcome {
        case .apps(let views, _) where views.count == 1:
            let keys = views[0].zones.flatMap(\.rows).map(\.instance.key)
            return encode(keys.map { $0.packed[$0.hostname.range] }, views[0].latest, into: &body)
        case .catalog(let view):
            return encode(
                view.apps.map { $0.key.packed[$0.key.appid.range] }, view.latest, into: &body)
        default: return StatusEncoder().encode(outcome, into: &body)
        }
    }

    private func encode(
        _ names: [ArraySlice<UInt8>], _ latest: Int64, into body: inout ResponseBody
    )
        -> ResponseHead
    {
        do {
            body.bytes += try JSONEncoder().encode(
                names.map { String(decoding: $0, as: UTF8.self) })
        } catch {
            return ResponseHead(status: 500, contentType: ResponseHead.text)
        }
        let number = Self.encodings.add(1, ordering: .relaxed).newValue
        return ResponseHead(
            status: 200, contentType: ResponseHead.json,
            headers: [("Hosts-Latest", "\(latest)"), ("Hosts-Encoding", "\(number)")])
    }
}
