internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryWire

/// The state of a check, as lists show it.
struct ListedCheck {
    static let machineMaintenanceID = MachineRecords.maintenanceID
    static let serviceMaintenancePrefix = "_service_maintenance:"

    var id: String
    var name = ""
    var state = Health.State.passing
    var notes = ""
    var output = ""
    var type = ""
    var interval = ""
    var timeout = ""
    var createIndex: Int64 = 1
    var modifyIndex: Int64 = 1
    /// See `FixedCheck`.
    var isOfMachine = false

    var isMaintenance: Bool {
        id == Self.machineMaintenanceID || id.hasPrefix(Self.serviceMaintenancePrefix)
    }

    /// A check of a machine, under an ID that clients apply to no whole node.
    var forOneService: ListedCheck {
        var check = self
        check.id = "machine:" + id
        return check
    }

    /// Whether clients take a check with this ID for the state of others on its node.
    static func isReserved(_ id: String) -> Bool {
        id == agent.id || ListedCheck(id: id).isMaintenance
    }

    /// Stands for the agent of a machine. There is none that could fail.
    static let agent = ListedCheck(
        id: "serfHealth", name: "Serf Health Status", output: "Agent alive and reachable")

    /// `service`: nil for a check of the machine.
    func value(on node: String, of service: ConsulEntry.Service?) -> ConsulValue {
        .record([
            "Node": .text(node), "CheckID": .text(id), "Name": .text(name),
            "Status": .text(state.name), "Notes": .text(notes), "Output": .text(output),
            "ServiceID": .text(service?.id ?? ""), "ServiceName": .text(service?.name ?? ""),
            "ServiceTags": .texts(service?.tags ?? []),
            "Type": .text(isMaintenance ? "maintenance" : type), "Interval": .text(interval),
            "Timeout": .text(timeout), "Definition": .record([:]),
            "CreateIndex": .integer(createIndex), "ModifyIndex": .integer(modifyIndex),
        ])
    }

    /// Writes `value` without making it, which takes several times as long.
    func append(on node: String, of service: ConsulEntry.Service?, to out: inout [UInt8]) {
        func add(_ prefix: String, _ text: String) {
            out.append(prefix)
            out.append(quoted: text.utf8.span)
        }
        out.reserveCapacity(out.count + 512)
        add(#"{"CheckID":"#, id)
        out.append(#","CreateIndex":"#)
        out.append(String(createIndex))
        add(#","Definition":{},"Interval":"#, interval)
        out.append(#","ModifyIndex":"#)
        out.append(String(modifyIndex))
        add(#","Name":"#, name)
        add(#","Node":"#, node)
        add(#","Notes":"#, notes)
        add(#","Output":"#, output)
        add(#","ServiceID":"#, service?.id ?? "")
        add(#","ServiceName":"#, service?.name ?? "")
        out.append(#","ServiceTags":"#)
        ConsulValue.texts(service?.tags ?? []).append(to: &out)
        add(#","Status":"#, state.name)
        add(#","Timeout":"#, timeout)
        add(#","Type":"#, isMaintenance ? "maintenance" : type)
        out.append("}")
    }

    /// The checks of a machine record; none for a description.
    static func all(ofRecord record: Instance) -> [ListedCheck] {
        all(of: record, ConsulCheckRules(of: record), service: nil)
    }

    /// One check stands for all those of an instance that another protocol has registered, and for
    /// crash detection.
    static func all(of instance: Instance, _ own: ConsulCheckRules, service: ConsulEntry.Service?)
        -> [ListedCheck]
    {
        let (health, id) = (instance.conditions.health, service?.id ?? "")
        let needsOne = service != nil && (health != nil || !instance.isFromConsul)
        let declared = own.all.isEmpty && needsOne ? [ConsulCheck(id: "service:\(id)")] : own.all
        var checks = declared.map { ListedCheck($0, health?.narrowed(to: $0.position)) }
        checks += own.fixed.map {
            ListedCheck(
                id: $0.id, name: $0.name, state: ConsulCheck.state(named: $0.status) ?? .critical,
                notes: $0.notes, output: $0.output, isOfMachine: $0.isOfMachine == true)
        }
        if let reason = instance.actions.maintenance {
            checks.append(
                ListedCheck(
                    id: serviceMaintenancePrefix + id, name: "Service Maintenance Mode",
                    state: .critical, notes: String(decoding: reason, as: UTF8.self)))
        }
        let index = ConsulIndex(at: instance.upSince.nanoseconds).value
        // No agent's check shows that such an instance has a new address; see `MachineTable.Row`.
        let isForeign = service != nil && !instance.isFromConsul
        let moved = isForeign ? Int64(instance.placeDigest % 1_000_000_000) : 0
        for position in checks.indices {
            (checks[position].createIndex, checks[position].modifyIndex) = (index, index + moved)
            guard checks[position].name.isEmpty, let service else { continue }
            checks[position].name = "Service '\(service.name)' check"
        }
        return checks
    }
}

extension ListedCheck {
    /// `found`: what the node holds against the check.
    fileprivate init(_ check: ConsulCheck, _ found: Health?) {
        self.init(id: check.id, name: check.name ?? "", notes: check.notes ?? "")
        (type, interval, timeout) = check.definition
        // `?passing` leaves warnings out, but the node warns so as to take nobody out. To Consul
        // only status 429 is a warning.
        let countsAsPassing = found?.state == .warning && found?.reason.isOverload != true
        state = countsAsPassing ? .passing : found?.state ?? .passing
        output = String(decoding: found?.markText ?? [], as: UTF8.self)
        guard let report = check.report else { return }
        let reported = ConsulCheck.state(named: report.status) ?? .critical
        if reported == .critical || state != .critical {
            (state, output) = (reported, report.output)
        }
    }
}
