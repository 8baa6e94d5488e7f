internal import DiscoveryClientRules
internal import DiscoveryJSONAndForms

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
            name(registration)
            // Until a node answers, it is unknown whether the instance is registered.
            var isUncertain = !possiblyRegistered.insert(appID).inserted
            do {
                try await ask(
                    about: appID, { try await $0.register(registration, at: $1) },
                    orElse: {
                        isUncertain = true
                        // The node may have replaced the earlier registration: send it again.
                        registrations[appID]?.needsRegister = true
                    })
            } catch let error as DiscoveryError {
                if case .refused = error, !isUncertain { possiblyRegistered.remove(appID) }
                throw error
            }
            keepRegistered(registration, needsRegister: false)
            possiblyRegistered.remove(appID)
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

    private func name(_ registration: Registration) {
        let appID = registration.appID
        if registrations[appID] != nil || possiblyRegistered.contains(appID) { return }
        hostnames[appID] = configuration.hostname(for: registration.addresses)
    }

    /// Stores a registration, and starts a task that renews it. `needsRegister`: whether the task
    /// has to register it first.
    func keepRegistered(_ registration: Registration, needsRegister: Bool) {
        name(registration)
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
                    about: appID,
                    { try await $0.set(appID, status: status, metadata: metadata, at: $1) },
                    orElse: { registrations[appID]?.needsRegister = true })
            } catch DiscoveryError.refused(let code, let message) {
                // Perhaps the node only lost the instance. Then it is registered as changed.
                let neededRegister = registrations[appID]?.needsRegister ?? false
                registrations[appID]?.needsRegister = true
                guard try await registerIfLost(changed) else {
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
            try await ask(
                about: appID, accepting: .notFound, { try await $0.cancel(appID, at: $1) })
            possiblyRegistered.remove(appID)
        }
        logger.info("deregistered", metadata: ["appid": "\(appID)"])
    }

    /// Sends a write to one node after the other, until one accepts it or says that it is wrong.
    /// Once the client is ending, only writes with `isLast` are sent, because they wait for the
    /// others. Calls `onUnknownOutcome` if a node may have carried out the write although its
    /// answer did not come.
    private func ask(
        about appID: String, accepting accepted: ResultCode = .success, isLast: Bool = false,
        _ question: (RegistryAPI, String) async throws -> RegistryAnswer,
        orElse onUnknownOutcome: () -> Void = {}
    ) async throws {
        var reasons: [String: String] = [:]
        let api = api.named(hostnames[appID] ?? configuration.hostname)
        for node in nodes.order {
            if isLeaving, !isLast { throw DiscoveryError.ended }
            do {
                try await verify(node)
                let answer = try await question(api, node)
                if answer.code == .success || answer.code == accepted { return }
                if answer.code.isFinal { throw answer.error }
                reasons[node] = "code \(answer.code), \(answer.message)"
            } catch let error as DiscoveryError {
                throw error
            } catch {
                onUnknownOutcome()
                try Task.checkCancellation()
                reasons[node] = "\(error)"
            }
            moveOn(from: node)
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
        var pace = HeartbeatPace()
        var pause = Duration.zero
        if registrations[appID]?.needsRegister == false {
            pause = self.pause(of: appID, after: .register, .success, &pace).pause
        }
        while registrations[appID]?.number == number {
            do {
                try await Task.sleep(for: pause)
                try await inTurn(appID) {
                    // The registration may have been changed, cancelled or replaced meanwhile.
                    guard let held = registrations[appID], held.number == number else { return }
                    let step: HeartbeatPace.Step = held.needsRegister ? .register : .renew
                    let code = try await send(step, of: held.registration)
                    let next = self.pause(of: appID, after: step, code, &pace)
                    registrations[appID]?.needsRegister = next.step == .register
                    pause = next.pause
                }
            } catch {
                return
            }
        }
    }

    private func pause(
        of appID: String, after step: HeartbeatPace.Step, _ code: ResultCode?,
        _ pace: inout HeartbeatPace
    ) -> (step: HeartbeatPace.Step, pause: Duration) {
        let usual = configuration.renewInterval
        let interval = min(usual, registrations[appID]?.registration.renewIntervalMax ?? usual)
        return pace.next(after: step, code: code, interval: interval, using: &random)
    }

    /// Returns the code, or nil if no node has taken the request. Throws only if it is cancelled.
    private func send(_ step: HeartbeatPace.Step, of registration: Registration) async throws
        -> ResultCode?
    {
        let appID = registration.appID
        do {
            if step == .renew {
                try await ask(about: appID, { try await $0.renew(appID, at: $1) })
            } else {
                try await ask(about: appID, { try await $0.register(registration, at: $1) })
                logger.info("registered", metadata: ["appid": "\(appID)"])
            }
            return .success
        } catch let error as DiscoveryError {
            if Self.code(of: error) == .notFound {
                logger.notice("the registry has lost the instance", metadata: ["appid": "\(appID)"])
            } else {
                logger.warning(
                    "the instance could not be registered or renewed; trying again",
                    metadata: ["appid": "\(appID)", "reason": "\(error)"])
            }
            return Self.code(of: error)
        }
    }

    /// Returns false if the registry has the instance. Otherwise registers it.
    private func registerIfLost(_ registration: Registration) async throws -> Bool {
        let appID = registration.appID
        do {
            try await ask(about: appID, { try await $0.renew(appID, at: $1) })
            return false
        } catch  where Self.code(of: error) == .notFound {
            try await ask(about: appID, { try await $0.register(registration, at: $1) })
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
                    about: appID, accepting: .notFound, isLast: true,
                    { try await $0.cancel(appID, at: $1) })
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
