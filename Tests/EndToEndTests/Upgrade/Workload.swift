import Foundation
import Synchronization
import TestSupport

@testable import ProcessSupport

/// Providers that renew and consumers that poll, on threads of their own, while nodes come and go.
/// Every list that a consumer gets is judged.
final class Workload: Sendable {
    private struct State {
        var isOver = false
        /// Hosts that no list may have, because all nodes knew of their drain or removal.
        var removed: Set<String> = []
        var faults: [String] = []
        var lists: [UInt16: Int] = [:]
        var renewals = 0
    }

    private let ports: [UInt16]
    /// Hosts that every list must have.
    private let living: [String]
    private let state = Mutex(State())
    private let threads = DispatchGroup()

    /// `renewing`: further hosts that renew, and that may be drained.
    init(ports: [UInt16], living: [String], renewing: [String]) {
        (self.ports, self.living) = (ports, living)
        for port in ports {
            repeatUntilOver { [self] in try consume(at: port) }
            let share = (living + renewing).enumerated().filter {
                ports[$0.0 % ports.count] == port
            }
            repeatUntilOver { [self] in try renew(share.map(\.1), at: port) }
        }
    }

    var faults: [String] { state.withLock { $0.faults } }
    var renewals: Int { state.withLock { $0.renewals } }
    func lists(from port: UInt16) -> Int { state.withLock { $0.lists[port, default: 0] } }

    func expectGone(_ host: String) { state.withLock { _ = $0.removed.insert(host) } }

    func end() {
        state.withLock { $0.isOver = true }
        threads.wait()
    }

    private var isOver: Bool { state.withLock { $0.isOver } }

    /// An error means that the node is down, and is tried again.
    private func repeatUntilOver(_ work: @escaping @Sendable () throws -> Void) {
        threads.enter()
        Thread.detachNewThread { [self] in
            let end = ContinuousClock.now + .seconds(600)
            while !isOver, ContinuousClock.now < end {
                _ = Result(catching: work)
                _ = poll(nil, 0, 5)
            }
            threads.leave()
        }
    }

    /// Stays with one node, so that its very first list after each start is seen.
    private func consume(at port: UInt16) throws {
        let client = try HTTPClient(port: port)
        var latest = 0
        while !isOver {
            let removed = state.withLock { $0.removed }
            let target = "/discovery/polls?env=dev&appid=demo.app&latest_timestamp=\(latest)"
            let reply = try client.exchange(HTTPRequest.get(target, ["x1-bmspy-timeout: 1000"]))
            if try reply.code == -304 { continue }
            if try reply.code == -503 { return }
            do {
                let app = try reply.json["data"]["demo.app"]
                latest = try app["latest_timestamp"].int
                judge(Set(try app.hostnames), from: port, without: removed)
            } catch {
                return state.withLock { $0.faults.append("\(port) responds \(reply.text)") }
            }
        }
    }

    private func judge(_ list: Set<String>, from port: UInt16, without removed: Set<String>) {
        let (lacking, surplus) = (Set(living).subtracting(list), removed.intersection(list))
        state.withLock { state in
            state.lists[port, default: 0] += 1
            if lacking.isEmpty, surplus.isEmpty { return }
            state.faults.append("a list of \(port) lacks \(lacking), and has \(surplus)")
        }
    }

    /// Renews at the home node, or at the next one that runs. No provider registers again, so an
    /// instance that is lost stays lost.
    private func renew(_ hosts: [String], at home: UInt16) throws {
        for port in [home] + ports where !isOver {
            let attempt = Result {
                let client = try HTTPClient(port: port)
                for host in hosts {
                    let request = HTTPRequest.post("/discovery/renew", Form.key(host))
                    let code = try client.exchange(request).code
                    state.withLock { state in
                        state.renewals += 1
                        if code != 0 { state.faults.append("\(port) renews \(host) with \(code)") }
                    }
                }
            }
            if case .success = attempt { break }
        }
        // The pace of the providers.
        _ = poll(nil, 0, 200)
    }
}
