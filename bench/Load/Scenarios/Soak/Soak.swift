import BenchSupport
import Glibc

/// Ordinary production for a long time: renewals, checks, long polls, streams and deploys, while
/// nodes are killed.
final class Soak {
    private static let renewalInterval: Int64 = 30_000_000_000
    private static let deployInterval: Int64 = 50_000_000
    /// A list may be so old: a second of pacing, and three nodes that share a core.
    private static let grace: Int64 = 5_000_000_000
    /// Each deploy has a lane. The first lane has the large apps.
    private static let laneCount = 5

    private let cluster: SoakCluster
    private var apps: [SoakApp]
    private let largeCount: Int
    private var consumers: [SoakConsumer] = []
    private let epoll = bench_epoll()
    /// The renewals of one interval: an app, and a position in its hosts.
    private let places: [(app: Int, offset: Int)]
    private var unsettled: ArraySlice<(due: Int64, app: Int, hosts: Range<Int>)> = []
    /// The last compressed list of each app, which most of its consumers get too.
    private var decoded: [Int: (body: [UInt8], reader: SoakConsumer)] = [:]
    private let start: Int64
    /// When the last consumer sent its first poll. Its first list has `grace` too.
    private var connected: Int64 = 0
    private var lastAudit: Int64 = 0
    /// The longest time for which a consumer kept a cancelled host, until `takeDelays`.
    private var delays: [SoakConsumer.Kind: Int64] = [:]
    private(set) var renewals = 0
    private(set) var replacements = 0
    private(set) var lists = 0
    /// The part of `lists` that streams have got.
    private(set) var streamedLists = 0

    /// A tenth of the instances is in ten large apps, which have three tenths of the consumers.
    /// Every tenth app has checks, which call `checkPort`. Every seventh consumer has a stream.
    init(_ cluster: SoakCluster, instances: Int, consumers count: Int, checkPort: UInt16) throws {
        self.cluster = cluster
        largeCount = 10
        let sizes =
            Array(repeating: instances / 100, count: largeCount)
            + Array(repeating: 20, count: instances / 10 * 9 / 20)
        apps = sizes.enumerated().map {
            SoakApp(number: $0, size: $1, checkPort: $0 % 10 == 0 ? checkPort : nil)
        }
        places = apps.enumerated().flatMap { app in app.element.hosts.map { (app.offset, $0) } }
        for first in stride(from: 0, to: places.count, by: SoakCluster.writesMax) {
            let batch = first..<min(first + SoakCluster.writesMax, places.count)
            try cluster.write(
                batch.map { [apps, places] in
                    (apps[places[$0].app].request("register", host: places[$0].offset), $0)
                })
        }
        for (index, request) in apps.compactMap(\.hangingRegister).enumerated() {
            try cluster.write([(request, index)])
        }
        // The first lists must be whole, so no register may still be on its way to a peer.
        try cluster.waitUntilAllList(apps)
        start = now()
        for index in 0..<count {
            let isLarge = index < count * 3 / 10
            let app =
                isLarge ? index / 6 % largeCount : largeCount + index % (apps.count - largeCount)
            let kind: SoakConsumer.Kind =
                index % 7 == 0 ? .stream : index % 2 == 0 ? .deltas : .gzip
            consumers.append(SoakConsumer(app: app, kind: kind, home: index))
            try connect(index)
            if index % 100 == 0 { try receive() }
        }
        connected = now()
    }

    deinit { close(epoll) }

    func run(seconds: Double) throws {
        let end = now() + Int64(seconds * nanosecondsPerSecond)
        while now() < end {
            let passed = now() - start
            try renew(
                upTo: Int(Double(passed) / Double(Self.renewalInterval) * Double(places.count)))
            if Int64(replacements) * Self.deployInterval < passed { try replaceHost() }
            try receive()
            while let change = unsettled.first, change.due < now() {
                apps[change.app].settled = unsettled.removeFirst().hosts
            }
            if passed - lastAudit > 500_000_000 {
                lastAudit = passed
                cluster.lookForStarted()
                try audit()
            }
        }
    }

    /// A host keeps its place among the renewals while the hosts around it are replaced.
    private func renew(upTo due: Int) throws {
        // Late renewals would get instances evicted, which is no fault of the nodes.
        guard due - renewals < places.count else { throw BenchError("the generator is too slow") }
        let batch = renewals..<max(renewals, min(due, renewals + SoakCluster.writesMax))
        try cluster.write(
            batch.map { number in
                let index = number * Numbers.scattered % places.count
                let (app, offset) = (apps[places[index].app], places[index].offset)
                let (first, size) = (app.hosts.lowerBound, app.hosts.count)
                let host = first + (offset + size - first % size) % size
                return (app.request("renew", host: host), index)
            })
        renewals = batch.upperBound
    }

    private func replaceHost() throws {
        let (lane, step) = (replacements % Self.laneCount, replacements / Self.laneCount)
        let app =
            lane == 0
            ? step / apps[0].hosts.count % largeCount
            : largeCount + (step / 20 * Self.laneCount + lane) % (apps.count - largeCount)
        let old = apps[app].hosts
        try cluster.write([(apps[app].request("register", host: old.upperBound), step)])
        try cluster.write([(apps[app].request("cancel", host: old.lowerBound), step + 1)])
        apps[app].hosts = old.lowerBound + 1..<old.upperBound + 1
        unsettled.append((now() + Self.grace, app, apps[app].hosts))
        replacements += 1
    }

    /// Finds consumers that have missed a change, which no response would show.
    private func audit() throws {
        guard now() - connected > Self.grace else { return }
        let part = Int(lastAudit / 500_000_000) % 10
        for index in stride(from: part, to: consumers.count, by: 10) {
            let consumer = consumers[index]
            try apps[consumer.app].verify(consumer.list, "is kept by \(consumer)")
            noteDelay(of: consumer)
        }
    }

    private func noteDelay(of consumer: SoakConsumer) {
        let missed = unsettled.first {
            $0.app == consumer.app && consumer.list.contains($0.hosts.lowerBound - 1)
        }
        guard let missed else { return }
        let delay = now() - (missed.due - Self.grace)
        delays[consumer.kind] = max(delay, delays[consumer.kind] ?? 0)
    }

    /// The longest delay in seconds that an audit has found since the last call, for each kind.
    func takeDelays() -> [(kind: SoakConsumer.Kind, seconds: Double)] {
        defer { delays = [:] }
        return SoakConsumer.Kind.allCases.map {
            ($0, Double(delays[$0] ?? 0) / nanosecondsPerSecond)
        }
    }

    // MARK: Consumers

    private func receive() throws {
        var ready = [Int32](repeating: 0, count: 256)
        let count = unsafe bench_wait(epoll, &ready, Int32(ready.count), 1)
        for index in ready.prefix(Int(max(0, count))).map(Int.init) {
            guard let control = consumers[index].control, cluster.isUp[consumers[index].node] else {
                try connect(index)
                continue
            }
            let isStream = consumers[index].kind == .stream
            try isStream ? receiveStream(at: index) : take(control.receive(), at: index)
            if consumers[index].node != cluster.node(for: consumers[index].home) {
                try connect(index)
            } else if !isStream {
                try control.send(consumers[index].poll(apps[consumers[index].app].name))
            }
        }
    }

    private func receiveStream(at index: Int) throws {
        let name = apps[consumers[index].app].name
        for message in try consumers[index].receiveMessages() {
            try consumers[index].take(endpoints: message, of: name)
            try consumers[index].subscribe(to: name)
            streamedLists += 1
            try judgeList(at: index)
        }
    }

    private func take(_ reply: Reply, at index: Int) throws {
        let (app, body) = (consumers[index].app, reply.body)
        if !body.starts(with: [0x1F, 0x8B]) {
            try consumers[index].take(body, of: apps[app].name)
        } else if consumers[index].kind == .gzip, let known = decoded[app], known.body == body {
            (consumers[index].list, consumers[index].position) = (
                known.reader.list, known.reader.position
            )
        } else {
            try consumers[index].take(body.gunzipped(), of: apps[app].name)
            var reader = consumers[index]
            reader.control = nil
            if reader.kind == .gzip { decoded[app] = (body, reader) }
        }
        try judgeList(at: index)
    }

    private func judgeList(at index: Int) throws {
        let consumer = consumers[index]
        lists += 1
        try apps[consumer.app].verify(consumer.list, "came to \(consumer)")
    }

    /// Like the Go SDK, a consumer forgets its timestamp when it moves. It keeps its cursor, which
    /// the other node must not take for one of its own. A stream keeps its version, as gRPC does.
    private func connect(_ index: Int) throws {
        let node = cluster.node(for: consumers[index].home)
        let control = Control(port: cluster.nodes[node].port)
        (consumers[index].node, consumers[index].control) = (node, control)
        try control.connect()
        let name = apps[consumers[index].app].name
        if consumers[index].kind == .stream {
            consumers[index].unread = ([], [])
            try consumers[index].subscribe(to: name, after: Wire.preface + Wire.open(1))
        } else {
            consumers[index].position.latest = 0
            try control.send(consumers[index].poll(name))
        }
        guard bench_watch(epoll, control.descriptor, Int32(index)) == 0 else {
            throw BenchError("cannot watch a consumer")
        }
    }
}

extension Bench {
    /// More growth than this between the second and the last third of the run is a leak.
    private static let growthMax = 1.05

    /// Nine periods. In each, one node is killed and is down for a tenth of the period.
    func soak() throws -> [Row] {
        let cluster = try SoakCluster(launcher)
        do {
            return try soak(cluster)
        } catch {
            let logs = cluster.nodes.map { "the node on port \($0.port):\n\($0.logTail)" }
            throw BenchError("\(error)\n\(logs.joined(separator: "\n"))")
        }
    }

    private func soak(_ cluster: SoakCluster) throws -> [Row] {
        let service = try launcher.baseline(body: Array("ok".utf8), hold: true)
        defer { service.crash() }
        let soak = try Soak(
            cluster, instances: options.scale, consumers: options.waiters, checkPort: service.port)
        Console.progress("  all instances and consumers are in")
        let (period, periods) = options.smoke ? (1, 3) : (Double(options.minutes) * 60 / 9, 9)
        let (start, cpu) = (now(), cluster.nodes[0].cpuNanoseconds())
        var samples: [SoakCluster.Sample] = []
        var delayMax = 0.0
        for round in 0..<periods {
            let victim = 1 + round % 2
            try soak.run(seconds: period / 10)
            cluster.kill(victim)
            try soak.run(seconds: period / 10)
            try cluster.start(victim)
            try soak.run(seconds: period * 0.8)
            while !cluster.isUp[victim],
                now() - start < Int64(Double(round + 1) * period + 30) * 1_000_000_000
            {
                try soak.run(seconds: 0.1)
            }
            guard cluster.isUp[victim] else { throw BenchError("a node did not come back") }
            samples.append(try cluster.sample())
            Console.progress("  period \(round + 1) of \(periods): \(samples[round])")
            let delays = soak.takeDelays()
            delayMax = delays.map(\.seconds).reduce(delayMax, max)
            let texts = delays.map { "\($0.kind) \(decimal($0.seconds)) s" }
            Console.progress("    longest delays: \(texts.joined(separator: ", "))")
        }
        let share = 100 * Double(cluster.nodes[0].cpuNanoseconds() - cpu) / Double(now() - start)
        let runs = try Gauge.sum(of: "discovery_check_runs_total", cluster.nodes[0].admin)
        guard runs > 0, soak.streamedLists > 0 else { throw BenchError("no check or stream ran") }
        try Server.stop(cluster.nodes)
        let work = Row(
            what: "soak, \(options.scale) instances, \(options.waiters) consumers",
            reach: "no wrong list",
            measured: "\(soak.lists) responses, \(soak.streamedLists) of them on streams, "
                + "\(soak.replacements) hosts replaced, \(soak.renewals) renewals, "
                + "\(periods) kills, longest delay \(decimal(delayMax)) s; "
                + "the first node ran \(runs) checks, and used "
                + "\(decimal(share, places: 1)) % of a core", verdict: .reached)
        return [
            work, growth(of: "memory, MB", samples.map { Double($0.memory) / 1e6 }),
            growth(of: "descriptors", samples.map { Double($0.descriptors) }),
            growth(of: "store, MB", samples.map { Double($0.store) / 1e6 }),
        ]
    }

    private func growth(of what: String, _ values: [Double]) -> Row {
        let third = values.count / 3
        let ratio = median(values.suffix(third)) / median(Array(values[third..<2 * third]))
        return Row(
            what: what, reach: "last third <= \(Self.growthMax) of the second",
            measured: values.map { decimal($0, places: 0) }.joined(separator: ", "),
            ratio: decimal(ratio), verdict: ratio <= Self.growthMax ? .reached : .missed)
    }
}
