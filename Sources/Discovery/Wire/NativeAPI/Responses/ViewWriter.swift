package import DiscoveryCore

/// Writes views of applications, and the answers that are put together from them.
package enum ViewWriter {
    /// Takes away the bytes that have been written, so that the array does not grow, or throws to
    /// stop the writing.
    package typealias Spill<Failure: Error> = (inout [UInt8]) throws(Failure) -> Void

    /// Writes `{"instances":…,"scheduler":…,"latest_timestamp":T}`, the part of one application in
    /// every answer. Calls `spill` each time that at least `pieceBytes` have been written.
    /// `hidesAddresses`: each instance has an empty env and no addresses. `isShaped`: see
    /// `ResponseFormat.showsShapedWeights`. `readsEitherShape`: the node cannot tell which
    /// shape of a schedule the client reads.
    package static func appendFragment<Failure: Error>(
        of view: AppView, shape: InstancesShape, hidesAddresses: Bool = false,
        readsEitherShape: Bool = false, withCursor: Bool = false, isShaped: Bool = false,
        to out: inout [UInt8],
        every pieceBytes: Int = RegistryWriter.pieceBytes, _ spill: Spill<Failure>
    ) throws(Failure) {
        if let delta = view.delta {
            return try DeltaWriter.append(delta, of: view, to: &out, spill)
        }
        let rows = RowWriter(
            env: hidesAddresses ? [] : view.env, isShaped: isShaped, pieceBytes: pieceBytes)
        switch shape {
        case .byZone: out.append(#"{"instances":"#)
        case .array:
            out.append(#"{"instances":["#)
            var isFirst = true
            for zone in view.zones { try rows.append(zone.rows, &isFirst, to: &out, spill) }
            out.append(#"],"zone_instances":"#)
        }
        out.append("{")
        for (index, zone) in view.zones.enumerated() {
            if index > 0 { out.append(",") }
            out.append(quoted: zone.name.span)
            out.append(":[")
            var isFirst = true
            try rows.append(zone.rows, &isFirst, to: &out, spill)
            out.append("]")
        }
        out.append("}")
        if let schedule = view.schedule, !(readsEitherShape && schedule.isShapeGuessed) {
            out.append(#","scheduler":"#)
            let array = readsEitherShape ? schedule.arrayRules : nil
            out += array.map { ZoneSchedule.encoded($0, [], .array) } ?? schedule.encoded
        }
        appendEnd(of: view, withCursor: withCursor, to: &out)
    }

    static func appendEnd(of view: AppView, withCursor: Bool, to out: inout [UInt8]) {
        if withCursor, let cursor = view.cursor { out.append(#","cursor":"\#(cursor.text)""#) }
        out.append(#","latest_timestamp":"#)
        out.append(number: view.latest)
        out.append("}")
    }

    private struct RowWriter {
        let env: [UInt8]?
        let isShaped: Bool
        let pieceBytes: Int

        func append<Failure: Error>(
            _ rows: [RegistryView.Row], _ isFirst: inout Bool, to out: inout [UInt8],
            _ spill: Spill<Failure>
        ) throws(Failure) {
            for row in rows {
                let isSeparated = !isFirst
                isFirst = false
                let bytesMax = 1 + InstanceWriter.bound(row.instance, env: env)
                out.append(addingCapacity: bytesMax) { out in
                    if isSeparated { out.append(UInt8(ascii: ",")) }
                    InstanceWriter.write(
                        row.instance, renewed: row.renewed, env: env, isShaped: isShaped, to: &out)
                }
                if out.count >= pieceBytes { try spill(&out) }
            }
        }
    }

    // MARK: Answers

    /// The answer to fetch and poll: one application.
    static func parts(_ view: AppView) -> [ResponsePart] {
        var parts = PartList(ResponseWriter.dataHead)
        parts.append(view)
        return parts.end(with: "}")
    }

    /// The answer to fetchs: the applications that exist, by name.
    static func parts(_ views: [AppView]) -> [ResponsePart] {
        var parts = PartList(ResponseWriter.dataHead)
        appendMap(views, to: &parts)
        return parts.end(with: "}")
    }

    /// The same with the member `unhealthy`. Liveness is no part of a fragment, because a change of
    /// it alone must not change what consumers get. So a change between healthy and unknown wakes
    /// no poll by itself.
    static func partsWithLiveness(_ views: [AppView]) -> [ResponsePart] {
        var parts = PartList(ResponseWriter.dataHead)
        appendMap(views, to: &parts)
        parts.bytes.append(#","not_serving":["#)
        var isFirst = true
        for view in sorted(views) {
            for zone in view.zones {
                for row in zone.rows where row.instance.state != .serving {
                    if !isFirst { parts.bytes.append(",") }
                    isFirst = false
                    appendLiveness(of: row.instance, to: &parts.bytes)
                }
            }
        }
        return parts.end(with: "]}")
    }

    static func appendLiveness(of instance: Instance, to out: inout [UInt8]) {
        let key = instance.key
        out.append(#"{"appid":"#)
        out.append(quoted: key.appid, of: key.packed)
        out.append(#","zone":"#)
        out.append(quoted: key.zone, of: key.packed)
        out.append(#","hostname":"#)
        out.append(quoted: key.hostname, of: key.packed)
        out.append(#","liveness":"\#(instance.liveness.name)""#)
        out.append(#","state":"\#(instance.state.name)""#)
        out.append(#","causes":"#)
        out.append(list: instance.availability.causes.map { Array($0.name.utf8) })
        out.append(#","failing_open":\#(instance.isFailingOpen),"explanation":"#)
        let explanation = API.Presence(instance).causes().joined(separator: "; ")
        out.append(quoted: explanation.utf8.span)
        out.append("}")
    }

    /// The answer to polls: the applications with news, and the names of those that do not exist.
    static func parts(_ views: [AppView], missing: [AppKey]) -> [ResponsePart] {
        var parts = PartList(#"{"code":0,"data":"#)
        appendMap(views, to: &parts)
        parts.bytes.append(#","error":{"-404":"#)
        if missing.isEmpty { parts.bytes.append("null") }
        for (index, app) in missing.enumerated() {
            parts.bytes.append(index == 0 ? "[" : ",")
            parts.bytes.append(quoted: app.appid, of: app.packed)
        }
        if !missing.isEmpty { parts.bytes.append("]") }
        return parts.end(with: #"},"message":"0"}"#)
    }

    /// Writes the applications sorted by appid, as Go writes maps.
    private static func appendMap(_ views: [AppView], to parts: inout PartList) {
        parts.bytes.append("{")
        for (index, view) in sorted(views).enumerated() {
            if index > 0 { parts.bytes.append(",") }
            parts.bytes.append(quoted: view.app.appid, of: view.app.packed)
            parts.bytes.append(":")
            parts.append(view)
        }
        parts.bytes.append("}")
    }

    private static func sorted(_ views: [AppView]) -> [AppView] {
        if views.count < 2 { return views }
        return views.sorted { left, right in
            let one = left.app.packed[left.app.appid.range]
            return one.lexicographicallyPrecedes(right.app.packed[right.app.appid.range])
        }
    }
}

/// A part of an answer about applications.
package enum ResponsePart {
    case bytes([UInt8])
    /// What `ViewWriter.appendFragment` writes, or for a balance `BalanceWriter`. It is the same in
    /// many answers, so the caller may keep it.
    case fragment(AppView)
}

private struct PartList {
    private var parts: [ResponsePart] = []
    /// The bytes after the last fragment.
    var bytes: [UInt8]

    init(_ head: String) { bytes = Array(head.utf8) }

    mutating func append(_ view: AppView) {
        parts += [.bytes(bytes), .fragment(view)]
        bytes = []
    }

    func end(with text: String) -> [ResponsePart] { parts + [.bytes(bytes + Array(text.utf8))] }
}
