/// The one way into the `RuleTable`, for operators, peers and the store, and the way out of it.
extension Node {
    mutating func mergeRule(_ record: Record, _ rule: OperatorRule, in step: inout Step) -> Merged {
        var record = record
        record.age = age(of: record, in: step)
        guard let subject = OperatorRule.Subject(record.key) else { return .same }
        guard record.age < rule.lifetime else {
            if subject.kind != .drain { removals.noteForgotten(until: record.version) }
            return .same
        }
        // After a pause, nobody knows for how long the record has waited.
        let begin = RuleStart(
            instant: step.now - record.age,
            isEstimate: record.isAgeEstimated || step.input.age > .zero)
        for rival in registry.traffic.rules.rivals(of: subject) {
            let known = rival.record(at: step.now)
            if known.digest == record.digest {
                guard let begin = rival.begin.settled(by: begin) else { return .same }
                registry.traffic.rules.put(known, subject, rule, from: begin, at: step.now)
                applyRule(about: subject, in: &step)
                return .same
            }
            let wins =
                rival.subject == subject
                ? (known.version, known.digest) > (record.version, record.digest)
                : known.version >= record.version
            if wins { return .stale(known) }
        }
        guard registry.traffic.rules.hasRoom(for: subject, by: nil) else {
            return .refused(.refused(.overloaded, "too many drains or traffic rules"))
        }
        // A rule that is long over is no news where it ends nothing. Such are a prolonged drain,
        // and an ended traffic rule that has not aged in the store of a stopped node.
        let held = registry.traffic.rules[record.key].flatMap { $0.isOn ? $0.rule : nil }
        let isLongOver =
            subject.kind == .drain
            ? record.age >= max(rule.length, OperatorRule.drainGrace / 2)
            : record.age >= rule.length && record.version <= removals.forgottenUntil
        let isNews = !isLongOver || held != nil
        registry.traffic.rules.put(record, subject, rule, from: begin, at: step.now)
        // A repeated rule still gets its version, to beat what an unreachable peer may have.
        if isNews, held.map(rule.repeats) != true {
            announce(rule, about: subject, record, in: &step)
        }
        applyRule(about: subject, in: &step)
        return .taken
    }

    /// A record may have waited for any part of a pause of this node. The version of a traffic rule
    /// says for how much. A drain ends late rather than early, so its wait is left out.
    private mutating func age(of record: Record, in step: borrowing Step) -> TimeSpan {
        let stated = min(max(.zero, record.age), 36_500 * TimeSpan.day)
        if record.key.isDrain { return stated }
        return max(
            stated, min(step.wall - record.version.time, step.aged(stated)))
    }

    /// A node that catches up logs only the drains that are in force.
    private mutating func announce(
        _ rule: OperatorRule, about subject: OperatorRule.Subject, _ record: Record,
        in step: inout Step
    ) {
        let isInForce = record.age < rule.length
        if !step.input.isCatchUp || (subject.kind == .drain && isInForce) {
            step.log(isInForce || rule.isEnd ? .ruleChanged(subject, rule) : .ruleExpired(subject))
        }
        let (key, time) = (record.key.instance, step.wall - record.age)
        guard subject.kind != .drain else {
            return step.record(
                rule.isEnd ? .undrained : .drained, key, version: record.version,
                origin: record.origin, text: rule.reason, at: time)
        }
        step.record(
            rule.isEnd ? .ruleCleared : .ruleSet, key, version: record.version,
            origin: record.origin, text: Event.text(rule.summary(about: subject)), at: time)
    }

    /// Puts a change of the table into effect.
    private mutating func applyRule(about subject: OperatorRule.Subject, in step: inout Step) {
        if case .drain(let key) = subject { return applyDrain(of: key, in: &step) }
        guard let key = subject.app else { return reviews.addAll() }
        guard let app = registry.findApp(key.packed.span) else { return }
        steer(app, in: &step)
        if subject.kind.isShaping { reviews.add(app) }
    }

    mutating func expireRules(in step: inout Step) {
        for entry in registry.traffic.rules.expire(at: step.now) {
            if entry.subject.kind == .drain {
                noteExpired(drain: entry.record(at: step.now), wasOn: entry.isOn, in: &step)
                continue
            }
            if !registry.holds(entry.record.key) {
                removals.noteForgotten(until: entry.record.version)
            }
            if entry.isOn {
                step.log(.ruleExpired(entry.subject))
                step.record(.ruleExpired, entry.record.key.instance, version: entry.record.version)
                applyRule(about: entry.subject, in: &step)
            }
        }
    }

    /// Carries out an operator's rule, and responds once the peers and the store have it.
    mutating func give(
        _ record: Record, _ rule: OperatorRule, _ report: some OperatorReport, for id: RequestID,
        in step: inout Step
    ) {
        // Not by `merge`: the version may follow one that a wrong clock has left in the store.
        _ = mergeRule(record, rule, in: &step)
        let waiting = cluster.replicate(report, storage, for: id, in: &step)
        followAction(record.key, at: step.now)
        if store.isOn { store.append(urgent: [record.key], waiting: waiting, since: step.now) }
    }
}
