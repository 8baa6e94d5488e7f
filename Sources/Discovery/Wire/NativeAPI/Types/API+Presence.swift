package import DiscoveryCore

extension API {
    /// The present state of an instance.
    package struct Presence: JSONRecord {
        package var zone = ""
        package var status = 0
        package var liveness = ""
        package var state = ""
        package var hasShare = true
        package var isDrained = false
        package var isOverdue = false
        package var ageMilliseconds: Int64 = 0
        package var warning: CheckReport?
        package var critical: CheckReport?
        package var isPermanent = false
        package var isUnlisted = false
        package var isSuperseded = false
        package var maintenance: String?
        package var override: String?
        /// The hostname of the machine's record that keeps the instance out.
        package var machine: String?
        package var split: String?
        package var evacuation: String?
        package var checker: String?
        /// The status by which the provider keeps itself out: `waiting`, or one of Eureka's.
        package var ownStatus: String?
        package var checks: [Check] = []

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("zone", &zone)
            member("status", &status)
            member("liveness", &liveness)
            member("state", &state)
            member("has_share", &hasShare)
            member("drained", &isDrained)
            member("overdue", &isOverdue)
            member("silent_milliseconds", &ageMilliseconds)
            member("warning", &warning, .sparse)
            member("critical", &critical, .sparse)
            member("permanent", &isPermanent, .sparse)
            member("hidden", &isUnlisted, .sparse)
            member("superseded", &isSuperseded, .sparse)
            member("maintenance", &maintenance, .sparse)
            member("override", &override, .sparse)
            member("machine", &machine, .sparse)
            member("split", &split, .sparse)
            member("evacuation", &evacuation, .sparse)
            member("checked_by", &checker, .sparse)
            member("own_status", &ownStatus, .sparse)
            member("checks", &checks)
        }
    }

    package struct CheckReport: JSONRecord {
        package var reason = ""
        package var node = ""
        package var since = WallTime.epoch

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("reason", &reason)
            member("node", &node)
            member("since", &since)
        }
    }
}

extension API.Presence {
    /// Without what only the node's queue knows: the heartbeats, the share and the checking node.
    package init(_ instance: Instance) {
        zone = API.Key(instance.key).zone
        status = Int(instance.status.rawValue)
        liveness = instance.liveness.name
        state = instance.state.name
        isDrained = instance.isDrained
        if let health = instance.conditions.health {
            var report = API.CheckReport()
            report.reason = String(text: health.reason.text)
            report.node = String(text: health.observer)
            report.since = WallTime(health.since.rawValue)
            if health.state == .critical { critical = report } else { warning = report }
        }
        (isUnlisted, isSuperseded) = (instance.isUnlisted, instance.isSuperseded)
        maintenance = instance.actions.maintenance.map { String(text: $0) }
        override = instance.actions.override.map { String(text: $0) }
        machine = instance.conditions.machine?.obstacle.map { API.Key($0.key).hostname }
        if let rule = instance.exclusion.flatMap(OperatorRule.Subject.init) {
            if rule.kind == .split { split = rule.name } else { evacuation = rule.name }
        }
        if instance.clientStatus == .waiting {
            let eureka = instance.content.value(for: OperatorActions.clientStatusKey)
            ownStatus = eureka.map { String(text: $0) } ?? InstanceState.waiting.name
        }
        checks = API.Check.all(of: instance)
    }

    init(_ row: EventReport.Row) {
        self.init(row.instance)
        hasShare = row.hasShare
        isOverdue = row.isOverdue
        ageMilliseconds = row.age / TimeSpan.millisecond
        isPermanent = row.isPermanent
        checker = row.checker
    }
}
