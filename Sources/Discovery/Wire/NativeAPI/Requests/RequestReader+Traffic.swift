import DiscoveryCore

/// Reads `schedule`, `evacuate` and `orders`. Unlike the routes of bilibili nodes, the first two
/// refuse what they do not know: a misspelt `dry_run` would move traffic.
extension RequestReader {
    mutating func scheduleRequest() throws(Rejection) -> TrafficRequest {
        var operatorRule = try operatorRule(needsEnd: false)
        let env = array(try fields.required(.env, limits))
        let caller = array(try fields.optional(.callers, limits))
        let hasSpillOver = !fields.first(.spillOver).isEmpty
        if hasSpillOver, !caller.isEmpty || !fields.first(.shares).isEmpty {
            throw Rejection("a spill-over and shares are two traffic rules: give one at a time")
        }
        if hasSpillOver, !operatorRule.isEnd { operatorRule.percent = try percent() }
        if try strictFlag(.allApps) {
            guard fields.first(.appid).isEmpty, caller.isEmpty, hasSpillOver || operatorRule.isEnd
            else {
                throw Rejection("all_apps goes with spill_over, and without appid and callers")
            }
            return try request(.envSpillOver(env), operatorRule)
        }
        let app = try app(in: env)
        if hasSpillOver { return try request(.spillOver(app), operatorRule) }
        if operatorRule.isEnd {
            return try request(
                caller.isEmpty ? .schedule(app) : .shares(app, from: caller), operatorRule)
        }
        if caller.isEmpty { throw Rejection("callers and shares, or spill_over, are required") }
        operatorRule.shares = try shares()
        return try request(.shares(app, from: caller), operatorRule)
    }

    func evacuateRequest() throws(Rejection) -> TrafficRequest {
        let operatorRule = try operatorRule(needsEnd: true)
        let zone = array(try fields.optional(.zone, limits))
        let machine = array(try fields.optional(.machine, limits))
        if machine.isEmpty, has(.machine) { throw Rejection("machine is empty") }
        if zone.isEmpty, machine.isEmpty { throw Rejection("zone or machine is required") }
        guard fields.first(.env).isEmpty, fields.first(.appid).isEmpty else {
            throw Rejection("an evacuation concerns all apps of all envs: leave out env and appid")
        }
        if !operatorRule.isEnd, operatorRule.reason.isEmpty {
            throw Rejection("reason is required: say why you evacuate")
        }
        return try request(
            machine.isEmpty ? .zone(zone) : .machine(machine, zone: zone), operatorRule)
    }

    /// Nil: all rules are wanted.
    func appOfRules() throws(Rejection) -> AppKey? {
        fields.first(.appid).isEmpty ? nil : try app(in: array(try fields.required(.env, limits)))
    }

    func app(in env: [UInt8]) throws(Rejection) -> AppKey {
        guard let app = AppKey(env: env, appid: array(try fields.required(.appid, limits))) else {
            throw Rejection("the names are too long")
        }
        return app
    }

    func request(_ subject: OperatorRule.Subject, _ operatorRule: OperatorRule) throws(Rejection)
        -> TrafficRequest
    {
        TrafficRequest(
            subject, operatorRule, isDryRun: try strictFlag(.dryRun),
            isForced: try strictFlag(.force))
    }

    /// A rule without a payload and without an end, or the end of a rule.
    func lastingRule() throws(Rejection) -> OperatorRule {
        if fields.unknownName != nil || fields.hasDeclarations {
            throw Rejection("the request has an unknown parameter")
        }
        let reason = fields.first(.reason)
        try fields.check(.reason, reason, bytesMax: OperatorRule.reasonBytesMax)
        let length = try strictFlag(.revoke) ? .zero : OperatorRule.endless
        return OperatorRule(length: length, reason: array(reason))
    }

    private func operatorRule(needsEnd: Bool) throws(Rejection) -> OperatorRule {
        var rule = try lastingRule()
        if rule.isEnd { return rule }
        if !fields.first(.seconds).isEmpty {
            rule.length = try length()
        } else if needsEnd {
            throw Rejection("seconds is required: say how long the evacuation lasts")
        }
        return rule
    }

    private func percent() throws(Rejection) -> Int64 {
        let percent = try fields.number(.spillOver)
        guard (0...100).contains(percent) else {
            throw Rejection("spill_over must be a percentage from 0 to 100, got \(percent)")
        }
        return percent
    }

    /// `ZONE=WEIGHT`, joined by commas or repeated.
    private mutating func shares() throws(Rejection) -> [ZoneSchedule.Share] {
        try fields.list(.shares, into: &items, countMax: OperatorRule.zonesMax)
        var shares: [ZoneSchedule.Share] = []
        for item in items {
            let text = array(item)
            let mark = text.lastIndex(of: UInt8(ascii: "=")) ?? 0
            let zone = Array(text[..<mark].trimmed)
            let number = Array(text[mark...].dropFirst().trimmed)
            guard zone.count <= limits.keyBytesMax, KeyField.isSound(zone.span), !number.isEmpty,
                case .value(let weight) = WholeNumber.read(number.span),
                (0...OperatorRule.weightMax).contains(weight)
            else {
                throw Rejection(
                    "a share must be like sh001=3, with a whole number from 0 to "
                        + "\(OperatorRule.weightMax), got \(Message.quote(text.span))")
            }
            if shares.contains(where: { $0.zone == zone }) {
                throw Rejection("the shares name \(Message.quote(zone.span)) twice")
            }
            shares.append(ZoneSchedule.Share(zone: zone, weight: weight))
        }
        if shares.isEmpty { throw Rejection("shares is required, like sh001=3,sh002=1") }
        if shares.allSatisfy({ $0.weight == 0 }) {
            throw Rejection("all weights are 0, so the callers would have nowhere to go")
        }
        return shares.sorted { $0.zone.lexicographicallyPrecedes($1.zone) }
    }

    private func has(_ name: FieldName) -> Bool { fields.pairs.contains { $0.name == name } }

    /// A flag that is there without a value is refused too.
    func strictFlag(_ name: FieldName) throws(Rejection) -> Bool {
        if fields.flag(name) { return true }
        let value = array(fields.first(name))
        let isFalse = ["0", "false"].contains { value.elementsEqual($0.utf8) }
        guard isFalse || !has(name) else {
            throw Rejection("\(name.text) must be true or false, got \(Message.quote(value.span))")
        }
        return false
    }
}
