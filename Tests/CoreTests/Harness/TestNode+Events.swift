import TestSupport

@testable import DiscoveryCore

extension TestNode {
    func askForEvents(_ start: FeedQuery.Start, _ filter: EventFilter = EventFilter()) -> RequestID
    {
        send { id, _ in .requested(id, .events(FeedQuery(filter, from: start))) }
    }

    func page(_ id: RequestID) -> FeedPage? {
        if case .feed(let page)? = take(id) { page } else { nil }
    }

    /// Registers so many instances in one step, which checks the invariants once.
    func flood(_ count: Int, from first: Int = 0, key make: (Int) -> InstanceKey) {
        var batch = Batch()
        for number in first..<first + count {
            let registration = Registration(key: make(number), content: content(), status: .up)
            batch.inputs.append(
                .requested(RequestID(UInt64(1 << 40 + number)), .register(registration)))
        }
        step(batch)
    }
}
