import DiscoveryCore

/// Operators' traffic rules.
extension FaultPlan {
    /// Few subjects, so that rules at different nodes meet.
    func drawTrafficRules(_ options: Options, _ random: inout SplitMix64) -> [(TimeSpan, Fault)] {
        let end = options.seconds * TimeSpan.second
        let hostCount = options.nodes.reduce(0, +)
        // A rule in a store begins again if the clock was set back. A rule also ends late by the
        // time that its message has spent on a thin link.
        let mayEndLate =
            options.faults.isSuperset(of: [.stores, .wallSteps])
            || options.faults.contains(.thinLinks)
        func zone(_ random: inout SplitMix64) -> [UInt8] {
            Array(Host.zoneName(random.number(0...options.nodes.count - 1)).utf8)
        }
        return (0..<8).map { _ in
            let app = Names.app(random.number(0...min(1, options.apps - 1)))
            let machine = Array("10.1.0.\(random.number(0...3))".utf8)
            let subjects: [OperatorRule.Subject] = [
                .zone(zone(&random)), .machine(machine, zone: zone(&random)),
                .machine(machine, zone: zone(&random)), .shares(app, from: zone(&random)),
                .shares(app, from: zone(&random)), .spillOver(app), .envSpillOver(Names.env),
                .schedule(app),
            ]
            let subject = subjects[random.number(0...subjects.count - 1)]
            let short = random.time(TimeSpan.second...max(TimeSpan.second, end / 2))
            let lasting = subject.evacuatedZone == nil ? OperatorRule.endless : TimeSpan.day
            var rule = OperatorRule(length: random.chance(250) && !mayEndLate ? short : lasting)
            if subject.kind == .schedule || random.chance(300) { rule.length = .zero }
            rule.reason = Array("\(random.next())".utf8)
            rule.percent = Int64(random.number(50...100))
            if subject.kind == .machine { rule.coversAllZones = rule.percent > 75 }
            rule.shares = [.init(zone: zone(&random), weight: Int64(random.number(1...3)))]
            let request = TrafficRequest(subject, rule, isForced: true)
            return (
                random.time(.nanosecond...end - .nanosecond),
                .steer(random.number(0...hostCount - 1), request)
            )
        } + drawShapingRules(options)
    }

    /// Takes out the version that busy providers register next, at a node of their zone.
    static var rollback: Fault {
        var rule = OperatorRule(length: OperatorRule.endless)
        rule.split = Split(by: .version, [Split.Share(value: Array("r2".utf8), percent: 0)])
        rule.reason = Array("rollback".utf8)
        return .steer(0, TrafficRequest(.split(Names.app(0)), rule, isForced: true))
    }

    /// Splits and warm-ups, in two worlds of three. A provider's version is its revision.
    private func drawShapingRules(_ options: Options) -> [(TimeSpan, Fault)] {
        var random = SplitMix64(seed: options.seed, stream: 67)
        let end = options.seconds * TimeSpan.second
        return (0..<(random.chance(667) ? 6 : 0)).map { _ in
            let app = Names.app(random.number(0...min(1, options.apps - 1)))
            let subjects: [OperatorRule.Subject] = [
                .split(app), .split(app), .split(app), .warmUp(app), .envWarmUp(Names.env),
            ]
            let subject = subjects[random.number(0...subjects.count - 1)]
            var rule = OperatorRule(length: random.chance(200) ? .zero : OperatorRule.endless)
            let mark = random.next()
            rule.reason = Array("\(mark)".utf8)
            let share = Split.Share(
                value: Array("r\(random.number(0...2))".utf8),
                percent: [0, 0, 5, 40, 100][random.number(0...4)])
            if !rule.isEnd, subject.kind == .split { rule.split = Split(by: .version, [share]) }
            if !rule.isEnd, subject.kind != .split { rule.window = ShapingChecker.window }
            let host = random.number(0...options.nodes.reduce(0, +) - 1)
            var request = TrafficRequest(subject, rule, isForced: true)
            if rule.split != nil, mark.isMultiple(of: 2) { request.change = .update(by: nil) }
            return (random.time(.nanosecond...end - .nanosecond), .steer(host, request))
        }
    }
}

extension World {
    func steer(_ request: TrafficRequest, askedBy host: Host) {
        guard host.own != nil, host.isListening, !host.isPaused else { return }
        trace.add(now, host.name, request.rule.isEnd ? "ends" : "sets", request.subject.name)
        see(.steering(request))
        lastChange = now
        take(.steer(request), at: host)
    }
}

extension TrafficRequest {
    /// An update may take the last percent from a version that it does not name.
    func mayCover(_ key: InstanceKey) -> Bool {
        change == .replacement ? subject.mayCover(key, by: rule) : subject.app == key.app
    }
}

extension OperatorRule.Subject {
    /// Whether the rule evacuates the instance, or gives its present version 0 %.
    func covers(_ instance: Instance, by rule: OperatorRule) -> Bool {
        mayCover(instance.key, by: rule)
            && rule.split.map { $0.percents[$0.subset(of: instance.content)] == 0 } ?? true
    }

    /// Whether the rule evacuates a provider's zone or machine, or gives a version of its app 0 %.
    func mayCover(_ key: InstanceKey, by rule: OperatorRule) -> Bool {
        if let split = rule.split { return app == key.app && split.percents.contains(0) }
        let isInZone = evacuatedZone?.elementsEqual(key.packed[key.zone.range]) == true
        guard isInZone || (kind == .machine && rule.coversAllZones) else { return false }
        guard case .machine(let address, _) = self else { return true }
        return address == Array("10.1.0.".utf8) + key.packed[key.hostname.range].dropFirst()
    }
}
