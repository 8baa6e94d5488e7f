import DiscoveryCore
import DiscoveryHTTP
import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryCommands

/// Programs write and read while nodes fail, the disk fills, and `forward` is killed.
struct AgentPropertyTests {
    private final class Program {
        let name: String
        /// The port of each write since the last acknowledged one; 0 for a deregistration.
        var candidates = [0]
        var write: (exchange: AgentWorld.Exchange, port: Int, sent: Instant)?
        var read: (exchange: AgentWorld.Exchange, sent: Instant)?
        var index: Int64 = 0

        init(_ name: String) { self.name = name }
    }

    private final class Run {
        let world = AgentWorld()
        let (services, providers) = (
            ["s1", "s2", "s3"].map(Program.init), ["p1", "p2"].map(Program.init)
        )
        var random: SplitMix64
        var ports: [String: Int] = [:]
        var index: Int64 = 2
        var lastPort = 0
        var applied: Set<Int> = []
        var savedLists: [ListKey: RememberedList] = [:]
        var rememberedCount = 0

        init(seed: UInt64) {
            random = SplitMix64(seed: seed)
            world.registry = { [unowned self] in carryOut($0) }
        }

        private func carryOut(_ request: AgentRequest) -> AgentResponse? {
            if request.method == .get {
                let isHeld = request.consulIndex == index && request.query["wait"] != "1ms"
                return isHeld ? nil : .consul(index: index)
            }
            let name = request.query["name"] ?? ""
            let port = Int(request.query["port"] ?? "") ?? 0
            if request.route == .renew {
                let provider = providers.first { $0.name == name }
                // The agent's own heartbeat has the port of the registration that it follows.
                let expected = port == 0 ? provider?.candidates ?? [] : [port]
                let isOwn = ports[name].map(expected.contains)
                #expect(isOwn != false, "a heartbeat renews the record of a predecessor")
                return .native(isOwn == nil ? -404 : 0)
            }
            #expect(port == 0 || applied.insert(port).inserted, "a registration is repeated")
            (ports[name], index) = (port == 0 ? nil : port, index + 1)
            return request.route == nil ? AgentResponse() : .native(0)
        }

        func write(_ program: Program, isRemoval: Bool) {
            lastPort += 1
            let (name, port) = (program.name, isRemoval ? 0 : lastPort)
            let query = "?name=\(name)&port=\(port)"
            program.candidates.append(port)
            let token: Headers = pick([[:], [:], ["Discovery-Token": "of a script"]])
            let exchange =
                if name.hasPrefix("p") {
                    lease(isRemoval ? .cancel : .register, name, query, token)
                } else if isRemoval {
                    world.put("service/deregister/\(name)\(query)", "", token)
                } else {
                    world.put("service/register\(query)", #"{"Name":"\#(name)"}"#, token)
                }
            program.write = (exchange, port, world.now)
        }

        private func lease(
            _ route: Route, _ name: String, _ query: String, _ headers: Headers = [:]
        ) -> AgentWorld.Exchange {
            let form = "env=dev&zone=z&appid=a&hostname=\(name)&status=1&addrs=http://h"
            return world.send(
                AgentRequest(.post, route.path + query, headers: headers, body: Array(form.utf8)))
        }

        func renew(_ provider: Program) {
            guard provider.write == nil else { return }
            // A client with a lease repeats a write that has failed.
            if provider.candidates.count > 1 {
                return write(provider, isRemoval: provider.candidates.last == 0)
            }
            if provider.candidates == [0] { return }
            let exchange = lease(.renew, provider.name, "?name=\(provider.name)")
            if exchange.response?.isNotFound == true { write(provider, isRemoval: false) }
            world.leave(exchange)
        }

        func observe() {
            for program in services + providers {
                if let (exchange, port, sent) = program.write {
                    // A write may wait for an earlier one, which has its time at each node.
                    #expect(world.now - sent < 11 * TimeSpan.second, "a write gets no response")
                    if exchange.response?.isSuccess == true { program.candidates = [port] }
                    if exchange.response != nil { program.write = nil }
                }
                guard let response = program.read?.exchange.response else { continue }
                if program.read?.exchange.age != nil { rememberedCount += 1 }
                program.read = nil
                #expect(!response.isSuccess || response.index ?? 0 >= max(2, program.index))
                program.index = response.index ?? program.index
            }
        }

        private func pick<Item>(_ items: [Item]) -> Item {
            items[Int.random(in: items.indices, using: &random)]
        }

        func act() {
            let program = pick(services + providers)
            let states: [AgentWorld.NodeState] = [
                .up, .up, .up, .killed, .frozen, .unable, .waiting, .proxy(404), .proxy(500),
            ]
            switch Int.random(in: 0..<100, using: &random) {
            case 0..<4: world.setAll(pick(states))
            case 4..<7:
                world.states[Int.random(in: 0...1, using: &random)] = pick(states)
            case 7: world.isDiskFull.toggle()
            case 8:
                // Leases mend the loss of a write that the disk has not taken, but not at once.
                guard world.agent.writes.all.allSatisfy({ $0.duty != .kept || $0.isSaved }) else {
                    break
                }
                world.restart(with: savedLists)
                for each in services + providers { (each.write, each.read) = (nil, nil) }
            case 9..<13:
                for (key, list, _) in world.agent.lists.takeChanges() { savedLists[key] = list }
            case 13..<35 where program.write == nil:
                write(program, isRemoval: Int.random(in: 0..<3, using: &random) == 0)
            case 35..<40 where !program.name.hasPrefix("p"):
                if let write = program.write.take() { world.leave(write.exchange) }
            case 40..<55 where program.name.hasPrefix("p"): renew(program)
            case 55..<75 where program.read == nil:
                let target = "/v1/health/service/\(program.name)?index=\(program.index)&wait=3s"
                program.read = (world.get(target), world.now)
            case 75..<78: program.index = program.read == nil ? 0 : program.index
            default: world.wait(Int.random(in: 1...8, using: &random) * 100 * TimeSpan.millisecond)
            }
            observe()
            let written = world.calls.values.filter {
                $0.request.isWrite && $0.request.route != .renew
            }
            .map { $0.request.query["name"] }
            #expect(Set(written).count == written.count, "two writes of a service are under way")
        }
    }

    @Test func `no acknowledged write is lost or repeated, and no list goes back`() {
        var (remembered, outages) = (0, 0)
        for seed in 1...Rounds.of(UInt64(200)) {
            let run = Run(seed: seed)
            for _ in 0..<400 { run.act() }
            run.world.setAll(.up)
            for _ in 0..<5 {
                run.world.wait(seconds: 1)
                run.observe()
                run.providers.forEach(run.renew)
            }
            for program in run.services + run.providers {
                #expect(program.candidates.contains(run.ports[program.name] ?? 0), "seed \(seed)")
            }
            #expect(run.world.agent.writes.all.isEmpty && run.world.disk.isEmpty, "seed \(seed)")
            for life in run.world.log.split(separator: "restart") {
                let ends = life.filter {
                    $0.contains("last lists") || $0.contains("after an outage")
                }
                .map { $0.contains("after an outage") }
                #expect(ends == ends.indices.map { $0 % 2 == 1 }, "seed \(seed)")
                outages += ends.count / 2
            }
            remembered += run.rememberedCount
        }
        #expect(remembered > 20 && outages > 20)
    }
}
