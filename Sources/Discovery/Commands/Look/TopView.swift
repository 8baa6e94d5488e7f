internal import DiscoveryWire

/// Two looks at some nodes, as text or as JSON.
struct TopView {
    struct Look {
        let address: String
        /// Monotonic nanoseconds.
        let at: UInt64
        /// Nil if the node did not respond. `failure` says why.
        let samples: MetricSamples?
        let failure: String
    }

    private struct Cell {
        let head: String
        let key: String
        let value: JSONTree
        let text: String

        init(_ head: String, _ key: String, _ text: String) {
            (self.head, self.key, value, self.text) = (head, key, .text(text), text)
        }

        /// `number`: nil if it is not known.
        init(_ head: String, _ key: String, _ number: Double?, unit: String = "") {
            let whole = number.map { Int64(exactly: $0.rounded()) ?? 0 }
            (self.head, self.key) = (head, key)
            value = whole.map { .integer($0) } ?? .null
            text = whole.map { "\($0)\(unit)" } ?? "-"
        }
    }

    let before: [Look]
    let now: [Look]

    private var nodes: [[Cell]] {
        zip(before, now).compactMap { old, new in new.samples.map { row(old, new, $0) } }
    }

    private var peers: [[Cell]] {
        now.flatMap { look -> [[Cell]] in
            guard let samples = look.samples else { return [] }
            return samples.values(of: "peer", in: "discovery_peer_up").map {
                row(of: $0, at: look.address, samples)
            }
        }
    }

    private var failures: [String] { now.filter { $0.samples == nil }.map(\.failure) }

    var lines: [String] {
        let tables = [nodes, peers].compactMap { rows -> [String]? in
            guard let first = rows.first else { return nil }
            var table = TextTable(first.map(\.head))
            for row in rows { table.add(row.map(\.text)) }
            return table.lines
        }
        return Array((tables + (failures.isEmpty ? [] : [failures])).joined(separator: [""]))
    }

    var tree: JSONTree {
        func list(_ rows: [[Cell]]) -> JSONTree {
            .list(rows.map { .object($0.map { .init(name: $0.key, value: $0.value) }) })
        }
        return .record(["nodes": list(nodes), "peers": list(peers), "failures": .texts(failures)])
    }

    private func row(_ old: Look, _ new: Look, _ samples: MetricSamples) -> [Cell] {
        let rate = Rate(old, new)
        let zone = samples.values(of: "zone", in: "discovery_build_info").first ?? "?"
        let (writes, renewal) = ("discovery_writes_total", ["kind": "renew"])
        let load = rate("process_cpu_milliseconds_total").map { $0 / 10 }
        let megabytes = samples.sum("process_resident_memory_bytes") / 1_048_576
        let states = samples.values(of: "state", in: "discovery_protected").filter {
            samples.sum("discovery_protected", ["state": $0]) > 0
        }
        return [
            Cell("NODE", "node", new.address), Cell("ZONE", "zone", zone),
            Cell("APPS", "apps", samples.sum("discovery_apps_known")),
            Cell("UP", "up", samples.sum("discovery_instances", ["status": "up"])),
            Cell("OUT", "out", samples.sum("discovery_instances", ["status": "waiting"])),
            Cell("LATE", "overdue", samples.sum("discovery_instances_overdue")),
            Cell("POLLERS", "pollers", samples.sum("discovery_pollers")),
            Cell("CONNS", "connections", samples.sum("discovery_connections")),
            Cell("REQ/S", "requests_per_second", rate("discovery_requests_total")),
            Cell("RENEW/S", "heartbeats_per_second", rate(writes, renewal)),
            Cell("WRITE/S", "writes_per_second", rate(writes, without: renewal)),
            Cell(
                "WAKE/S", "wakes_per_second",
                rate("discovery_poll_wake_total", ["reason": "change"])),
            Cell("CPU", "cpu_percent", load, unit: " %"),
            Cell("MEM", "memory_megabytes", megabytes, unit: " MB"),
            Cell("STATE", "state", states.isEmpty ? "serves" : states.joined(separator: ",")),
        ]
    }

    private func row(of peer: String, at node: String, _ samples: MetricSamples) -> [Cell] {
        let up = samples.all.first { $0.name == "discovery_peer_up" && $0.labels["peer"] == peer }
        func sum(_ name: String) -> Double { samples.sum("discovery_peer_\(name)", ["peer": peer]) }
        return [
            Cell("NODE", "node", node), Cell("PEER", "peer", peer),
            Cell("ZONE", "zone", up?.labels["zone"] ?? "?"),
            Cell("KIND", "kind", up?.labels["kind"] ?? "?"),
            Cell("REACHED", "reached", sum("up") == 1 ? "yes" : "no"),
            Cell("QUEUE", "queue", sum("queue")),
            Cell("LAG", "lag_milliseconds", sum("lag_milliseconds"), unit: " ms"),
            Cell("DIVERGENT", "divergent", sum("divergent")),
        ]
    }
}

/// How fast counters of one node have grown between two looks.
private struct Rate {
    private let old: TopView.Look
    private let new: TopView.Look

    init(_ old: TopView.Look, _ new: TopView.Look) { (self.old, self.new) = (old, new) }

    /// Nil if there was no answer before, or the node has started again. `without`: samples with
    /// these labels are left out.
    func callAsFunction(
        _ name: String, _ labels: [String: String] = [:], without: [String: String]? = nil
    ) -> Double? {
        guard let before = old.samples, let now = new.samples else { return nil }
        var grown = now.sum(name, labels) - before.sum(name, labels)
        if let without { grown -= now.sum(name, without) - before.sum(name, without) }
        return grown >= 0 ? grown / max(0.001, Double(new.at &- old.at) / 1e9) : nil
    }
}
