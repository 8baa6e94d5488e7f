internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Writes the responses to Eureka's reads.
struct EurekaList: ResponseEncoder, ListForm {
    enum Kind: Hashable {
        case all, delta, app
        case vip(String, isSecure: Bool)
        case instance(id: [UInt8])
    }

    let kind: Kind
    let format: EurekaFormat
    /// Whether a delta replaces each app that has changed; see `EurekaApp.refill`.
    var refillsApps = false
    /// Only for one instance of one app.
    var caller: IPAddress?

    var byteCount: Int { if case .vip(let vip, _) = kind { vip.utf8.count } else { 0 } }

    private struct IDs: InstanceNaming {
        var byteCount: Int { 0 }

        func names(of instance: Instance) -> [String]? {
            let ids = instance.isFromEureka ? [instance.id] : [instance.id, instance.key.zonedID]
            return ids.map { String(decoding: $0, as: UTF8.self) }
        }
    }

    /// Finds an instance by each of its VIPs, and by the name of its app.
    private struct VIPs: InstanceNaming {
        var byteCount: Int { 0 }

        static func name(ofApp app: String) -> String { "app \(app)" }
        static func name(ofVIP vip: some StringProtocol, isSecure: Bool) -> String {
            "\(isSecure ? "svip" : "vip") \(vip)"
        }

        func names(of instance: Instance) -> [String]? {
            guard let app = EurekaApp.name(of: instance.key.app) else { return nil }
            let record =
                instance.shown.decoded(EurekaRecord.self, for: EurekaRecord.key)
                ?? EurekaRecord(InstanceFacts(instance), checks: [], for: .json)
            let vips = [false, true].flatMap { isSecure in
                let all = record.texts[isSecure ? "secureVipAddress" : "vipAddress"] ?? ""
                return all.split(separator: ",").map { Self.name(ofVIP: $0, isSecure: isSecure) }
            }
            return vips + [Self.name(ofApp: app)]
        }
    }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        switch (outcome, kind) {
        case (.apps(let views, _), _):
            return try write(views.flatMap(\.zones).flatMap(\.rows).map(\.instance), to: &body)
        case (.catalog(let view), .instance(let id)):
            return try body.respond(from: InstanceIndex<IDs>.self, IDs(), of: view) {
                index, body throws(MemoryShortage) in
                try write(index.instances(named: String(decoding: id, as: UTF8.self)), to: &body)
            }
        case (.catalog(let view), .vip(let vip, let isSecure)):
            return try body.respond(from: InstanceIndex<VIPs>.self, VIPs(), of: view) {
                index, body throws(MemoryShortage) in
                try write(vip: VIPs.name(ofVIP: vip, isSecure: isSecure), index, view, to: &body)
            }
        case (.catalog(let view), _):
            return try body.respond(from: EurekaCatalog.self, self, of: view) {
                catalog, body throws(MemoryShortage) in
                try write(appsOf: view, hash: catalog.hash, to: &body) {
                    body throws(MemoryShortage) in try catalog.entries.append(to: &body)
                }
            }
        default: return StatusEncoder().encode(outcome, into: &body)
        }
    }

    private func write(
        appsOf view: CatalogView, hash: String, to body: inout ResponseBody,
        content: (inout ResponseBody) throws(MemoryShortage) -> Void
    ) throws(MemoryShortage) -> ResponseHead {
        let frame = format.frame(
            "applications", ["versions__delta": "\(view.latest)", "apps__hashcode": hash],
            list: "application")
        let head = try write("applications", frame, to: &body, content: content)
        return ResponseHead(
            head, lists: [.init(version: view.latest, hash.isEmpty ? .empty : .filled)])
    }

    /// The whole app decides which of its instances stands for an ID, and whether weights show.
    private func write(
        vip: String, _ index: InstanceIndex<VIPs>, _ view: CatalogView, to body: inout ResponseBody
    ) throws(MemoryShortage) -> ResponseHead {
        let serving = index.instances(named: vip)
        let names = Set(serving.map(\.key.app)).compactMap(EurekaApp.name)
        let all = Set(names).flatMap { index.instances(named: VIPs.name(ofApp: $0)) }
        let isAllowed = body.allows(work: all.reduce(0) { $0 + $1.byteCount })
        let ids = Set(serving.map(ObjectIdentifier.init))
        var (apps, counts) = ([EurekaApp](), [EurekaStatus: Int]())
        for var app in EurekaApp.all(of: isAllowed ? all : []) {
            app.instances.removeAll { !ids.contains(ObjectIdentifier($0)) }
            for instance in app.instances { counts[EurekaStatus(of: instance), default: 0] += 1 }
            if !app.instances.isEmpty { apps.append(app) }
        }
        return try write(appsOf: view, hash: EurekaStatus.hash(of: counts), to: &body) {
            body throws(MemoryShortage) in
            for (index, app) in apps.enumerated() {
                let frame = EurekaApp.frame(of: app.name, in: format)
                body.bytes += (index > 0 ? format.separator : []) + frame.start
                try append(instancesOf: app, to: &body)
                body.bytes += frame.end
            }
        }
    }

    private func append(instancesOf app: EurekaApp, to body: inout ResponseBody)
        throws(MemoryShortage)
    {
        guard let first = app.instances.first else { return }
        let rows = app.instances.map {
            ListRow($0, variant: (app.showsAllWeights ? 1 : 0) + (app.isZoned($0) ? 2 : 0))
        }
        var items = try body.items(
            of: rows, in: first.key.app, as: self, separator: format.separator
        ) { index in
            let instance = rows[index].instance
            let rank: EurekaApp.Rank = instance.status == .up ? .up : .waiting
            let item = EurekaApp.Item.present(instance, .added, isZoned: app.isZoned(instance))
            return (rank, app.bytes(of: item, in: format))
        }
        try items.append(to: &body)
    }

    /// Writes one app, or one instance.
    private func write(_ instances: [Instance], to body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        let apps = EurekaApp.all(of: instances)
        if case .instance(let id) = kind {
            let (all, alias) = (apps.lazy.flatMap(\.instances), ExternalIDs.alias(hostname: id))
            let aliased = all.filter { $0.content.value(for: ExternalIDs.aliasKey) == alias[...] }
            let named = all.filter { $0.id == id[...] }
            let zoned = all.first { !$0.isFromEureka && $0.key.zonedID == id[...] }
            guard
                let instance = named.first(where: \.isFromEureka) ?? named.first ?? aliased.first
                    ?? zoned,
                // fargo registers only if its ID is unknown. Its crash, or its mirrored copy,
                // would last until a heartbeat.
                !((instance.hasCrashed || instance.key.isOfCopy) && instance.runs(at: caller))
            else { return StatusEncoder().encode(.notFound(), into: &body) }
            let shownID = instance === zoned ? id[...] : instance.id
            let item = EurekaInstance(instance, as: shownID, for: format, marksWeight: true).item(
                in: format)
            return try write("instance", (item, []), to: &body) { _ in }
        }
        guard let app = apps.first else { return StatusEncoder().encode(.notFound(), into: &body) }
        return try write("application", EurekaApp.frame(of: app.name, in: format), to: &body) {
            body throws(MemoryShortage) in try append(instancesOf: app, to: &body)
        }
    }

    /// In JSON a document is an object with its root as the only member.
    private func write(
        _ root: String, _ frame: (start: [UInt8], end: [UInt8]), to body: inout ResponseBody,
        content: (inout ResponseBody) throws(MemoryShortage) -> Void
    ) throws(MemoryShortage) -> ResponseHead {
        if format.isJSON { body.bytes += #"{"\#(root)":"#.utf8 }
        body.bytes += frame.start
        try content(&body)
        body.bytes += frame.end
        if format.isJSON { body.bytes += "}".utf8 }
        return ResponseHead(
            status: 200, contentType: format.contentType, headers: [ForeignRecord.nodeHeader])
    }
}

extension Instance {
    fileprivate var hasCrashed: Bool {
        availability.causes.contains { if case .crash = $0 { true } else { false } }
    }
}
