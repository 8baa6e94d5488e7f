internal import Dispatch
internal import Synchronization

/// Makes a blocking call for each item, on at most `threadsMax` threads, and waits for the calls.
/// After a failure no further call begins. `done` is in the order in which the calls have ended.
func sideBySide<Item: Sendable, Value: Sendable>(
    _ items: [Item], threadsMax: Int,
    _ call: @escaping @Sendable (Item) throws(CommandFailure) -> Value
) -> (done: [(Item, Value)], failure: CommandFailure?) {
    let state = Mutex((waiting: items, done: [(Item, Value)](), failure: CommandFailure?.none))
    let group = DispatchGroup()
    for _ in items.prefix(threadsMax) {
        // The global queue would run only as many blocked calls as there are cores.
        DispatchQueue(label: "discovery.calls").async(group: group) {
            do throws(CommandFailure) {
                while let item = state.withLock({ $0.waiting.popLast() }) {
                    let value = try call(item)
                    state.withLock { $0.done.append((item, value)) }
                }
            } catch {
                state.withLock { ($0.waiting, $0.failure) = ([], error) }
            }
        }
    }
    group.wait()
    return state.withLock { ($0.done, $0.failure) }
}
