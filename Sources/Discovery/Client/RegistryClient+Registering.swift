internal import DiscoveryText

#if Integrations
internal import Logging
#endif

/// Registers this program, renews its instances, and cancels them at the end.
extension RegistryClient {
    /// Registers an instance of this program, and keeps it registered while `run` runs.
    ///
    /// Registering an app again replaces what was registered. Throws if no node takes the instance,
    /// or if the client has ended. To register a program for as long as it runs, use
    /// `ClientConfiguration.registrations`: then no node has to answer at the start.
    public func register(_ registration: Registration) async throws {
        let appID = registration.appID
        try await inTurn(appID) {
            if isLeaving { throw DiscoveryError.ended }
            // Until a node answers, it is unknown whether the instance is registered.
            var isUncertain = !possiblyRegistered.insert(appID).inserted
            do {
                try await ask(
                    { try await $0.register(registration, at: $1) },
                    orElse: {
                        isUncertain = true
                        // The node may have replaced the earlier registration: send it again.
                        registrations[appID]?.needsRegister = true
                    })
            } catch let error as DiscoveryError {
                if case .refused = error, !isUncertain { possiblyRegistered.remove(appID) }
                throw error
            }
            possiblyRegistered.remove(appID)
            keepRegistered(registration, needsRegister: false)
        }
        logger.info("registered", metadata: ["appid": "\(appID)"])
        if !isRunning {
            logger.warning("registered, but the lease is not renewed until you call run()")
        }
        // The client began to end while the register was under way.
        if isLeaving {
            await leave(appID)
            throw DiscoveryError.ended
        }
    }

    /// Stores a registration, and starts a task that renews it. `needsRegister`: whether the task
    /// has to register it first.
    func keepRegistered(_ registration: Registration, needsRegister: Bool) {
        registrationCount += 1
        registrations[registration.appID] = KeptRegistration(
            registration: registration, needsRegister: needsRegister, number: registrationCount)
        newRegistrations.continuation.yield(
            NewRegistration(appID: registration.appID, number: registrationCount))
    }

    /// Changes the status or the metadata of an instance that this program has registered.
    ///
    /// Metadata with other keys stays as it is. If `update` throws, nothing changes: if a node made
    /// the change but its answer was lost, the client undoes it with the next renewal.
    public func update(
        _ appID: String, status: InstanceStatus? = nil, metadata: [String: String]? = nil
    ) async throws {
        try await inTurn(appID) {
            guard let before = registrations[appID] else {
                throw DiscoveryError.notRegistered(appID: appID)
            }
            var changed = before.registration
            if let status { changed.status = status }
            for (key, value) in metadata ?? [:] { changed.metadata[key] = value }
            var isSaidWhole = false
            do {
                try await ask(
                    { try await $0.set(appID, status: status, metadata: metadata, at: $1) },
                    orElse: { registrations[appID]?.needsRegister = true })
            } catch DiscoveryError.refused(let code, let message) {
                // Perhaps the node only lost the instance. Then `renew` registers it as changed.
                let neededRegister = registrations[appID]?.needsRegister ?? false
                registrations[appID]?.needsRegister = true
                guard try await renew(changed) else {
                    registrations[appID]?.needsRegister = neededRegister
                    throw DiscoveryError.refused(code: code, message: message)
                }
                isSaidWhole = true
            }
            // If the registry loses the instance, this is what the client registers again.
            registrations[appID]?.registration = changed
            // A `set` corrects neither addresses nor metadata that should not be there. So
            // `needsRegister` stays true if it was, unless all of the registration was sent.
            registrations[appID]?.needsRegister = before.needsRegister && !isSaidWhole
        }
    }

    /// Removes an instance of this program from the registry. Throws if no node answers. Even then
    /// the client stops renewing the instance, so the registry evicts it when its lease ends.
    public func deregister(_ appID: String) async throws {
        try await inTurn(appID) {
            guard registrations.removeValue(forKey: appID) != nil else {
                throw DiscoveryError.notRegistered(appID: appID)
            }
            // If no node answers now, the client sends the cancel again when it ends.
            possiblyRegistered.insert(appID)
            try await ask(accepting: [-404], { try await $0.cancel(appID, at: $1) })
            possiblyRegistered.remove(appID)
        }
        logger.info("deregistered", metadata: ["appid": "\(appID)"])
    }

    /// Sends a write to one node after the other, until one accepts it or says that it is wrong.
    /// Once the client is ending, only writes with `isLast` are sent, because they wait for the
    /// others. Calls `onUnknownOutcome` if a node may have carried out the write although its
    /// answer did not come.
    private func ask(
        accepting codes: [Int] = [], isLast: Bool = false,
        _ question: (RegistryAPI, String) async throws -> RegistryAnswer,
        orElse onUnknownOutcome: () -> Void = {}
    ) async throws {
        var reasons: [String: String] = [:]
        for node in nodes.all {
            if isLeaving, !isLast { throw DiscoveryError.ended }
            do {
                let answer = try await question(api, node)
                if answer.code == 0 || codes.contains(answer.code) { return }
                if Failover<String>.isFinal(code: answer.code) {
                    throw DiscoveryError.refused(code: answer.code, message: answer.message)
                }
                reasons[node] = "code \(answer.code), \(answer.message)"
            } catch let error as DiscoveryError {
                throw error
            } catch {
                onUnknownOutcome()
                try Task.checkCancellation()
                reasons[node] = "\(error)"
            }
            nodes.moveOn(from: node)
        }
        throw DiscoveryError.unreachable(reasons)
    }

    /// Runs a task for each registration. The task of a registration that was replaced ends.
    func keepRegistrations() async {
        await withDiscardingTaskGroup { group in
            for await kept in newRegistrations.stream {
                group.addTask { await self.keep(kept.appID, kept.number) }
            }
        }
    }

    private func keep(_ appID: String, _ number: Int) async {
        var backoff = Backoff()
        var pause = registrations[appID]?.needsRegister == true ? .zero : renewalPause(appID)
        while registrations[appID]?.number == number {
            do { try await Task.sleep(for: pause) } catch { return }
            do {
                try await inTurn(appID) {
                    // The registration may have been changed, cancelled or replaced meanwhile.
                    guard let held = registrations[appID], held.number == number else { return }
                    if held.needsRegister {
                        try await ask({ try await $0.register(held.registration, at: $1) })
                        registrations[appID]?.needsRegister = false
                        logger.info("registered", metadata: ["appid": "\(appID)"])
                    } else {
                        _ = try await renew(held.registration)
                    }
                }
                backoff.reset()
                pause = renewalPause(appID)
            } catch is CancellationError {
                return
            } catch {
                pause = min(backoff.pause(using: &random), renewalPause(appID))
                logger.warning(
                    "the instance could not be registered or renewed; trying again",
                    metadata: ["appid": "\(appID)", "reason": "\(error)"])
            }
        }
    }

    private func renewalPause(_ appID: String) -> Duration {
        let usual = configuration.renewInterval
        let interval = min(usual, registrations[appID]?.registration.renewIntervalMax ?? usual)
        return interval * Double.random(in: 0.9...1, using: &random)
    }

    /// Renews an instance. Returns true if it had to be registered again, because the registry had
    /// lost it or never had it.
    private func renew(_ registration: Registration) async throws -> Bool {
        do {
            try await ask({ try await $0.renew(registration.appID, at: $1) })
            return false
        } catch DiscoveryError.refused(code: -404, _) {
            try await ask({ try await $0.register(registration, at: $1) })
            logger.notice("registered again", metadata: ["appid": "\(registration.appID)"])
            return true
        }
    }

    // MARK: Cancelling at the end

    func leave() async {
        let registered = Set(registrations.keys).union(possiblyRegistered)
        if registered.isEmpty { return }
        let time = configuration.leaveTimeout
        await withTaskGroup(of: Bool.self) { group in
            group.addTask {
                await withDiscardingTaskGroup { cancels in
                    for appID in registered {
                        cancels.addTask { await self.leave(appID) }
                    }
                }
                return true
            }
            group.addTask {
                do { try await Task.sleep(for: time) } catch {}
                return false
            }
            if await group.next() == false {
                logger.warning(
                    """
                    not all instances are deregistered; the registry evicts the others when their \
                    leases end
                    """)
            }
            group.cancelAll()
        }
        do { try await Task.sleep(for: configuration.gracePeriod) } catch {}
    }

    private func leave(_ appID: String) async {
        do {
            try await inTurn(appID) {
                registrations[appID] = nil
                try await ask(
                    accepting: [-404], isLast: true, { try await $0.cancel(appID, at: $1) })
            }
            logger.info("deregistered", metadata: ["appid": "\(appID)"])
        } catch {
            logger.warning(
                "not deregistered; the registry evicts the instance when its lease ends",
                metadata: ["appid": "\(appID)", "reason": "\(error)"])
        }
    }

    /// Runs the writes of an app one at a time, in the order in which they were asked for.
    /// Otherwise a renewal under way could bring back an instance that is cancelled meanwhile. A
    /// write whose task is cancelled stops waiting.
    private func inTurn<Result>(
        _ appID: String, _ write: () async throws -> Result
    ) async throws -> Result {
        if busy.contains(appID) {
            try await waitForTurn(appID)
        } else {
            busy.insert(appID)
        }
        defer {
            // The app stays busy, so that no other write gets in between.
            if var waiting = turns[appID], !waiting.isEmpty {
                let next = waiting.removeFirst()
                turns[appID] = waiting.isEmpty ? nil : waiting
                next.continuation.resume()
            } else {
                busy.remove(appID)
            }
        }
        return try await write()
    }

    private func waitForTurn(_ appID: String) async throws {
        turnCount += 1
        let number = turnCount
        try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation {
                (continuation: CheckedContinuation<Void, any Error>) in
                if Task.isCancelled {
                    continuation.resume(throwing: CancellationError())
                } else {
                    turns[appID, default: []].append(
                        Turn(number: number, continuation: continuation))
                }
            }
        } onCancel: {
            Task { await self.giveUpTurn(number, of: appID) }
        }
    }

    /// Ends the wait of a cancelled write. Does nothing if its turn has come already.
    private func giveUpTurn(_ number: Int, of appID: String) {
        guard var waiting = turns[appID],
            let place = waiting.firstIndex(where: { $0.number == number })
        else { return }
        let turn = waiting.remove(at: place)
        turns[appID] = waiting.isEmpty ? nil : waiting
        turn.continuation.resume(throwing: CancellationError())
    }
}
