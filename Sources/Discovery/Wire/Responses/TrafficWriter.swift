package import DiscoveryCore

/// Writes the responses about traffic rules, which bilibili nodes do not have.
package enum TrafficWriter {
    static func append(_ data: JSONTree, to out: inout [UInt8]) {
        out.append(ResponseWriter.dataHead + data.json + "}")
    }

    package static func tree(of listing: TrafficListing, countMax: Int = .max) -> JSONTree {
        let warnings = listing.warnings.prefix(countMax).map { JSONTree.text($0) }
        let files = listing.fileSchedules.prefix(countMax).flatMap { app, schedule in
            schedule.rules.map { rule in
                let name = OperatorRule.Subject.shares(app, from: rule.caller).name
                return object(
                    [
                        "name": .text(name), "callers": text(rule.caller),
                        "shares": tree(rule.shares),
                    ],
                    of: app)
            }
        }
        return object([
            "files": files.isEmpty ? nil : .list(files),
            "orders": .list(listing.entries.prefix(countMax).map(tree)),
            "spilling": .list(listing.spilling.map(text)),
            "warnings": warnings.isEmpty ? nil : .list(warnings),
        ])
    }

    static func tree(of report: TrafficReport) -> JSONTree {
        let effect = report.effect
        let apps = effect.apps.map { app in
            let callers = app.callers.map {
                object(["zone": text($0.zone), "before": tree($0.before), "after": tree($0.after)])
            }
            return object(
                [
                    "callers": .list(callers),
                    "zones_without_ip": app.zonesWithoutIP.isEmpty
                        ? nil : .list(app.zonesWithoutIP.map(text)),
                ], of: app.key)
        }
        let spared = effect.exempt.map {
            object(["partly_evacuated": .boolean($0.isPartlyEvacuated)], of: $0.app)
        }
        return object([
            "order": tree(of: report.entry), "dry_run": .boolean(report.isDryRun),
            "apps": .list(apps), "changed_apps": .integer(Int64(effect.changedCount)),
            "evacuated_difference": .integer(Int64(effect.excludedDifference)),
            "spared": .list(spared), "spared_apps": .integer(Int64(effect.exemptCount)),
            "told": .list(report.told.map { .text($0) }),
            "untold": .list(report.untold.map { .text($0) }),
            "unable": .list(report.unable.map { .text($0) }),
            "stored": report.isStored.map { .boolean($0) }, "shape": report.shape.map { .text($0) },
            "subsets": effect.split.map { .list($0.subsets.map(tree)) },
            "values": effect.split.map { .list($0.values.map(tree)) },
            "by": effect.split.map { text($0.key.text) },
            "warnings": effect.split.map { .list(($0.objections + $0.warnings).map { .text($0) }) },
        ])
    }

    private static func tree(of row: SplitEffect.Row) -> JSONTree {
        object([
            "zone": text(row.zone), "value": row.value.map(text),
            "instances": .integer(Int64(row.count)), "before": .integer(row.before),
            "after": .integer(row.after),
        ])
    }

    private static func tree(of split: Split) -> JSONTree {
        .object(split.shares.map { .init(name: text($0.value).text, value: .integer($0.percent)) })
    }

    private static func tree(of entry: TrafficEntry) -> JSONTree {
        let (subject, order) = (entry.subject, entry.rule)
        var (callers, machine): ([UInt8]?, [UInt8]?)
        switch subject {
        case .shares(_, let zone): callers = zone
        case .machine(let host, _): machine = host
        case .drain, .spillOver, .envSpillOver, .schedule, .zone, .split, .warmUp, .envWarmUp: break
        }
        let isSpillOver = [.spillOver, .envSpillOver].contains(subject.kind)
        let isWarmUp = [.warmUp, .envWarmUp].contains(subject.kind)
        let isEvacuation = subject.evacuatedZone != nil
        return object(
            [
                "env": subject.env.map(text), "kind": .text(subject.kind.rawValue),
                "name": .text(subject.name), "callers": callers.map(text),
                "shares": callers.map { _ in tree(order.shares) },
                "spill_over": isSpillOver ? .integer(order.percent) : nil,
                "by": order.split.map { text($0.key.text) }, "percents": order.split.map(tree),
                "excluded": order.split.map { _ in .integer(Int64(entry.excludedCount)) },
                "exempt": order.split.map { _ in .boolean(entry.exemptCount > 0) },
                "warm_up_seconds": isWarmUp ? .integer(order.window / TimeSpan.second) : nil,
                "zone": subject.evacuatedZone.map(text), "machine": machine.map(text),
                "all_zones": machine.map { _ in .boolean(order.coversAllZones) },
                "evacuated": isEvacuation ? .integer(Int64(entry.excludedCount)) : nil,
                "spared_apps": isEvacuation ? .integer(Int64(entry.exemptCount)) : nil,
                "reason": text(order.reason), "author": text(order.author),
                "begin_timestamp": .integer(entry.begin.nanoseconds),
                "end_timestamp": entry.end.map { .integer($0.nanoseconds) },
            ], of: subject.app)
    }

    private static func tree(_ shares: [ZoneSchedule.Share]) -> JSONTree {
        .object(
            shares.map {
                .init(name: String(decoding: $0.zone, as: UTF8.self), value: .integer($0.weight))
            })
    }

    private static func text(_ bytes: [UInt8]) -> JSONTree {
        .text(String(decoding: bytes, as: UTF8.self))
    }

    /// Leaves out the members that are nil.
    private static func object(_ members: KeyValuePairs<String, JSONTree?>, of app: AppKey? = nil)
        -> JSONTree
    {
        let names = app.map { app in
            [("env", app.env), ("appid", app.appid)].map {
                JSONTree.Member(name: $0, value: text(Array(app.packed[$1.range])))
            }
        }
        let rest = members.compactMap { name, value in
            value.map { JSONTree.Member(name: name, value: $0) }
        }
        return .object((names ?? []) + rest)
    }
}
