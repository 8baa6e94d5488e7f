import BenchSupport
import Glibc

/// Connections with one stream each, and how many messages they have got.
private final class StreamClients {
    let connections: Connections
    private var rests: [[UInt8]] = []

    init(_ node: Server, count: Int, app: String) throws {
        connections = try Connections()
        let greeting = Wire.preface + Wire.open(1) + Wire.request([app], on: 1)
        while connections.count < count {
            let first = connections.count
            try connections.open(min(Connections.connectBatch, count - first), port: node.port)
            rests += (first..<connections.count).map { _ in [] }
            for index in first..<connections.count { try connections.send(greeting, on: index) }
            try receive(connections.count - first)
        }
    }

    /// Waits for so many frames of data, each of which is one short message.
    func receive(_ count: Int, acknowledging: [UInt8] = []) throws {
        var (missing, start) = (count, now())
        while missing > 0 {
            try connections.receiveBytes(waitingMilliseconds: 10) { index, bytes in
                unsafe bytes.withUnsafeBufferPointer { unsafe rests[index] += $0 }
                try Wire.takeData(from: &rests[index]) { _ in
                    (missing, start) = (missing - 1, now())
                    if !acknowledging.isEmpty { try connections.send(acknowledging, on: index) }
                }
            }
            guard now() - start < 10_000_000_000 else {
                throw BenchError("\(missing) of \(count) messages are missing after 10 s")
            }
        }
    }
}

/// Scenarios of gRPC streams.
extension Bench {
    private static let settings = "[envoy]\nenabled = true"

    func streams() throws -> [Row] {
        try streamMemory() + (try [false, true].map(streamWake)) + (try streamFloods())
    }

    private func streamMemory() throws -> [Row] {
        let fleet = Fleet(app: "xds", host: "host", perApp: 20)
        let (node, count, more) = (try launcher.node(settings: Self.settings), options.waiters, 5)
        let admin = try node.admin
        try fill(node, fleet, count: 20 * (2 * more + 1))
        let apps = (0...2 * more).map(fleet.appName)
        let before = try node.residentBytes()
        let clients = try StreamClients(node, count: count, app: apps[0])
        var (sizes, waits) = ([Int](), count)
        let ownStreams = (1...more).flatMap { number -> [UInt8] in
            let id = 2 * number + 1
            return Wire.open(id) + Wire.request([apps[more + number]], on: id)
        }
        for bytes in [[], Wire.request(Array(apps[...more]), on: 1), ownStreams] {
            for first in stride(from: 0, to: bytes.isEmpty ? 0 : count, by: 100) {
                let batch = first..<min(count, first + 100)
                for index in batch { try clients.connections.send(bytes, on: index) }
                try clients.receive(batch.count * more)
                waits += batch.count * more
            }
            try Waiters.wait("\(waits) waits") { try Gauge.pollers(admin) == waits }
            sizes.append(try node.residentBytes())
        }
        clients.connections.reset()
        try node.stop()
        let rows = [
            ("a connection with one stream, \(count)", Double(sizes[0] - before), 20.0),
            ("a further app on that stream", Double(sizes[1] - sizes[0]) / Double(more), 1),
            ("a further app on a stream of its own", Double(sizes[2] - sizes[1]) / Double(more), 1),
        ]
        return rows.map { what, bytes, goal in
            Row(
                what: what, reach: "<= \(Int(goal)) KB of RSS each",
                measured: kilobytes(bytes / Double(count)),
                verdict: bytes / Double(count) <= goal * 1024 ? .reached : .missed)
        }
    }

    /// Streams and long polls take turns at one node. No poll asks again, so the goal is for
    /// streams that do not answer either: one generator sends for all clients, and that takes its
    /// time.
    private func streamWake(isAcknowledged: Bool) throws -> Row {
        let fleet = Fleet(app: "xds", host: "host")
        let (node, count) = (try launcher.node(settings: Self.settings), options.waiters)
        let (admin, control) = (try node.admin, Control(port: node.port))
        try fill(node, fleet, count: 20)
        var times: [(streams: Double, polls: Double)] = []
        for round in 0...options.rounds {
            try keep(node, fleet, count: 20)
            let since = try Self.timestamp(of: control.succeed(fleet.fetch).body)
            let polls = try Waiters(node, count: count, fleet.polls(since: since)) {
                try Gauge.pollers(admin)
            }
            let woken = try polls.wake(fleet.register(), 20 + round)
            polls.connections.reset()
            let clients = try StreamClients(node, count: count, app: fleet.appName(0))
            try Waiters.wait("all streams") { try Gauge.pollers(admin) == count }
            let start = now()
            try control.send(fleet.cancel, 20 + round)
            let answer = isAcknowledged ? Wire.request([fleet.appName(0)], on: 1) : []
            try clients.receive(count, acknowledging: answer)
            if round > 0 { times.append((Double(now() - start), woken.last)) }
            _ = try control.receive()
            clients.connections.reset()
            try Waiters.wait("no pollers") { try Gauge.pollers(admin) == 0 }
        }
        try node.stop()
        let ratio = Estimate(times.map { $0.streams / max(1, $0.polls) })
        return Row(
            what: "a change reaches \(count) streams, app of 20"
                + (isAcknowledged ? ", each acknowledges" : ""),
            reach: isAcknowledged ? "stated" : "within 1.5x of as many long polls",
            measured: "last \(duration(median(times.map(\.streams))));"
                + " long polls \(duration(median(times.map(\.polls))))",
            ratio: ratio.text, verdict: isAcknowledged ? .shown : ratio.verdict(atMost: 1.5))
    }

    private func streamFloods() throws -> [Row] {
        let ids = (0..<900).map { 2 * $0 + 1 }
        let floods = [
            ("resets", ids.flatMap { Wire.open($0) + Wire.frame(3, on: $0, Wire.word(8)) }),
            ("pings", (ids + ids).flatMap { _ in Wire.frame(6, Wire.word(0) + Wire.word(0)) }),
            (
                "CONTINUATION frames",
                Wire.open(1, flags: 0) + ids.flatMap { _ in Wire.frame(9, on: 1, []) }
            ),
        ]
        let count = options.smoke ? 5 : 1_000
        return try floods.map { what, frames in
            let bytes = Wire.preface + frames
            return try floodRow(
                "\(count) connections of HTTP/2 with \(what)", milliseconds: 100, count: count,
                settings: Self.settings
            ) { _, descriptor in
                _ = unsafe send(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL))
            }
        }
    }
}
