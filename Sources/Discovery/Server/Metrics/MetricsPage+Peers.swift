internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// The metrics about the other nodes, of which there are at most `ClusterSettings.nodesMax`.
extension MetricsPage {
    func writePeers(_ peers: [PeerReport], refused: Int, _ text: inout PrometheusText) {
        text.gauge(
            "discovery_peers_refused",
            help: "Announced nodes that are not called, because there are too many.", refused)
        for peer in peers {
            writeState(peer, &text)
            writeTraffic(peer, ["peer": peer.address, "zone": peer.zone], &text)
        }
    }

    private func writeState(_ peer: PeerReport, _ text: inout PrometheusText) {
        let labels: PrometheusText.Labels = ["peer": peer.address, "zone": peer.zone]
        text.gauge(
            "discovery_peer_up",
            help: "1 while the peer responds and accepts messages. The kind go is a bilibili node.",
            labels: [
                "peer": peer.address, "zone": peer.zone,
                "kind": peer.kind.label,
            ], peer.isReachable ? 1 : 0)
        text.gauge(
            "discovery_peer_refusing",
            help: "1 while the peer responds, but refuses every message of this node.",
            labels: labels, peer.isRefusing ? 1 : 0)
        if peer.kind == .own {
            text.gauge(
                "discovery_peer_exchange_version",
                help: "The version of the replication protocol that is used with the peer.",
                labels: labels, Int(Schema.version))
        }
        text.gauge(
            "discovery_peer_target",
            help: "1 if writes are sent to the peer: it is in this zone, or a relay.",
            labels: labels, peer.isTarget ? 1 : 0)
        text.gauge(
            "discovery_peer_lag_milliseconds",
            help: "How long the oldest write for the peer has waited.",
            labels: labels, Int(peer.lag / TimeSpan.millisecond))
        text.gauge(
            "discovery_peer_steady",
            help: "1 unless calls to or from the peer have failed lately, or it stutters.",
            labels: labels, peer.isSteady ? 1 : 0)
        if let roundTrip = peer.roundTrip {
            text.gauge(
                "discovery_peer_round_trip_milliseconds",
                help: "How long the peer takes to respond to a small message.",
                labels: labels, Int(roundTrip / TimeSpan.millisecond))
        }
        if let age = peer.age {
            text.gauge(
                "discovery_peer_silence_milliseconds",
                help: "Time since the peer's last response. Up to 10,000 is normal.",
                labels: labels, Int(age / TimeSpan.millisecond))
        }
        let queues = [
            ("write", peer.writesQueued), ("renewal", peer.renewalsQueued),
            ("resend", peer.resendsQueued),
        ]
        for (kind, count) in queues {
            text.gauge(
                "discovery_peer_queue",
                help: "Writes, renewals or resends that wait for the peer.",
                labels: ["peer": peer.address, "zone": peer.zone, "kind": kind], count)
        }
        // Under load, this is briefly above 0.
        text.gauge(
            "discovery_peer_divergent",
            help: "Instances that the last round of anti-entropy found different and did not copy "
                + "here.",
            labels: labels,
            peer.statistics.divergent)
        text.gauge(
            "discovery_peer_skipped",
            help: "Instances of the peer that break a rule or a limit here.",
            labels: labels, peer.statistics.skipped)
    }

    private func writeTraffic(
        _ peer: PeerReport, _ labels: PrometheusText.Labels, _ text: inout PrometheusText
    ) {
        let statistics = peer.statistics
        for (kind, count) in [
            ("write", statistics.writesSent), ("renewal", statistics.renewalsSent),
        ] {
            text.counter(
                "discovery_peer_sent_total", help: "Writes and renewals sent to the peer.",
                labels: ["peer": peer.address, "zone": peer.zone, "kind": kind], UInt64(count))
        }
        for (name, help, count) in [
            ("calls", "Messages to the peer.", statistics.calls),
            ("calls_failed", "Messages without a valid response in time.", statistics.callsFailed),
            ("retries", "Writes that were sent again.", statistics.retries),
            ("refused", "Writes, or whole messages, that the peer refused.", statistics.refused),
            ("repairs", "Instances that anti-entropy or bootstrap copied.", statistics.repairs),
            ("comparisons", "Rounds of anti-entropy with the peer.", statistics.comparisons),
            ("overflows", "Times that cluster.outbox_max was reached.", statistics.overflows),
        ] {
            text.counter(
                "discovery_peer_\(name)_total", help: help, labels: labels, UInt64(count))
        }
    }

    /// Writes the metrics about what other nodes sent here, and about the outcome of writes sent to
    /// them.
    func writeExchanged(_ statistics: NodeStatistics, _ text: inout PrometheusText) {
        for (kind, count) in [
            ("write", statistics.recordsReceived), ("renewal", statistics.renewalsReceived),
        ] {
            text.counter(
                "discovery_received_total", help: "Writes and renewals received from peers.",
                labels: ["kind": kind], UInt64(count))
        }
        for (name, help, count) in [
            (
                "acknowledgements_missed",
                "Writes acknowledged before every reachable peer of the zone had them.",
                statistics.acknowledgementsMissed
            ),
            (
                "conflicts", "Writes to a peer that already had a newer version.",
                statistics.conflicts
            ),
            (
                "versions_refused", "Writes refused because their time is over a day ahead.",
                statistics.refusedVersions
            ),
        ] {
            text.counter("discovery_\(name)_total", help: help, UInt64(count))
        }
    }

    func writeCalls(_ loop: LoopStatistics, index: Int, _ text: inout PrometheusText) {
        text.gauge(
            "discovery_call_connections", help: "Open connections to peers.",
            labels: ["loop": "\(index)"], loop.callConnections)
        for (direction, count) in [
            ("sent", loop.callBytesSent), ("received", loop.callBytesReceived),
        ] {
            text.counter(
                "discovery_call_bytes_total", help: "Bytes sent to and received from peers.",
                labels: ["loop": "\(index)", "direction": direction], UInt64(count))
        }
        text.counter(
            "discovery_listeners_not_opened_total", help: "Failed attempts to open the port.",
            labels: ["loop": "\(index)"], UInt64(loop.listenersNotOpened))
    }
}

extension PeerReport.Kind {
    fileprivate var label: String {
        switch self {
        case .unknown: "unknown"
        case .own: "own"
        case .bilibili: "go"
        }
    }
}
