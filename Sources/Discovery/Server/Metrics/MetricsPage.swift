internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// Collects and writes everything that `/metrics` shows. Callable from any thread.
struct MetricsPage: Sendable {
    let identity: NodeIdentity
    let queue: NodeQueue
    let counts: [RequestCounts]
    let services: NodeServices
    let reloader: SettingsReloader
    let problems: ProblemList
    let log: LogQueue
    let libevent: String

    var text: String {
        var text = PrometheusText()
        writeBuild(&text)
        writeRequests(&text)
        let facts = queue.look { $0.facts(at: Clocks.now) }
        let report = facts.report
        writeProblems(problems.status(facts).problems, &text)
        writeNode(report, &text)
        writeTraffic(report.traffic, zone: identity.zone, &text)
        writePeers(report.peers, refused: report.membersRefused, &text)
        writeScheduler(services.scheduler?.status ?? SchedulerFolder.Status(), &text)
        writeStore(report, &text)
        writeRights(services.rights.figures(at: Int(Clocks.wall / 1_000_000_000)), &text)
        writeCertificate(&text)
        writeReload(&text)
        writeClients(&text)
        writeLoops(services.loops.map { $0.statistics() }, &text)
        writeLog(&text)
        writeMemory(&text)
        writeProcess(ProcessFigures.read(), &text)
        return text.text
    }

    private func writeBuild(_ text: inout PrometheusText) {
        text.gauge(
            "discovery_build_info", help: "Always 1. The labels name the versions, zone and env.",
            labels: [
                "version": Version.number, "libevent": libevent, "zone": identity.zone,
                "env": identity.env,
            ], 1)
    }

    private func writeProblems(_ problems: [Problem], _ text: inout PrometheusText) {
        for kind in Problem.Kind.allCases {
            for severity in Problem.Severity.allCases {
                text.gauge(
                    "discovery_problems", help: "Entries in the list that discovery status shows.",
                    labels: ["kind": kind.rawValue, "severity": severity.rawValue],
                    problems.count { $0.kind == kind && $0.severity == severity })
            }
        }
    }

    private func writeRequests(_ text: inout PrometheusText) {
        for row in RequestCounts.sum(of: counts) {
            for (code, count) in row.responses {
                text.counter(
                    "discovery_requests_total",
                    help: "Responses, by route and code.",
                    labels: ["route": row.name, "code": "\(code)"], count)
            }
            if row.times.count > 0 {
                text.histogram(
                    "discovery_request_seconds",
                    help: "Time from a request to its response, without the time a poll is held.",
                    labels: ["route": row.name], row.times)
            }
        }
    }

    private func writeNode(_ report: NodeReport, _ text: inout PrometheusText) {
        writeInstances(report.instances, &text)
        text.counter(
            "discovery_queue_busy_seconds_total",
            help: "Time for which the registry was busy. Near 1 s per second, more event loops "
                + "do not help.",
            nanoseconds: queue.busyTime)
        text.gauge(
            "discovery_apps_known", help: "Apps with instances or held polls.",
            report.applications)
        // An xDS client counts once for each app to which it subscribes.
        text.gauge("discovery_pollers", help: "Polls that are held now.", report.waiters)
        text.gauge(
            "discovery_tombstones", help: "Tombstones of deregistered instances.",
            report.tombstones)
        text.counter(
            "discovery_tombstones_dropped_total",
            help: "Tombstones dropped early, because of registry.tombstones_max.",
            UInt64(report.tombstonesDropped))
        text.gauge(
            "discovery_drains", help: "Drains in force.",
            report.drains)
        text.gauge(
            "discovery_instances_expected",
            help: "Instances that should send heartbeats: the base of self-preservation.",
            report.expected)
        text.gauge(
            "discovery_instances_overdue",
            help: "Instances that have not renewed for two thirds of their lease.", report.overdue)
        for (state, isSet) in [
            ("self_preservation", report.isSelfPreserving),
            ("startup", report.isProtectedAtStart), ("joining", report.isJoining),
            ("empty_start", report.withholding != nil && !report.isProtectedAtStart),
            ("stopping", report.isStopping),
        ] {
            text.gauge(
                "discovery_protected",
                help: "1 during self-preservation, startup protection, bootstrap (joining), "
                    + "the refusals after an empty start, or a stop.",
                labels: ["state": state], isSet ? 1 : 0)
        }
        writeHealth(report, &text)
        writeStatistics(report.statistics, &text)
    }

    /// How many pairs of env and zone get lines of their own. Clients choose the names, so there
    /// may be many.
    private static let placesMax = 1000

    private func writeInstances(_ census: Census, _ text: inout PrometheusText) {
        // The largest first. The order of equal ones does not matter.
        let places = census.counts.sorted { $0.value.total > $1.value.total }
        for (place, count) in places.prefix(MetricsPage.placesMax) {
            let env = String(decoding: place.env, as: UTF8.self)
            let zone = String(decoding: place.zone, as: UTF8.self)
            for (status, number) in [("up", count.up), ("waiting", count.waiting)] {
                text.gauge(
                    "discovery_instances",
                    help: "Registered instances, with the nodes. waiting is status 2 of any cause.",
                    labels: ["env": env, "zone": zone, "status": status], number)
            }
            text.gauge(
                "discovery_apps", help: "Apps with instances.",
                labels: ["env": env, "zone": zone], count.apps)
        }
        text.gauge(
            "discovery_instances_unlisted",
            help: "Registered instances that discovery_instances leaves out: it has only the "
                + "\(MetricsPage.placesMax) largest pairs of env and zone.",
            places.dropFirst(MetricsPage.placesMax).reduce(census.overflow) { $0 + $1.value.total })
    }

    private func writeStatistics(_ statistics: NodeStatistics, _ text: inout PrometheusText) {
        for (kind, count) in [
            ("register", statistics.registrations), ("renew", statistics.renewals),
            ("cancel", statistics.cancels), ("set", statistics.sets),
        ] {
            text.counter(
                "discovery_writes_total", help: "Valid writes, by kind.",
                labels: ["kind": kind], UInt64(count))
        }
        for (reason, count) in [
            ("change", statistics.wokenByChange), ("timeout", statistics.wokenByTimeout),
            ("closed", statistics.wokenByHangUp), ("shutdown", statistics.wokenByStop),
            ("at_once", statistics.answeredAtOnce),
        ] {
            text.counter(
                "discovery_poll_wake_total", help: "Polls that ended, by reason.",
                labels: ["reason": reason], UInt64(count))
        }
        writeExchanged(statistics, &text)
        text.counter(
            "discovery_evicted_total", help: "Instances evicted because their lease had ended.",
            UInt64(statistics.evictions))
        text.counter(
            "discovery_limit_refusals_total",
            help: "Requests refused because of the memory limit.",
            UInt64(statistics.refusedForMemory))
    }

    private func writeLoops(_ loops: [LoopStatistics], _ text: inout PrometheusText) {
        for (index, loop) in loops.enumerated() {
            let label: PrometheusText.Labels = ["loop": "\(index)"]
            writeCalls(loop, index: index, &text)
            text.gauge(
                "discovery_connections", help: "Open connections.", labels: label,
                loop.connectionsOpen)
            text.gauge(
                "discovery_streams", help: "Open gRPC streams.", labels: label, loop.streamsOpen)
            text.counter(
                "discovery_connections_accepted_total", help: "Accepted connections.",
                labels: label, UInt64(loop.connectionsAccepted))
            text.counter(
                "discovery_loop_turns_total", help: "Turns of the event loop.", labels: label,
                UInt64(loop.turns))
            text.counter(
                "discovery_slow_replies_total",
                help: "Responses that could not be sent in one piece.", labels: label,
                UInt64(loop.slowReplies))
            text.gauge(
                "discovery_loop_lag_microseconds",
                help: "Longest turn of the event loop in the last one to two minutes.",
                labels: label, Int(clamping: loop.turnNanosecondsMax / 1000))
            text.counter(
                "discovery_accept_pauses_total",
                help: "Times that no connection was accepted because no file could be opened.",
                labels: label, UInt64(loop.pausesWithoutDescriptors))
            text.counter(
                "discovery_connections_refused_total",
                help: "Connections refused because there were too many.", labels: label,
                UInt64(loop.connectionsRefused))
            text.counter(
                "discovery_slow_readers_closed_total",
                help: "Connections closed because their client read a response too slowly.",
                labels: label, UInt64(loop.slowReadersClosed))
            text.counter(
                "discovery_evhttp_fallbacks_total",
                help: "Connections that evhttp gave up and left to the direct engine.",
                labels: label, UInt64(loop.connectionsLeftByEvhttp))
            for (reason, count) in [
                ("connections", loop.connectionsGivenUp), ("memory", loop.connectionsOutOfMemory),
            ] {
                text.counter(
                    "discovery_connections_given_up_total",
                    help: "Connections closed because one address used most connections or memory.",
                    labels: ["loop": "\(index)", "reason": reason], UInt64(count))
            }
        }
        for violation in Violation.allCases {
            let count = loops.reduce(0) { $0 + $1.rejections(violation) }
            text.counter(
                "discovery_malformed_requests_total",
                help: "Requests refused because they are not valid HTTP, by reason.",
                labels: ["reason": "\(violation)"], UInt64(count))
        }
    }

    private func writeScheduler(
        _ figures: SchedulerFolder.Status, _ text: inout PrometheusText
    ) {
        text.gauge(
            "discovery_schedules", help: "Scheduler files in effect.", figures.schedules)
        text.gauge(
            "discovery_schedules_digest",
            help: "Checksum of the scheduler files in effect: equal on nodes with equal files.",
            Int(figures.digest))
        text.gauge(
            "discovery_scheduler_problems",
            help: "Scheduler files with a problem. A problem of the folder counts as one more.",
            figures.problems)
    }

    private func writeStore(_ report: NodeReport, _ text: inout PrometheusText) {
        text.gauge(
            "discovery_store_working", help: "1 while the store can be written.",
            services.store.isWorking && !services.store.isHung ? 1 : 0)
        text.gauge(
            "discovery_store_unsaved", help: "Records that the store has not written yet.",
            report.unsaved)
        text.gauge(
            "discovery_store_lag_milliseconds",
            help: "How long the store has been behind the node without a break.",
            Int(clamping: report.savingLag / TimeSpan.millisecond))
        text.counter(
            "discovery_store_failures_total",
            help: "Times that the store could not be read or written. The log says why.",
            services.store.failuresTotal)
    }

    private func writeRights(_ figures: Rights.Figures, _ text: inout PrometheusText) {
        text.counter(
            "discovery_auth_refusals_total",
            help:
                "Requests that the ACLs do not allow. With auth.mode = report they "
                + "were carried out.",
            figures.refused)
        text.gauge(
            "discovery_auth_problem",
            help: "1 while the ACL file (auth.file) cannot be read or has a mistake.",
            figures.hasProblem ? 1 : 0)
        guard let end = figures.nextEnd else { return }
        text.gauge(
            "discovery_auth_expires_seconds",
            help: "When the next ACL in auth.file expires, in seconds since 1970.",
            end.start)
    }

    private func writeCertificate(_ text: inout PrometheusText) {
        guard let tls = services.tls else { return }
        text.gauge(
            "discovery_certificate_expires_seconds",
            help: "When the TLS certificate or a CA expires, in seconds since 1970.",
            min(tls.status.value.certificate.validity.end, tls.status.value.nextCA?.end ?? .max))
        text.gauge(
            "discovery_certificate_problem",
            help: "1 while the files of the certificate cannot be read or used.",
            tls.status.hasProblem ? 1 : 0)
    }

    private func writeMemory(_ text: inout PrometheusText) {
        text.gauge(
            "discovery_memory_bytes",
            help: "Memory that instances, responses and unfinished requests take.",
            services.memory.bytes)
        text.gauge(
            "discovery_memory_max_bytes",
            help: "The limit of discovery_memory_bytes: three quarters of limits.memory_megabytes.",
            services.memory.bytesMax)
    }

    private func writeLog(_ text: inout PrometheusText) {
        text.counter(
            "discovery_log_lines_dropped_total",
            help: "Log lines dropped because stderr was not read.",
            log.droppedTotal)
        text.counter(
            "discovery_audit_lines_lost_total",
            help: "Lines that could not be written to audit.file.", services.audit.lostTotal)
    }

    private func writeClients(_ text: inout PrometheusText) {
        text.counter(
            "discovery_client_requests_late_total",
            help: "Requests over limits.client_requests_per_second. They wait for a second if "
                + "limits.client_mode = enforce.",
            services.rates.reduce(0) { $0 + $1.lateTotal })
        text.counter(
            "discovery_xds_rejections_total",
            help: "Responses that Envoy or gRPC has rejected. The log has their reasons.",
            services.audit.complaintCount)
    }

    private func writeReload(_ text: inout PrometheusText) {
        text.gauge(
            "discovery_reload_problem",
            help: "1 if the configuration had a mistake when it was read again.",
            reloader.hasFailed ? 1 : 0)
    }

    private func writeProcess(_ process: ProcessFigures, _ text: inout PrometheusText) {
        text.gauge("process_open_fds", help: "Open file descriptors.", process.openFiles)
        text.gauge(
            "process_max_fds", help: "File descriptors that the process may open.",
            process.openFilesMax)
        text.gauge(
            "process_resident_memory_bytes", help: "Resident memory.", process.residentBytes)
        text.counter(
            "process_cpu_milliseconds_total", help: "Processor time, user and system.",
            process.cpuMilliseconds)
    }
}

extension Census.Count {
    fileprivate var total: Int { up + waiting }
}
