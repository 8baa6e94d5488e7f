internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire

/// What a node says of itself at the beginning and at the end of a load test's measurement.
struct TestedNode {
    struct Sample {
        let status: API.Status
        let time: Instant
    }

    /// One resource that a larger fleet would use up.
    struct Resource {
        let name: String
        let used: Double
        let limit: Double
        let unit: String

        /// How many times the present use fits into the limit.
        static let headroomMax = 1_000.0

        var headroom: Double { used > 0 ? min(limit / used, Self.headroomMax) : Self.headroomMax }
    }

    let address: ServerAddress
    /// Nil if the node has no route `status`, or has not responded.
    var first: Sample?
    var last: Sample?

    var release: String? { last?.status.nodes.first?.version }

    /// The problems of nodes. Those of apps say nothing about the size of a cluster.
    var problems: [API.Problem] {
        last?.status.problems.filter { Problem.Kind(rawValue: $0.kind)?.isOfApps != true } ?? []
    }

    /// A peer may be down on purpose, to test the cluster without it.
    var ownCriticalProblems: [API.Problem] {
        problems.filter {
            $0.severity == Problem.Severity.critical.rawValue
                && $0.kind != Problem.Kind.peerUnreachable.rawValue
        }
    }

    /// Empty if the node gives no figures. Behind a load balancer, the samples may be of two nodes.
    var resources: [Resource] {
        guard let first, let last, let before = first.status.usage, let usage = last.status.usage,
            first.status.nodes.first?.name == last.status.nodes.first?.name,
            usage.cpuMilliseconds >= before.cpuMilliseconds
        else { return [] }
        let time = Double(max(1, (last.time - first.time) / TimeSpan.millisecond))
        func memory(_ name: String, _ used: Int, _ limit: Int) -> Resource {
            let megabyte = Double(1 << 20)
            return Resource(
                name: name, used: Double(used) / megabyte, limit: Double(limit) / megabyte,
                unit: "MB")
        }
        return [
            Resource(
                name: "CPU", used: Double(usage.cpuMilliseconds - before.cpuMilliseconds) / time,
                limit: Double(usage.cores), unit: "cores"),
            memory("memory", usage.residentBytes, usage.residentBytesMax),
            memory("memory of instances", usage.instanceBytes, usage.instanceBytesMax),
            Resource(
                name: "open files", used: Double(usage.files), limit: Double(usage.filesMax),
                unit: ""),
        ]
    }

    var tree: JSONTree {
        let figures = resources.map { resource in
            JSONTree.record([
                "name": .text(resource.name), "unit": .text(resource.unit),
                "used": .number(resource.used.shown), "limit": .number(resource.limit.shown),
                "headroom": .number(resource.headroom.shown),
            ])
        }
        return .record([
            "address": .text("\(address)"), "release": release.tree, "resources": .list(figures),
            "problems": problems.tree,
        ])
    }

    /// The rows NODE, RESOURCE, USED, LIMIT and HEADROOM.
    var rows: [[String]] {
        if resources.isEmpty { return [["\(address)", "gives no figures", "-", "-", "-"]] }
        return resources.map { resource in
            let figures = [resource.used, resource.limit].map { figure in
                let unit = figure == 1 && resource.unit == "cores" ? "core" : resource.unit
                return unit.isEmpty ? figure.shown : "\(figure.shown) \(unit)"
            }
            let over = resource.headroom >= Resource.headroomMax ? "over " : ""
            return ["\(address)", resource.name] + figures + [
                "\(over)\(resource.headroom.shown) times"
            ]
        }
    }
}

extension Double {
    /// With two significant digits, or as a whole number from 10 on.
    fileprivate var shown: String {
        let scale: Double = self >= 1 ? 10 : self >= 0.1 ? 100 : 1_000
        let rounded = self >= 10 ? self.rounded() : (self * scale).rounded() / scale
        return Int(exactly: rounded).map { "\($0)" } ?? "\(rounded)"
    }
}
