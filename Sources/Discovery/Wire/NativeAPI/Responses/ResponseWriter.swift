package import DiscoveryCore

/// Writes the body of an answer, byte for byte as bilibili nodes do: `code`, `message` (the code
/// again, or a sentence), `ttl` and, if the route has it, `data`. The answer to polls, and the one
/// to a poll for an unknown application, have no `ttl`, and their fields are in alphabetical order:
/// bilibili nodes write them from a map. The answer to a replication message is not JSON, unless
/// the message is refused.
package enum ResponseWriter {
    static let dataHead = #"{"code":0,"message":"0","ttl":1,"data":"#
    static let missingHead = #"{"code":-404,"message":"-404","ttl":1,"data":"#

    package static func append(
        _ report: ConsumerReport, among callers: MachineApps, to out: inout [UInt8]
    ) {
        append(data: API.Consumers(report, among: callers), to: &out)
    }

    /// The first entry is the responding node's, to which its server adds what only it knows.
    package static func append(
        _ entries: [NodeEntry], isStoreFailing: Bool, cluster: ClusterIdentity?,
        to out: inout [UInt8]
    ) {
        var nodes = entries.map(API.Node.init)
        if !nodes.isEmpty {
            (nodes[0].isStoreFailing, nodes[0].cluster) = (isStoreFailing, cluster)
        }
        append(data: nodes, to: &out)
    }

    /// Writes the whole body. A node writes the instances of large outcomes piece by piece instead:
    /// see `parts`, `BalanceWriter` and `RegistryWriter`.
    package static func append(
        _ outcome: Outcome, as format: ResponseFormat = .plain, to out: inout [UInt8]
    ) {
        switch outcome {
        case .done(isStored: false): out.append(dataHead + #"{"stored":false}}"#)
        case .done: out.append(#"{"code":0,"message":"0","ttl":1}"#)
        case .renewed(let instance, let renewed): append(instance, renewed, to: &out)
        case .senderIsOlder(let instance, let renewed):
            out.append(#"{"code":-409,"message":"-409","ttl":1,"data":"#)
            appendAlone(instance, renewed, to: &out)
        case .senderIsNewer(let instance, let renewed):
            out.append(missingHead)
            appendAlone(instance, renewed, to: &out)
        case .notFound(let hasSiblings) where format == .renew:
            out.append(missingHead + (hasSiblings ? InstanceWriter.blank : "null") + "}")
        case .notFound: out.append(#"{"code":-404,"message":"-404","ttl":1}"#)
        case .apps(let views, let missing):
            for part in parts(views, missing: missing, as: format) {
                switch (part, format) {
                case (.bytes(let bytes), _): out += bytes
                case (.fragment(let view), .balance(let zone)):
                    BalanceWriter.append(view, zone: zone, to: &out)
                case (.fragment(let view), _), (.member(let view), _):
                    if case .member = part { ViewWriter.appendName(of: view, to: &out) }
                    ViewWriter.appendFragment(
                        of: view, shape: format.shape, withCursor: format == .deltas, to: &out)
                }
            }
        case .everything(let view): RegistryWriter.append(view, as: format, to: &out) { _ in }
        case .unchanged: out.append(#"{"code":-304,"message":"-304","ttl":1}"#)
        case .nodes(let nodes): append(data: nodes.map(API.Node.init), to: &out)
        case .drained(let report): append(data: API.DrainReport(report), to: &out)
        case .drains(let drains): append(data: drains.map(API.Drain.init), to: &out)
        case .steered(let report): append(data: API.RuleReport(report), to: &out)
        case .rules(let listing): append(data: API.Rules(listing), to: &out)
        case .events(let report): append(data: API.Story(report), to: &out)
        case .feed(let page): append(data: API.EventPage(page), to: &out)
        case .consumers(let report, _): append(report, among: MachineApps(), to: &out)
        case .examined(.instances(let instances)): appendAsRegistered(instances, to: &out)
        case .examined(.edit(let key, let before, let after)):
            append(data: API.Edit(of: key, before: before, after: after), to: &out)
        case .exchanged(let reply): ExchangeWriter.append(reply, to: &out)
        case .refused(let refusal, let message): append(refusal, message, to: &out)
        case .catalog, .inspection, .status:
            preconditionFailure("no route of this API asks for that")
        }
    }

    /// The parts of the body for `Outcome.apps`.
    package static func parts(
        _ views: [AppView], missing: [MissingApp], as format: ResponseFormat
    ) -> [ResponsePart] {
        if format == .polls || format == .deltas {
            return ViewWriter.parts(views, missing: missing.map(\.key))
        }
        if format == .liveness { return ViewWriter.partsWithLiveness(views) }
        if !format.isAboutOneApp { return ViewWriter.parts(views) }
        if let view = views.first {
            if case .balance = format { return [.fragment(view)] }
            return ViewWriter.parts(view)
        }
        var out: [UInt8] = []
        if format == .poll, let app = missing.first {
            appendPollUnknown(app.key, to: &out)
        } else if let latest = missing.first?.latestElsewhere {
            appendZoneUnknown(latest, format.shape, to: &out)
        } else {
            out.append(missingHead + "null}")
        }
        return [.bytes(out)]
    }

    /// Writes the answer to a renewal. It is more frequent than all other answers together, so room
    /// for it is reserved only once.
    private static func append(_ instance: Instance, _ renewed: WallTime, to out: inout [UInt8]) {
        let room = 40 + InstanceWriter.bound(instance, env: nil)
        out.append(addingCapacity: room) { out in
            out.write(#"{"code":0,"message":"0","ttl":1,"data":"#)
            InstanceWriter.write(instance, renewed: renewed, env: nil, to: &out)
            out.append(UInt8(ascii: "}"))
        }
    }

    private static func appendAlone(
        _ instance: Instance, _ renewed: WallTime, to out: inout [UInt8]
    ) {
        out.append(addingCapacity: 1 + InstanceWriter.bound(instance, env: nil)) { out in
            InstanceWriter.write(instance, renewed: renewed, env: nil, to: &out)
            out.append(UInt8(ascii: "}"))
        }
    }

    private static func appendPollUnknown(_ app: AppKey, to out: inout [UInt8]) {
        out.append(#"{"code":-404,"message":"#)
        var sentence = Array(app.packed[app.appid.range])
        sentence.append(" not found")
        out.append(quoted: sentence.span)
        out.append("}")
    }

    private static func appendZoneUnknown(
        _ latest: Int64, _ shape: InstancesShape, to out: inout [UInt8]
    ) {
        out.append(missingHead)
        switch shape {
        case .byZone: out.append(#"{"instances":{}"#)
        case .array: out.append(#"{"instances":[],"zone_instances":{}"#)
        }
        out.append(#","latest_timestamp":"#)
        out.append(number: latest)
        out.append("}}")
    }

    private static func append(data: some JSONCodable, to out: inout [UInt8]) {
        out.append(dataHead + data.tree.json + "}")
    }

    private static func appendAsRegistered(_ instances: [Instance], to out: inout [UInt8]) {
        out.append(dataHead + "[")
        let sorted = instances.sorted { $0.key.precedes(before: $1.key) }
        for (index, held) in sorted.enumerated() {
            if index > 0 { out.append(",") }
            let instance = held.asRegistered
            out.append(addingCapacity: InstanceWriter.bound(instance, env: nil)) { out in
                InstanceWriter.write(instance, renewed: instance.registered, env: nil, to: &out)
            }
        }
        out.append("]}")
    }

    private static func append(_ refusal: Refusal, _ message: String, to out: inout [UInt8]) {
        out.append(#"{"code":"#)
        out.append(number: Int64(refusal.code))
        out.append(#","message":"#)
        out.append(quoted: message.utf8.span)
        out.append(#","ttl":1}"#)
    }
}
