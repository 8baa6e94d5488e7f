import TestSupport
import Testing

@testable import DiscoveryCore

@Suite struct `Answering fetch/all` {
    private func rows(_ answer: Outcome?) -> Int? {
        guard case .everything(let view)? = answer else { return nil }
        return view.rows.count
    }

    /// Registers h0, h1 and so on, in one step.
    private func register(_ count: Int, _ test: TestNode) {
        var batch = Batch()
        for index in 0..<count {
            let registration = Registration(
                key: key("h\(index)"), content: content(), status: .up)
            batch.inputs.append(
                .requested(RequestID(UInt64(1 << 32 + index)), .register(registration)))
        }
        test.step(batch)
    }

    private func ask(_ test: TestNode) -> RequestID {
        test.send { id, _ in .requested(id, .query(Query(.everything))) }
    }

    /// Defect: all who asked within a second got the same answer.
    @Test func `the answer holds every write that was answered before`() {
        let test = TestNode()
        for count in 1...3 {
            _ = test.register("h\(count)")
            #expect(rows(test.take(ask(test))) == count)
        }
    }

    /// Defect: all instances were copied and sorted in one step.
    @Test(.slow)
    func `a large registry is copied in several steps, with writes in between`() {
        let test = TestNode()
        let count = 40_000
        register(count, test)
        let first = ask(test)
        #expect(test.take(first) == nil)
        _ = test.register("late")
        // It asks while the first copy is being made, which may lack what was written meanwhile.
        let second = ask(test)
        var steps = 0
        while test.node.nextDeadline == .min {
            test.tick()
            steps += 1
        }
        #expect(steps >= 2)
        #expect(rows(test.take(first)).map { $0 >= count } == true)
        #expect(rows(test.take(second)) == count + 1)
    }

    /// Defect: an instance that got the slot of another one was missing.
    @Test func `an instance that is registered again meanwhile is not left out`() {
        let test = TestNode()
        register(20_000, test)
        let asked = ask(test)
        #expect(test.take(asked) == nil)
        var batch = Batch()
        for (number, host) in ["h19999", "h3"].enumerated() {
            let packed = append(key(host).packed, to: &batch)
            let id = RequestID(1 << 40 + UInt64(number))
            batch.inputs.append(.requested(id, .cancel(Cancellation(key: packed))))
        }
        for (number, host) in ["h19999", "h3"].enumerated() {
            let registration = Registration(key: key(host), content: content(), status: .up)
            batch.inputs.append(
                .requested(RequestID(1 << 41 + UInt64(number)), .register(registration)))
        }
        test.step(batch)
        while test.node.nextDeadline == .min { test.tick() }
        guard case .everything(let view)? = test.take(asked) else {
            Issue.record("no answer")
            return
        }
        #expect(Set(view.rows.map(\.instance.key)).count == 20_000)
    }

    /// Defect: each instance that was registered while everything was copied took new memory for
    /// ever, though others had gone.
    @Test(.slow)
    func `a client that always asks for everything makes the registry no larger`() {
        let test = TestNode()
        register(20_000, test)
        for round in 0..<20 {
            _ = ask(test)
            var batch = Batch()
            for number in 0..<100 {
                let name = key("r\(round)-\(number)")
                let registration = Registration(key: name, content: content(), status: .up)
                let id = UInt64(1 << 40 + round * 1_000 + number)
                batch.inputs.append(.requested(RequestID(id), .register(registration)))
                let packed = append(name.packed, to: &batch)
                batch.inputs.append(
                    .requested(RequestID(id + 500), .cancel(Cancellation(key: packed))))
            }
            test.step(batch)
        }
        #expect(test.node.registry.slots.count <= 20_100)
    }

    @Test func `a node that has just started and is protected refuses`() {
        let test = TestNode { $0.startupProtection = TimeSpan.minute }
        guard case .refused(.notReady, _)? = test.take(ask(test)) else {
            Issue.record("a node that knows nothing yet has told everything")
            return
        }
    }
}
