internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The checks of a service, and their place in its metadata.
///
/// The node runs the checks as declared ones. What the client itself reports as critical gives the
/// instance status 2, which every node and protocol understands.
struct ConsulCheckRules {
    var all: [ConsulCheck] = []
    var fixed: [FixedCheck] = []

    private static let checksKey = API.Check.consulKey
    static let fixedKey = MachineRecords.fixedChecksKey
    static let reportsKey = OperatorActions.reportsKey
    /// Consul removes nothing sooner.
    private static let removalMillisecondsMin = 60_000
    /// In Consul a dead host's services end with its agent. Here nothing else would remove them.
    private static let removalMillisecondsUsual = 7 * 86_400_000
    private static let removalMillisecondsMax = 30 * 86_400_000

    init(fixed: FixedCheck...) { self.fixed = fixed }

    init(of instance: Instance) {
        let content = instance.shown
        fixed = content.decoded([FixedCheck].self, for: Self.fixedKey) ?? []
        let reports = content.decoded([String: ConsulCheck.Report].self, for: Self.reportsKey)
        let stored = content.decoded([ConsulCheck].self, for: Self.checksKey) ?? []
        for (index, var check) in stored.prefix(Declarations.checksMax).enumerated() {
            guard let declaration = content.text(for: Declarations.checkKey(at: index)) else {
                continue
            }
            (check.declaration, check.report) = (declaration, reports?[check.id])
            (check.headers, check.position) = (nil, instance.declared.index(ofCheckAt: index))
            all.append(check)
        }
    }

    var status: InstanceStatus {
        let statuses = all.compactMap(\.report?.status) + fixed.map(\.status)
        return statuses.contains(Health.State.critical.name) ? .waiting : .up
    }

    /// What the checks of a registration will probably not do as their author expects.
    static func warning(about checks: [ConsulCheck]) -> String? {
        if let spring = SpringHealthPage.warning(about: checks.map(\.declaration)) { return spring }
        guard checks.contains(where: { $0.removeAfter != nil }),
            let other = checks.first(where: { $0.removeAfter == nil })
        else { return nil }
        return "the check \(Message.quote(other.id)) has no DeregisterCriticalServiceAfter, so a "
            + "dead service stays listed as critical for a week; give each check that setting"
    }

    /// A TTL check that is there already keeps its state.
    mutating func add(_ check: ConsulCheck) {
        fixed.removeAll { $0.id == check.id }
        guard let index = all.firstIndex(where: { $0.id == check.id }) else {
            return all.append(check)
        }
        let old = exchange(&all[index], with: check)
        if old.isTTL, check.isTTL { all[index].report = old.report }
    }

    /// Throws if the nodes run a check with that ID: a fixed status would hide its failures.
    mutating func add(_ check: FixedCheck) throws(Rejection) {
        if all.contains(where: { $0.id == check.id }) {
            throw .unsupported(
                "the check \(Message.quote(check.id)) is an agent's, and has no fixed status")
        }
        fixed = (fixed.filter { $0.id != check.id } + [check]).sorted { $0.id < $1.id }
        try checkCount()
    }

    /// Returns whether there was such a check.
    @discardableResult
    mutating func remove(_ id: String) -> Bool {
        let count = all.count + fixed.count
        all.removeAll { $0.id == id }
        fixed.removeAll { $0.id == id }
        return all.count + fixed.count < count
    }

    /// Registers a service again with these checks.
    func amendment(of instance: Instance, _ context: ProtocolContext) throws(Rejection)
        -> Registration
    {
        guard let record = ConsulRecord.of(instance) else {
            throw Rejection("the instance was not registered through Consul's API")
        }
        let parts = instance.content.unpacked
        var registration = try registration(
            of: instance.key, as: .service(record.id), (parts.version, parts.addrs, parts.metadata),
            context)
        registration.basis = instance.version
        return registration
    }

    /// Empty if all TTL checks pass without an output, so that a heartbeat need not read it.
    var reportsEntry: InstanceContent.Entry {
        let reports = Dictionary(all.compactMap { check in check.report.map { (check.id, $0) } }) {
            $1
        }
        return reports.isEmpty ? .init(Self.reportsKey, "") : .init(Self.reportsKey, json: reports)
    }

    /// The registration of a service with these checks. They replace those in the metadata of
    /// `parts`.
    func registration(
        of key: InstanceKey, as id: ConsulID, _ parts: ConsulParts, _ context: ProtocolContext
    ) throws(Rejection) -> Registration {
        try checkCount()
        if !key.isOfMachine,
            let reserved = (all.filter { $0.position == nil }.map(\.id) + fixed.map(\.id)).first(
                where: ListedCheck.isReserved)
        {
            throw .unsupported("no check of a service may have the ID \(Message.quote(reserved))")
        }
        let own = entries(id, isRemovable: !key.isOfMachine)
        let others = parts.metadata.filter { entry in
            !entry.key.starts(with: Declarations.checkKey.utf8)
                && !own.contains { $0.key == entry.key }
        }
        let content = try context.content(
            region: Array(context.node.region.utf8), version: parts.version, addrs: parts.addrs,
            metadata: others + own.filter { !$0.value.isEmpty })
        var registration = Registration(key: key, content: content, status: status)
        registration.checkHeaders = try headers()
        registration.keptChecks = all.enumerated().compactMap { new, check in
            check.position.map { (old: $0, new: new) }
        }
        registration.keepsExpiredTTL = true
        return registration
    }

    private func checkCount() throws(Rejection) {
        if max(all.count, fixed.count) <= Declarations.checksMax { return }
        throw .unsupported("a service may have at most \(Declarations.checksMax) checks")
    }

    /// `isRemovable`: false for a check of a machine, whose services would get traffic again.
    private func entries(_ id: ConsulID, isRemovable: Bool) -> [InstanceContent.Entry] {
        let ids = [id] + all.map { $0.isTTL ? .ttl($0.id) : .check($0.id) }
        // The node has one time for all checks, and must not remove sooner than any allows.
        let asked = all.map { $0.removeAfter ?? Self.removalMillisecondsUsual }.max() ?? 0
        let removal = min(max(asked, Self.removalMillisecondsMin), Self.removalMillisecondsMax)
        return all.enumerated().map { .init(Declarations.checkKey(at: $0), $1.declaration) } + [
            .init(ExternalIDs.idsKey, ids.map(\.text).joined(separator: "\n")),
            .init(Declarations.leaseKey, Declarations.permanent),
            .init(
                Declarations.removeAfterKey,
                all.isEmpty || !isRemovable ? "" : DurationText.text(milliseconds: removal)),
            all.isEmpty ? .init(Self.checksKey, "") : .init(Self.checksKey, json: all),
            fixed.isEmpty ? .init(Self.fixedKey, "") : .init(Self.fixedKey, json: fixed),
            reportsEntry,
        ]
    }

    private func headers() throws(Rejection) -> [CheckHeader] {
        var headers: [CheckHeader] = []
        for (index, check) in all.enumerated() {
            for sent in check.headers?.entries ?? [] {
                guard let header = CheckHeader(check: index, name: sent.name, value: sent.value)
                else {
                    throw Rejection(
                        "Invalid check: the header \(Message.quote(sent.name)) cannot be sent")
                }
                headers.append(header)
            }
        }
        return headers
    }
}

/// A check that nobody runs. It has the status that `catalog/register` has given it.
struct FixedCheck: JSONRecord {
    var id = ""
    var name = ""
    var status = Health.State.critical.name
    var notes = ""
    var output = ""
    /// Only a mirrored copy holds the checks of its machine itself.
    var isOfMachine: Bool?

    mutating func map(_ member: inout JSONMembers) {
        member("id", &id)
        member("isOfMachine", &isOfMachine, .sparse)
        member("name", &name)
        member("notes", &notes)
        member("output", &output)
        member("status", &status)
    }
}

extension FixedCheck {
    init(_ object: ConsulObject) throws(Rejection) {
        let name = try object.name("Name")
        guard let id = try object.name("CheckID") ?? name else {
            throw Rejection("\(object.path) needs a CheckID or a Name")
        }
        self.init(id: id, name: name ?? id)
        status = try object.status("Status")?.name ?? status
        notes = ConsulCheck.shortened(try object.text("Notes") ?? "")
        output = ConsulCheck.shortened(try object.text("Output") ?? "")
    }
}

typealias ConsulParts = (version: [UInt8], addrs: [[UInt8]], metadata: [InstanceContent.Entry])

/// Consul's IDs as `ExternalIDs`. Services and checks have IDs of their own.
enum ConsulID {
    case service(String)
    case ttl(String)
    case check(String)

    var text: String {
        switch self {
        case .service(let id): "service/" + id
        case .ttl(let id): "ttl/" + id
        case .check(let id): "check/" + id
        }
    }
}
