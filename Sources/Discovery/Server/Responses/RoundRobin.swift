internal import DiscoveryHTTP

/// Serves sources in turn, and the elements of each source in their order.
///
/// An element may expire while it waits. Unlike in a `FairQueue`, a run of expired elements costs
/// its source only one turn, so a source that shares the work of others builds up no debt.
struct RoundRobin<Element: Sendable>: Sendable {
    /// No queue is empty, and `sources` has each key once.
    private var queues: [SourceAddress: ArraySlice<Element>] = [:]
    private var sources: ArraySlice<SourceAddress> = []

    mutating func add(_ element: Element, from source: SourceAddress) {
        if queues[source] == nil { sources.append(source) }
        queues[source, default: []].append(element)
    }

    mutating func next(where isValid: (Element) -> Bool) -> Element? {
        while let source = sources.popFirst() {
            var queue = queues.removeValue(forKey: source) ?? []
            let first = queue.popFirst()
            queue = queue.drop { !isValid($0) }
            if !queue.isEmpty {
                queues[source] = queue
                sources.append(source)
            }
            if let first, isValid(first) { return first }
        }
        return nil
    }
}
