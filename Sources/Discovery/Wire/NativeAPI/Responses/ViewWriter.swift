package import DiscoveryCore

/// Writes views of applications, and the answers that are put together from them.
package enum ViewWriter {
    /// Takes away the bytes that have been written, so that the array does not grow, or throws to
    /// stop the writing.
    package typealias Spill<Failure: Error> = (inout [UInt8]) throws(Failure) -> Void

    /// `{"instances":…,"scheduler":…,"latest_timestamp":T}` without the rows of its zones.
    package struct Frame {
        package fileprivate(set) var zones: [(before: [UInt8], zone: AppView.Zone)] = []
        package fileprivate(set) var end: [UInt8] = []

        fileprivate mutating func append(_ zone: AppView.Zone) {
            zones.append((exchange(&end, with: []), zone))
        }
    }

    /// The part of one app in every response, unless the view has a delta. `readsEitherShape`: the
    /// node cannot tell which shape of a schedule the client reads.
    package static func frame(
        of view: AppView, shape: InstancesShape, readsEitherShape: Bool = false, withCursor: Bool
    ) -> Frame {
        var frame = Frame()
        switch shape {
        case .byZone: frame.end.append(#"{"instances":"#)
        case .array:
            frame.end.append(#"{"instances":["#)
            for zone in view.zones where zone.count > 0 {
                if !frame.zones.isEmpty { frame.end.append(",") }
                frame.append(zone)
            }
            frame.end.append(#"],"zone_instances":"#)
        }
        frame.end.append("{")
        for (index, zone) in view.zones.enumerated() {
            if index > 0 { frame.end.append(",") }
            frame.end.append(quoted: zone.name.span)
            frame.end.append(":[")
            frame.append(zone)
            frame.end.append("]")
        }
        frame.end.append("}")
        if let schedule = view.schedule, !(readsEitherShape && schedule.isShapeGuessed) {
            frame.end.append(#","scheduler":"#)
            let array = readsEitherShape ? schedule.arrayRules : nil
            frame.end += array.map { ZoneSchedule.encoded($0, [], .array) } ?? schedule.encoded
        }
        appendEnd(of: view, withCursor: withCursor, to: &frame.end)
        return frame
    }

    /// `env`, `isShaped`: as in `InstanceWriter.write`.
    package static func append(
        _ row: RegistryView.Row, env: [UInt8]?, isShaped: Bool = false, to out: inout [UInt8]
    ) {
        out.append(addingCapacity: InstanceWriter.bound(row.instance, env: env)) { out in
            InstanceWriter.write(
                row.instance, renewed: row.renewed, env: env, isShaped: isShaped, to: &out)
        }
    }

    /// The frame with its rows, or the delta.
    package static func appendFragment(
        of view: AppView, shape: InstancesShape, withCursor: Bool = false, to out: inout [UInt8]
    ) {
        if let delta = view.delta { return DeltaWriter.append(delta, of: view, to: &out) { _ in } }
        let frame = frame(of: view, shape: shape, withCursor: withCursor)
        for (before, zone) in frame.zones {
            out += before
            for (index, row) in zone.rows.enumerated() {
                if index > 0 { out.append(",") }
                append(row, env: view.env, to: &out)
            }
        }
        out += frame.end
    }

    /// What stands before an app in a map of apps.
    package static func appendName(of view: AppView, isFirst: Bool = false, to out: inout [UInt8]) {
        if !isFirst { out.append(",") }
        out.append(quoted: view.app.appid, of: view.app.packed)
        out.append(":")
    }

    static func appendEnd(of view: AppView, withCursor: Bool, to out: inout [UInt8]) {
        if withCursor, let cursor = view.cursor { out.append(#","cursor":"\#(cursor.text)""#) }
        out.append(#","latest_timestamp":"#)
        out.append(number: view.latest)
        out.append("}")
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
        for index in order(of: views) {
            for zone in views[index].zones {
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
        let order = order(of: views)
        if let first = order.first {
            appendName(of: views[first], isFirst: true, to: &parts.bytes)
            parts.append(views[first])
        }
        parts.append(members: views, at: order.dropFirst())
        parts.bytes.append("}")
    }

    private static func order(of views: [AppView]) -> [Int] {
        var order = views.indices.map { (prefix: views[$0].namePrefix, index: $0) }
        order.sort {
            $0.prefix == $1.prefix
                ? views[$0.index].app.precedes(before: views[$1.index].app) : $0.prefix < $1.prefix
        }
        return order.map(\.index)
    }
}

/// A part of an answer about applications.
package enum ResponsePart {
    case bytes([UInt8])
    /// What `ViewWriter.appendFragment` writes, or for a balance `BalanceWriter`. It is the same in
    /// many answers, so the caller may keep it.
    case fragment(AppView)
    /// What `ViewWriter.appendName` writes, and then the fragment.
    case member(AppView)
}

private struct PartList {
    private var parts: [ResponsePart] = []
    /// The bytes after the last fragment.
    var bytes: [UInt8]

    init(_ head: String) { bytes = Array(head.utf8) }

    mutating func append(_ view: AppView) {
        parts += [.bytes(exchange(&bytes, with: [])), .fragment(view)]
    }

    /// Must follow a fragment.
    mutating func append(members views: [AppView], at positions: ArraySlice<Int>) {
        parts.reserveCapacity(parts.count + positions.count + 1)
        for position in positions { parts.append(.member(views[position])) }
    }

    consuming func end(with text: String) -> [ResponsePart] {
        parts.append(.bytes(bytes + text.utf8))
        return parts
    }
}
