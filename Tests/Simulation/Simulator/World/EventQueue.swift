import DiscoveryBilibiliNodes
import DiscoveryCore

/// The events to come, sorted by time. Of events with the same time the one that was added first
/// comes first.
struct EventQueue {
    /// An entry of the heap. The event is kept elsewhere, so that the heap moves numbers only.
    private struct Entry {
        let time: TimeSpan
        let order: UInt64
        let slot: Int

        func precedes(_ other: Entry) -> Bool {
            time == other.time ? order < other.order : time < other.time
        }
    }

    private var heap: [Entry] = []
    private var events: [Event?] = []
    private var vacant: [Int] = []
    private var order: UInt64 = 0

    mutating func push(_ event: Event, at time: TimeSpan) {
        order += 1
        let slot = vacant.popLast() ?? events.count
        if slot == events.count { events.append(event) } else { events[slot] = event }
        let entry = Entry(time: time, order: order, slot: slot)
        heap.append(entry)
        var child = heap.count - 1
        while child > 0 {
            let parent = (child - 1) / 2
            guard entry.precedes(heap[parent]) else { break }
            heap[child] = heap[parent]
            child = parent
        }
        heap[child] = entry
    }

    mutating func pop() -> (time: TimeSpan, event: Event)? {
        guard let first = heap.first, let last = heap.popLast() else { return nil }
        if !heap.isEmpty { sink(last) }
        guard let event = events[first.slot].take() else {
            preconditionFailure("an entry without its event")
        }
        vacant.append(first.slot)
        return (first.time, event)
    }

    /// Moves the entry down from the top to its place.
    private mutating func sink(_ entry: Entry) {
        var parent = 0
        while true {
            var least = 2 * parent + 1
            guard least < heap.count else { break }
            if least + 1 < heap.count, heap[least + 1].precedes(heap[least]) { least += 1 }
            guard heap[least].precedes(entry) else { break }
            heap[parent] = heap[least]
            parent = least
        }
        heap[parent] = entry
    }
}

/// Something that happens at one moment of the world's time.
indirect enum Event {
    case ticked(host: Int)
    case arrived(host: Int, Message)
    case replied(host: Int, incarnation: Int, call: UInt64, PeerAnswer)
    case segmentSent(SlowLinks.Transfer)
    case timedOut(host: Int, incarnation: Int, call: UInt64)
    /// What a node's translator made of the answers to its requests.
    case translated(host: Int, incarnation: Int, call: UInt64, PeerReply)
    case listened(host: Int, incarnation: Int)
    /// The disk of a host has the last transaction.
    case saved(host: Int, incarnation: Int)
    /// A hang-up, or the results of a probe.
    case input(host: Int, incarnation: Int, Input)
    case bilibiliTicked(host: Int, incarnation: Int)
    case provider(Int, serial: Int)
    case providerAnswered(Int, serial: Int, ClientAnswer)
    case watcher(Int, serial: Int)
    case watcherAnswered(Int, serial: Int, ClientAnswer)
    case fault(Fault)
    case fileChanged(host: Int, app: Int)
    case partitionEnded
    case mustHaveConverged
    case ended
}
