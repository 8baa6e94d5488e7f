package import DiscoveryCore

/// Finds instances in all apps of an env. The response has the form of `fetchs` with
/// `format=liveness`, without timestamps.
package struct InstanceSearch: Hashable, Sendable {
    /// Empty: all.
    package var appids: Set<[UInt8]> = []
    package var zone: [UInt8]?
    package var version: [UInt8]?
    package var states = Set(InstanceState.allCases)
    /// Whether the response also counts all instances of each app.
    package var hasCounts = false
    /// In lower case, and without brackets.
    private var host: [UInt8]?
    private var port: UInt16?

    package init() {}

    /// `address`: a host, a host with a port, or a URL.
    package mutating func require(address: String) {
        let text = Array(address.lowercased().utf8)
        let layout = URLParts.Layout(text.span)
        let isBareIPv6 =
            text.count { $0 == UInt8(ascii: ":") } > 1 && !address.contains(where: "[/".contains)
        host = isBareIPv6 ? text : Array(text[layout.host])
        port = isBareIPv6 ? nil : URLParts(text)?.port
    }

    package mutating func require(states names: [String]) throws(Rejection) {
        if names.isEmpty { return }
        states = []
        for name in names {
            guard let state = InstanceState.allCases.first(where: { $0.name == name.lowercased() })
            else {
                let all = InstanceState.allCases.map(\.name).joined(separator: ", ")
                throw Rejection(
                    Message.wrong("state", Message.quote(name), mustBe: "one of \(all)"))
            }
            states.insert(state)
        }
    }

    private func admits(_ instance: Instance) -> Bool {
        let key = instance.key
        guard states.contains(instance.state),
            zone?.elementsEqual(key.packed[key.zone.range]) ?? true,
            version?.elementsEqual(instance.content.effectiveVersion) ?? true
        else { return false }
        guard let host else { return true }
        return instance.content.hasAddress { url in
            let own = url.extracting(URLParts.Layout(url).host)
            guard own.count == host.count else { return false }
            for index in own.indices where own[index].lowercased != host[index] { return false }
            return port == nil || URLParts(url.copied)?.port == port
        }
    }

    /// `spill` is called after each app; see `ViewWriter`.
    package func append<Failure: Error>(
        _ view: CatalogView, to out: inout [UInt8], _ spill: ViewWriter.Spill<Failure>
    ) throws(Failure) {
        var (notServing, isFirst) = ([UInt8](), true)
        out.append(ResponseWriter.dataHead + "{")
        // In a catalog of all envs, several apps may have one name.
        let apps = Dictionary(grouping: view.apps) { Array($0.key.packed[$0.key.appid.range]) }
        for appid in apps.keys.sorted(by: { $0.lexicographicallyPrecedes($1) })
        where appids.isEmpty || appids.contains(appid) {
            let found = apps[appid, default: []].flatMap { $0.instances.filter(admits) }
            if found.isEmpty { continue }
            if !exchange(&isFirst, with: false) { out.append(",") }
            out.append(quoted: appid.span)
            let zones = Dictionary(grouping: found.map(API.Instance.init), by: \.key.zone)
            let instances = JSONTree.record(zones.mapValues(\.tree.sorted))
            out.append(":" + JSONTree.record(["instances": instances]).json)
            for instance in found where instance.state != .serving {
                if !notServing.isEmpty { notServing.append(",") }
                ViewWriter.appendLiveness(of: instance, to: &notServing)
            }
            if out.count >= RegistryWriter.pieceBytes { try spill(&out) }
        }
        out.append(#"},"not_serving":["#)
        out += notServing
        out.append("]")
        if hasCounts { out.append(#","counts":"# + view.apps.map(API.AppCount.init).tree.json) }
        out.append("}")
    }
}

extension API.AppCount {
    fileprivate init(_ app: CatalogView.App) {
        self.init()
        let (key, listed) = (app.key, app.instances)
        appid = String(decoding: key.packed[key.appid.range], as: UTF8.self)
        env = String(decoding: key.packed[key.env.range], as: UTF8.self)
        up = listed.count { $0.status == .up }
        waiting = listed.count - up + app.unlisted.count
        zones = Set(app.zoneNames.map { String(decoding: $0, as: UTF8.self) }).sorted()
    }
}
