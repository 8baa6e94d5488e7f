import DiscoveryCore

/// What the process around a node does with its store at a start.
extension World {
    func hasStore(_ host: Host) -> Bool {
        options.faults.contains(.stores)
            && !Backstory.isWithoutStore(host, among: hosts.count, options)
    }

    /// Whether the host's store must have what its node has known since `time`. guarantees.md
    /// demands a store, and excepts what a node had no time to write.
    func hasSaved(since time: TimeSpan, at host: Host) -> Bool {
        hasStore(host) && !options.faults.contains(.lostStores) && !host.disk.isLost
            && host.defect != .hungDisk
            && host.lastStep - max(time, host.resumed) >= 2 * TimeSpan.second
    }

    /// Whether a stopping process would still let its store catch up, as `Daemon.stop` does.
    func awaitsStore(_ host: Host) -> Bool {
        hasStore(host) && host.defect != .hungDisk && host.own?.node.unsavedCount != 0
    }

    func firstInputs(of host: Host) -> [Input] {
        guard hasStore(host) else { return [.started] }
        guard var head = host.disk.stored else { return inputsAfterVerdict(of: host) }
        head.rows = []
        return [.storeFound(head)]
    }

    /// An operator deletes a foreign store, and starts the node again.
    func follow(_ verdict: StoreVerdict, at host: Host) {
        guard host.isRunning, !host.isStopping else { return }
        trace.add(now, host.name, "store", "\(verdict)")
        lastChange = now
        correctBootClock(of: host)
        see(.judged(host, verdict))
        if verdict != .load { host.disk = Disk() }
        if verdict == .outdated { host.disk.isLost = true }
        var batch = Batch()
        batch.inputs = inputsAfterVerdict(of: host)
        step(host, batch)
    }

    private func inputsAfterVerdict(of host: Host) -> [Input] {
        [.storeLost(host.disk.isLost), .restored(host.disk.stored), .started]
    }

    /// In a world with a past, a machine may boot with a clock that is a year behind.
    func setBootClock(of host: Host) {
        guard !options.faults.isDisjoint(with: [.oldStores, .longOutage]), host.disk.stored != nil,
            (options.seed / 4 + UInt64(host.index)).isMultiple(of: 4), host.incarnation == 1,
            seeds(of: host).contains(where: { $0 !== host })
        else { return }
        host.bootError = -400 * TimeSpan.day
        host.clock.wallOffset += host.bootError
        queue.push(.fault(.correctBootClock(host.index)), at: now + 3 * TimeSpan.second)
    }

    func correctBootClock(of host: Host) {
        host.clock.wallOffset += -host.bootError
        host.bootError = .zero
    }
}
