import DiscoveryCore

extension World {
    func apply(_ fault: Fault) {
        // All faults have ended. Of what was planned for later, only these still happen.
        if phase != .faults {
            switch fault {
            case .start, .pause(_, isPaused: false), .act, .stepWall, .correctBootClock: break
            default: return
            }
        }
        defer { see(.rewired) }
        switch fault {
        case .firewall(let from, let to, let isOn):
            trace.add(now, hosts[from].name, isOn ? "blocked" : "let", "to call \(hosts[to].name)")
            network.firewall(from: from, to: to, isOn: isOn)
        case .cutMachine(let provider, let host, let isCut):
            trace.add(now, "p\(provider)", isCut ? "cut" : "mended", "at \(hosts[host].name)")
            network.cut(machine: provider, from: host, isCut: isCut)
        case .cut(let from, let to, let isCut):
            trace.add(
                now, hosts[from].name, isCut ? "cut" : "mended", "towards \(hosts[to].name)")
            network.cut(from: from, to: to, isCut: isCut)
        case .cutZone(let from, let to, let isCut):
            trace.add(
                now, Host.zoneName(from), isCut ? "cut" : "mended",
                "towards \(Host.zoneName(to))")
            network.cutZone(from: from, to: to, isCut: isCut)
        case .thinLinks:
            trace.add(now, "", "thin", "are the links between zones")
            slowLinks?.thinSince = now
        case .power(let loss, let isOff): switchPower(loss, isOff: isOff)
        case .crash(let host): end(hosts[host])
        case .stop(let host): if !hosts[host].isPaused { stop(hosts[host]) }
        case .start(let host): start(hosts[host])
        case .loseStore(let host):
            trace.add(now, hosts[host].name, "store", "is deleted")
            hosts[host].disk.isDoomed = true
        case .alterStore(let host, let fate):
            trace.add(now, hosts[host].name, "store", "is \(fate)")
            hosts[host].disk.suffer(fate)
        case .replaceTool:
            let content = Names.content(provider: 0, revision: 0)
            let registration = Registration(key: LateStore.tool, content: content, status: .up)
            take(.register(registration), at: hosts[0])
        case .pause(let host, let isPaused): pause(hosts[host], isPaused: isPaused)
        case .halfOpen(let host, let isHalfOpen):
            trace.add(now, hosts[host].name, isHalfOpen ? "half-open" : "whole", "")
            hosts[host].isHalfOpen = isHalfOpen
        case .damage(let host, let defect):
            trace.add(now, hosts[host].name, "broken", "\(defect)")
            hosts[host].defect = defect
        case .slow(let host, let delay):
            trace.add(now, hosts[host].name, "slow", "by \(Trace.text(delay)) s")
            hosts[host].extraDelay = delay
        case .stepWall(let host, let step):
            trace.add(now, hosts[host].name, "clock", "steps by \(Trace.text(step)) s")
            hosts[host].clock.wallOffset += step
        case .correctBootClock(let host): correctBootClock(of: hosts[host])
        case .schedule(let host, let app, let revision):
            rollOut(revision, of: app, to: hosts[host])
        case .drain(let host, let provider, let length):
            drain(providers[provider].key, for: length, askedBy: hosts[host])
        case .steer(let host, let request): steer(request, askedBy: hosts[host])
        case .tenant(let index, let action, let host):
            carryOut(action, of: Tenant(index, options), at: hosts[host])
        case .migrant(let action, let host): carryOut(action, at: hosts[host])
        case .keptWrite(let write, let host): deliver(write, at: hosts[host])
        case .mover(let action, let host): carryOut(action, at: hosts[host])
        case .successor(let action, let host): carryOut(action, at: hosts[host])
        case .neighbour(let action, let host): carryOut(action, at: hosts[host])
        case .mishap(let mishap, let lot, let host): carryOut(mishap, lot: lot, at: hosts[host])
        case .restartProxy: for index in providers.indices { hangUp(index) }
        case .act(let provider, let action): act(provider, action)
        }
    }

    /// The number of every request of an operator. Nobody else has it.
    static let operatorRequest = RequestID(.max)

    private func drain(_ key: InstanceKey, for length: TimeSpan?, askedBy host: Host) {
        guard host.own != nil, host.isListening, !host.isPaused else { return }
        let request = DrainRequest(
            env: Names.env, appid: Array(key.packed[key.appid.range]),
            zone: Array(key.packed[key.zone.range]),
            hostname: Array(key.packed[key.hostname.range]), length: length,
            reason: Array("test".utf8), isForced: true)
        trace.add(
            now, host.name, length == nil ? "undrains" : "drains",
            Names.text(key) + (length.map { " for \(Trace.text($0)) s" } ?? ""))
        see(.ordered(key, length: length))
        lastChange = now
        take(.drain(request), at: host)
    }

    func take(_ action: Operation, at host: Host) {
        var batch = Batch()
        batch.inputs.append(.requested(World.operatorRequest, action))
        actingHost = host
        step(host, batch)
        actingHost = nil
    }

    /// Gives a host a new revision of a scheduler file. An older revision that comes late does not
    /// replace a newer one.
    private func rollOut(_ revision: Int, of app: Int, to host: Host) {
        guard revision > host.schedules[app] ?? 0 else { return }
        host.schedules[app] = revision
        trace.add(now, host.name, "schedule", "of app.\(app), revision \(revision)")
        readSchedule(of: app, on: host)
    }

    /// A node that is paused finds the file once it goes on.
    func readSchedule(of app: Int, on host: Host) {
        if host.isPaused {
            return host.inbox.append(.fileChanged(host: host.index, app: app))
        }
        guard let own = host.own, let revision = host.schedules[app] else { return }
        let schedule = Names.schedule(revision: revision)
        let held = own.node.held(Names.app(app))
        if held == nil || held?.schedule != schedule {
            if held != nil { lastChange = now }
            see(.scheduled(host, Names.app(app)))
        }
        var batch = Batch()
        batch.inputs.append(.scheduled([Scheduled(app: Names.app(app), schedule: schedule)]))
        step(host, batch)
    }

    /// Whether the client has hung up while the node was paused. The server does not carry out such
    /// a request, because its connection is closed.
    private func isGivenUp(_ event: Event) -> Bool {
        guard case .arrived(_, let message) = event,
            case .provider(let index, let serial) = message.sender
        else { return false }
        return providers[index].serial != serial
    }

    private func pause(_ host: Host, isPaused: Bool) {
        guard host.isRunning, host.isPaused != isPaused else { return }
        trace.add(now, host.name, isPaused ? "paused" : "resumed", "")
        host.isPaused = isPaused
        guard !isPaused else { return }
        host.resumed = now
        let inbox = host.inbox
        host.inbox = []
        for event in inbox where !isGivenUp(event) { handle(event) }
        host.tickAt = nil
        schedule(host)
    }
}
