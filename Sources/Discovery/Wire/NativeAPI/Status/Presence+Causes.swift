import DiscoveryCore

/// The one wording of why an instance is not serving, for `why`, `fetch` and the dashboard.
extension API.Presence {
    package var isListed: Bool { status == InstanceStatus.up.rawValue }

    /// A clause for each cause, the most urgent first. Empty for a serving instance. `drain`: the
    /// reason of the drain, if it is known.
    package func causes(drain: String? = nil) -> [String] {
        let all = (failures + actions(drain: drain) + ownCauses).compactMap(\.self)
        return all.isEmpty && !isListed ? [Self.notReady] : all
    }

    /// Why consumers do not call a listed instance. `isCalledFromNodeZones`: whether a consumer in
    /// a zone that has a node would call it.
    package func idleCause(isCalledFromNodeZones: Bool) -> String? {
        guard isListed else { return nil }
        if !hasShare { return "it gets no requests: the schedule gives its zone no share" }
        if isCalledFromNodeZones { return nil }
        return "its zone \(zone) has no node, and no consumer in a zone with nodes calls it"
    }

    private static let notReady = "it is marked as not ready"

    private var failedReports: [API.Check] {
        checks.filter { $0.isReported && $0.state == Health.State.critical.name }
    }

    /// An unreachable instance that stays listed has its cause as a warning.
    private var failures: [String?] {
        let isUnknown = liveness == Liveness.unknown.name
        let isUnreachable = liveness == Liveness.unreachable.name && critical == nil
        let reports = failedReports.map {
            Self.clause("its check \"\($0.name)\" is critical", $0.output)
        }
        return [critical?.text] + reports + [
            isUnreachable ? warning?.text ?? "it times out at the nodes of its zone" : nil,
            isUnknown ? "no node can tell whether it is alive" : nil,
        ]
    }

    private func actions(drain: String?) -> [String?] {
        [
            isDrained ? Self.clause("a drain keeps it out", drain ?? "") : nil,
            evacuation.map { "the \($0) keeps it out" },
            split.map { "the \($0) gives it 0 % of the requests" },
            maintenance.map { Self.clause("it is in maintenance", $0) },
            machine.map {
                $0.hasPrefix(MachineRecords.maintenanceID)
                    ? "its machine is in maintenance" : "its machine fails a check"
            },
            override.flatMap { $0 == "UP" ? nil : "its status is overridden with \($0)" },
        ]
    }

    private var ownCauses: [String?] {
        let said = ownStatus.map {
            $0 == InstanceState.waiting.name ? Self.notReady : "its provider reports \($0)"
        }
        return [
            failedReports.isEmpty ? said : nil,
            isSuperseded ? "its provider has its own registration, or a newer copy" : nil,
        ]
    }

    private static func clause(_ cause: String, _ detail: String) -> String {
        detail.isEmpty ? cause : "\(cause): \(detail)"
    }
}

extension API.CheckReport {
    package var text: String { "\(reason), seen by \(node)" }
}
