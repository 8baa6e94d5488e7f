internal import DiscoveryCore
internal import DiscoveryWire

/// One line of an import, and how it differs from what the registry has.
struct ImportLine {
    let number: Int
    let instance: API.Instance
    /// Nil if the registry has the instance as the line wants it.
    private(set) var change: InstanceChange?
    /// Why the node would refuse to change the instance.
    private(set) var refusal: String?
    /// A bilibili node can only replace a whole instance.
    private(set) var route = Route.register

    var declared: Declarations { instance.content.map(Declarations.init) ?? Declarations() }

    /// A permanent instance waits for the disk, so several lanes of them share each sync.
    var lane: UInt? {
        guard declared.lifetime == .permanent else { return nil }
        return instance.key.names.hashValue.magnitude % UInt(ImportedInstances.writesAtOnce)
    }

    var isNew: Bool { change?.isAddition == true }
    var differs: Bool { change != nil && !isNew }
    var text: String { change?.text(for: instance.title) ?? "" }

    var tree: JSONTree {
        let fields = (change?.fields ?? []).map {
            ($0, JSONTree.record(["before": $1, "after": $2]))
        }
        return instance.key.tree.adding([
            "line": .count(number), "new": .boolean(isNew), "differences": JSONMap(fields).tree,
        ])
    }

    /// Asks for each app, because a token may be good for some apps only.
    static func compare(_ lines: inout [ImportLine], at registry: RegistryConnection)
        throws(CommandFailure)
    {
        for indices in Dictionary(
            grouping: lines.indices, by: { lines[$0].instance.key.app }
        ).values {
            let key = lines[indices[0]].instance.key
            let all = try HeldInstances.of(
                API.AppName(env: key.env, appid: key.appid), at: registry)
            let held = Dictionary(all.map { ($0.key, $0) }) { $1 }
            var before: [ImportKey: WantedInstance] = [:]
            var after = before
            for index in indices {
                let line = lines[index]
                let forms = try lines[index].forms(
                    beside: held[line.instance.key], at: registry)
                (before[line.key], after[line.key]) = (forms.before, forms.after)
            }
            for index in indices {
                let key = lines[index].key
                lines[index].change = InstanceChange(from: before[key], to: after[key])
            }
        }
    }

    private var key: ImportKey {
        ImportKey(app: instance.key.appid, zone: instance.key.zone, hostname: instance.key.hostname)
    }

    /// The instance as it is, and as the line would leave it. Only the node knows what it would
    /// make of a line that is not exactly what it has.
    private mutating func forms(beside old: API.Instance?, at registry: RegistryConnection)
        throws(CommandFailure) -> (before: WantedInstance?, after: WantedInstance)
    {
        let (before, after) = (old.map(WantedInstance.init), WantedInstance(instance))
        guard let before, before != after else { return (before, after) }
        guard
            let response = try registry.askIfServed(.edit, instance.fields + [("dry_run", "true")])
        else {
            var after = WantedInstance(instance.unmarked)
            for kind in OperatorActions.Kind.allCases {
                let kept = String(decoding: kind.entry(nil).key, as: UTF8.self)
                after.metadata[kept] = before.metadata[kept]
            }
            return (before, after)
        }
        route = .edit
        if response.code == .notFound { return (nil, after) }
        if response.code == .invalid {
            refusal = response.message
            return (before, after)
        }
        let edit = try response.data(API.Edit.self)
        return (WantedInstance(edit.before), WantedInstance(edit.after))
    }
}

extension WantedInstance {
    fileprivate init(_ instance: API.Instance) {
        self.init(
            status: instance.isUp ? .up : .waiting, addresses: instance.addrs,
            metadata: Dictionary(instance.metadata.entries.map { ($0.name, $0.value) }) { $1 },
            version: instance.version, region: instance.region)
    }
}
