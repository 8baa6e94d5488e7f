import Glibc

/// One of the two servers of a comparison, with its load.
struct Side {
    /// A server needs this moment to go to sleep. The kernel's account of its CPU time lags by up
    /// to a tick until then.
    private static let pauseMicroseconds: UInt32 = 200
    /// Longer than a tick, so a server that works meanwhile shows in its CPU time.
    private static let settleMicroseconds: UInt32 = 5_000
    /// A server that uses less CPU time than this between two readings is idle.
    private static let idleNanoseconds: Int64 = 100_000

    let server: Server
    /// The other nodes of its cluster, whose CPU time counts too.
    var companions: [Server] = []
    /// Keeps the server busy for one slice, and takes the responses that are then under way.
    var load: (_ seconds: Double) throws -> Outcome
    /// The cores that the server runs on.
    var cores = 1
    /// Of a server that works on after its responses: whether that work is done.
    var isSettled: (() throws -> Bool)?
    /// Undoes a slice, untimed.
    var undo: (() throws -> Void)?
    var openLoop: ((_ rate: Double, _ seconds: Double) throws -> Outcome)?

    var servers: [Server] { [server] + companions }

    /// The server's CPU time, once it has done what the last requests have caused.
    func cpuAtRest() throws -> Int64 {
        guard let isSettled else {
            usleep(Self.pauseMicroseconds)
            return servers.cpuNanoseconds
        }
        var (cpu, asked, vainQuestions) = (server.cpuNanoseconds(), Int64(0), Int64(0))
        try Waiters.wait("\(server.name) to finish its work") {
            let before = cpu
            usleep(Self.settleMicroseconds)
            cpu = server.cpuNanoseconds()
            // A question costs the server as much as dozens of requests. So it comes after the
            // reading, and is repeated only when the server has worked again.
            guard cpu - before < Self.idleNanoseconds, cpu - asked > Self.idleNanoseconds else {
                return false
            }
            let isDone = try isSettled()
            usleep(Self.settleMicroseconds)
            asked = server.cpuNanoseconds()
            if !isDone { vainQuestions += 1 }
            return isDone
        }
        // The last question has met an idle server, and so shows what each earlier one has cost.
        return cpu - vainQuestions * (asked - cpu)
    }
}

extension Bench {
    /// One request over and over, on connections that stay open between the slices. `code`: nil
    /// for another protocol than the native one.
    func side(
        _ server: Server, _ request: RequestTemplate, _ numbers: Numbers, code: Int? = 0
    ) throws -> Side {
        var generator = try Generator(server, connections: options.connections, numbers)
        generator.expectedCode = code
        // A slice goes on where the last one ended, or the same few instances would stay in cache.
        var sent = 0
        var side = Side(server: server) { seconds in
            let outcome = try generator.closedLoop(request, from: sent, until: .seconds(seconds))
            sent += outcome.answers
            return outcome
        }
        side.openLoop = { try generator.openLoop(request, rate: $0, seconds: $1) }
        return side
    }

    /// Registers of hosts never seen before, in the apps of `fleet`. A slice has a fixed number of
    /// them, so that the apps of both sides grow alike. `holds`: what the first app has without
    /// them; nil for the baseline, which has nothing to check or cancel.
    func registering(at server: Server, _ fleet: Fleet, holds: Int?) throws -> Side {
        let count = options.registers
        let generator = try Generator(
            server, connections: options.connections, Numbers(count: count))
        var (added, slices) = (fleet, 0)
        var side = Side(server: server) { _ in
            slices += 1
            added.host = "slice\(10_000 + slices)"
            return try generator.closedLoop(added.register(), until: .requests(count))
        }
        // Otherwise a store would write the last registers during the untimed cancels. The baseline
        // gets the same pauses.
        let admin = holds == nil ? nil : try server.admin
        side.isSettled = {
            try admin.map { try Gauge.sum(of: "discovery_store_unsaved", $0) == 0 } ?? true
        }
        guard let holds else { return side }
        side.undo = {
            // Only while warming up: the list of a large app would empty the processor's caches.
            let isChecked = slices == 1
            if isChecked { try verify(fleet, holds: holds + min(count, fleet.perApp), in: server) }
            _ = try generator.closedLoop(added.cancel, until: .requests(count))
            if isChecked { try verify(fleet, holds: holds, in: server) }
        }
        return side
    }
}
