/// Judges what operators ask of traffic. A rejection changes nothing.
extension Registry {
    /// `nodeZones`: the zones that have nodes. The zone of a machine must be settled.
    func rejection(of request: TrafficRequest, nodeZones: [String]) -> Outcome? {
        let (subject, rules) = (request.subject, traffic.rules)
        if let app = subject.app, EvacuationIndex.isInternal(app.packed.span) {
            let what = subject.kind.isShaping ? "split or warm-up" : "schedule"
            return .refused(.invalid, "this app belongs to the registry, and has no \(what)")
        }
        guard rules.hasRoom(for: subject, by: request.rule.author) else {
            return .refused(
                .overloaded,
                "there may be \(RuleTable.countMax) such traffic rules, "
                    + "\(RuleTable.perAppMax) for one app, and from one author as many as "
                    + "stay free. A traffic rule counts until a week after its end")
        }
        if request.rule.isEnd { return nil }
        if case .shares(let app, _) = subject, rules[subject.key]?.isOn != true,
            rules.entries(of: app).count(where: { $0.isOn && $0.subject.kind == .shares })
                >= OperatorRule.zonesMax
        {
            return .refused(.invalid, "an app may have rules for \(OperatorRule.zonesMax) zones")
        }
        let evacuations = [.zone, .machine].reduce(0) { $0 + rules.countsInForce[$1, default: 0] }
        if subject.evacuatedZone != nil, evacuations >= EvacuationIndex.countMax,
            rules[subject.key]?.isOn != true
        {
            return .refused(
                .overloaded, "at most \(EvacuationIndex.countMax) evacuations may be in force")
        }
        return request.isForced ? nil : unknownName(in: request, nodeZones)
    }

    private func unknownName(in request: TrafficRequest, _ nodeZones: [String]) -> Outcome? {
        var named = request.rule.shares.map(\.zone)
        switch request.subject {
        case .shares(_, let zone), .zone(let zone): named.append(zone)
        default: break
        }
        if let env = request.subject.env, !census.counts.keys.contains(where: { $0.env == env }) {
            return .needingForce("no instance is in env \(Self.text(env))")
        }
        let app = request.subject.app.map { findApp($0.packed.span).map { apps[Int($0)] } }
        if let app, app?.instanceCount ?? 0 == 0 {
            return .needingForce("the app has no instance in this env")
        }
        let known = Set(census.counts.keys.map(\.zone) + nodeZones.map { Array($0.utf8) })
            .union(app??.zones.map(\.name) ?? [])
        guard let zone = named.first(where: { !known.contains($0) }) else { return nil }
        let some = known.map(Self.text).sorted().prefix(8).joined(separator: ", ")
        return .needingForce(
            "no instance and no node is in zone \(Self.text(zone)) (there are \(some))")
    }

    /// The split that an update makes of the one in force. `key`: nil unless the operator gave one.
    func split(of app: AppKey, updatedWith changes: Split, by key: Split.Key?)
        throws(TrafficRejection) -> Split
    {
        guard let present = traffic.rules.split(of: app)?.rule.split else { return changes }
        if let key, key != present.key {
            throw TrafficRejection(
                invalid: "the app is split by \(present.key.name), not by \(key.name): replace the "
                    + "split with split set")
        }
        let members = groups(of: app).lazy.flatMap(\.members)
        let values = members.map { present.value(of: $0.instance.content) }
        do {
            return try present.updated(with: changes, values: Set(values))
        } catch {
            throw TrafficRejection(invalid: error.cause)
        }
    }

    /// Whether the end of the subject would end anything.
    func hasRule(about subject: OperatorRule.Subject) -> Bool {
        guard case .schedule(let app) = subject else {
            return traffic.rules[subject.key]?.isOn == true
        }
        return traffic.rules.entries(of: app).contains(where: \.isOn)
    }

    /// The zone that a request about a machine means. `found`: where the machine has instances, or
    /// is evacuated.
    static func zone(of host: [UInt8], given: [UInt8], found: Set<[UInt8]>, isForced: Bool)
        throws(TrafficRejection) -> [UInt8]
    {
        if !given.isEmpty, isForced || found.contains(given) { return given }
        if given.isEmpty, found.count == 1, let only = found.first { return only }
        if given.isEmpty, found.count > 1 {
            let zones = found.map(text).sorted().prefix(8).joined(separator: ", ")
            let message = "machine \(text(host)) is in several zones, so give one of them: \(zones)"
            throw TrafficRejection(invalid: message)
        }
        let place = given.isEmpty ? "" : " in zone \(text(given))"
        let cause = "no instance\(place) has \(text(host)) as its address, hostname or machine"
        let besides = given.isEmpty ? "its zone and " : ""
        throw TrafficRejection(outcome: .needingForce(cause, besides: besides))
    }

    private static func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
}

struct TrafficRejection: Error {
    let outcome: Outcome
}

extension TrafficRejection {
    init(invalid cause: String) { outcome = .refused(.invalid, cause) }
}

extension Outcome {
    static func needingForce(_ cause: String, besides: String = "") -> Outcome {
        .refused(.invalid, "\(cause): to set the traffic rule anyway, give \(besides)force=true")
    }
}
