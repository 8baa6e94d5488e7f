package import DiscoveryCore

/// Writes the body of an answer, byte for byte as Go nodes do: `code`, `message` (the code again,
/// or a sentence), `ttl` and, if the route has it, `data`. The answer to polls, and the one to a
/// poll for an unknown application, have no `ttl`, and their fields are in alphabetical order: Go
/// nodes write them from a map. The answer to an exchange is not JSON, unless the exchange is
/// refused.
package enum AnswerWriter {
    static let dataHead = #"{"code":0,"message":"0","ttl":1,"data":"#
    static let missingHead = #"{"code":-404,"message":"-404","ttl":1,"data":"#

    /// `shape`: as `RequestReader` returned it for the request.
    package static func append(
        _ answer: Answer, shape: InstancesShape = .byZone, to out: inout [UInt8]
    ) {
        switch answer {
        case .done: out.append(#"{"code":0,"message":"0","ttl":1}"#)
        case .renewed(let instance, let renewed): append(instance, renewed, to: &out)
        case .senderIsOlder(let instance, let renewed):
            out.append(#"{"code":-409,"message":"-409","ttl":1,"data":"#)
            appendAlone(instance, renewed, to: &out)
        case .senderIsNewer(let instance, let renewed):
            out.append(missingHead)
            appendAlone(instance, renewed, to: &out)
        case .unknownHost: out.append(missingHead + InstanceWriter.blank + "}")
        case .unknownWithData: out.append(missingHead + "null}")
        case .unknown: out.append(#"{"code":-404,"message":"-404","ttl":1}"#)
        case .pollUnknown(let app): appendPollUnknown(app, to: &out)
        case .fetched, .fetchedMany, .polled, .polledMany:
            for part in parts(of: answer, shape: shape) {
                switch part {
                case .bytes(let bytes): out += bytes
                case .fragment(let view, let shape):
                    ViewWriter.appendFragment(of: view, shape: shape, to: &out) { _ in }
                }
            }
        case .zoneUnknown(let latest): appendZoneUnknown(latest, shape, to: &out)
        case .fetchedAll(let view): append(view, shape, to: &out) { _ in }
        case .balanced(let view, let zone):
            BalanceWriter.append(view, zone: zone, to: &out) { _ in }
        case .notModified: out.append(#"{"code":-304,"message":"-304","ttl":1}"#)
        case .nodes(let nodes): append(nodes, to: &out)
        case .drained(let report): DrainWriter.append(report, to: &out)
        case .drains(let drains): DrainWriter.append(drains, to: &out)
        case .events(let report): EventWriter.append(report, to: &out)
        case .exchanged(let reply, let version): ExchangeWriter.append(reply, in: version, to: &out)
        case .refused(let refusal, let message): append(refusal, message, to: &out)
        }
    }

    /// Writes the answer about all instances. `spill`: see `ViewWriter`.
    package static func append<Failure: Error>(
        _ view: RegistryView, _ shape: InstancesShape, to out: inout [UInt8],
        _ spill: ViewWriter.Spill<Failure>
    ) throws(Failure) {
        if case .targets(let query) = shape {
            try TargetWriter.append(view, query, to: &out, spill)
        } else {
            try RegistryWriter.append(view, to: &out, spill)
        }
    }

    /// The parts of an answer to fetch, fetchs, poll or polls. Empty for any other answer.
    package static func parts(of answer: Answer, shape: InstancesShape) -> [AnswerPart] {
        switch answer {
        case .fetched(let view): ViewWriter.parts(view, shape)
        case .fetchedMany(let views): ViewWriter.parts(views, shape)
        case .polled(let view): ViewWriter.parts(view, .byZone)
        case .polledMany(let views, let missing): ViewWriter.parts(views, missing: missing)
        default: []
        }
    }

    /// Writes the answer to a renewal. It is more frequent than all other answers together, so room
    /// for it is reserved only once.
    private static func append(_ instance: Instance, _ renewed: Int64, to out: inout [UInt8]) {
        let room = 40 + InstanceWriter.bound(instance, env: nil)
        out.append(addingCapacity: room) { out in
            out.write(#"{"code":0,"message":"0","ttl":1,"data":"#)
            InstanceWriter.write(instance, renewed: renewed, env: nil, to: &out)
            out.append(UInt8(ascii: "}"))
        }
    }

    private static func appendAlone(
        _ instance: Instance, _ renewed: Int64, to out: inout [UInt8]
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
        case .byZone, .targets: out.append(#"{"instances":{}"#)
        case .array: out.append(#"{"instances":[],"zone_instances":{}"#)
        }
        out.append(#","latest_timestamp":"#)
        out.append(number: latest)
        out.append("}}")
    }

    private static func append(_ nodes: [NodeEntry], to out: inout [UInt8]) {
        out.append(dataHead + "[")
        for (index, node) in nodes.enumerated() {
            out.append(index == 0 ? #"{"addr":"# : #",{"addr":"#)
            out.append(quoted: node.address.utf8.span)
            out.append(#","status":"#)
            out.append(number: Int64(node.status))
            out.append(#","zone":"#)
            out.append(quoted: node.zone.utf8.span)
            out.append(node.isRefusing ? #","refusing":true}"# : "}")
        }
        out.append("]}")
    }

    private static func append(_ refusal: Refusal, _ message: String, to out: inout [UInt8]) {
        out.append(#"{"code":"#)
        out.append(number: Int64(refusal.rawValue))
        out.append(#","message":"#)
        out.append(quoted: message.utf8.span)
        out.append(#","ttl":1}"#)
    }
}
