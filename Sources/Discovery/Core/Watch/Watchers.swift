/// One request that waits.
struct Waiter {
    var request: RequestID
    /// Nil: all zones.
    var zone: [UInt8]?
    /// The env to show if `infra.discovery` was asked for in another env than the node's.
    var env: [UInt8]?
    var statuses = InstanceStatus.up.mask
    var includesUnchanged = false
    var isCompressed = false
    var endsWithList = false
    var endsAtRestart = false
    /// As in `Query`.
    var needsAllInstances = false
    /// The apps that the caller may not read, each with the number of subscriptions before it.
    var denied: [(position: Int, key: AppKey)] = []
    /// When the waiter gets its response in any case.
    let deadline: Instant
    /// The first of the waiter's subscriptions, which are linked in the order of the request.
    fileprivate(set) var first = noLink
}

/// The end of a list.
private let noLink = UInt32.max

/// The requests that wait: for which topics (apps or catalogs), until when, and which of them are
/// woken next.
///
/// A waiter belongs to one request, never to a host name. It is removed exactly once: with its
/// response, or because its client left. It has one subscription for each topic that it asked
/// for. The subscriptions of a topic form a list in the order of arrival.
struct Watchers<Topic: SlabIndex> {
    struct Subscription {
        fileprivate(set) var waiter = WaiterIndex(noLink)
        let topic: Topic
        /// The timestamp the client gave.
        let latest: Int64
        /// The topic's timestamp on this node when the poll was parked. The poll is not
        /// woken while this is unchanged, even if the client named another timestamp: then the
        /// client has a newer list from another node.
        let latestHere: Int64
        /// The `Cursor.change` of the client's list; 0 if no delta can start from it.
        var base: UInt64 = 0
        /// Whether the client would have seen instances when the poll was parked. If not, it is not
        /// told that the list is empty.
        let hadInstances: Bool
        /// The topic is `infra.discovery`: its nodes are shown whatever zone and env the
        /// client names.
        let isNodesApp: Bool
        /// As in `Query`.
        let reader: Query.Reader
        /// `App.restarts` when the poll was parked.
        var restarts: UInt16 = 0
        /// The next subscription of the same waiter.
        var nextOfWaiter = noLink
        var next = noLink
        var previous = noLink
    }

    /// The subscriptions of one topic, and how far a wake-up in progress has come.
    private struct List {
        var first = noLink
        var last = noLink
        var lastWake = Instant.longAgo
        /// Queued for a wake-up, or in the middle of one.
        var isWaking = false
        /// Where the wake-up in progress goes on; `none` before it starts.
        var cursor = noLink
        var hasStarted = false
        /// Changed again since the wake-up started.
        var changedAgain = false
        /// `WatchThrottle` has ended a pause, so the next wake-up holds nobody back.
        var isReleased = false
        /// Whether the wake-up in progress leaves out the waiters for whole lists.
        var isPaced = false
    }

    private let wakeInterval: TimeSpan
    private var waiters: [Waiter] = []
    private var vacantWaiters: [UInt32] = []
    private var subscriptions = PagedArray<Subscription>()
    private var vacantSubscriptions: [UInt32] = []
    private var lists = PagedArray<List>()
    private var wheel: TimerWheel
    private var byRequest = KeyTable()
    /// `ready` has the topics to wake at once, in turns. `delayed` has those that
    /// were woken a moment ago, in the order in which they are due.
    private var ready = Queue<Topic>()
    private var delayed = DeadlineQueue<Topic>()

    init(wakeInterval: TimeSpan, now: Instant) {
        self.wakeInterval = wakeInterval
        // Ticks of 10 ms, 40.96 s in all: clients give up after 40 s.
        wheel = TimerWheel(tick: 10 * TimeSpan.millisecond, buckets: 4096, now: now)
    }

    var count: Int { byRequest.count }

    /// How many subscriptions there are: one for each topic that a poll waits for.
    var subscriptionCount: Int { subscriptions.count - vacantSubscriptions.count }

    /// How many denied apps the waiters keep.
    private(set) var deniedCount = 0

    /// When something is due: a deadline, or a delayed wake-up. `.min` if work is left over.
    @inline(__always)
    var nextDue: Instant? {
        if !ready.isEmpty { return .min }
        return earlier(wheel.nextDue, delayed.nextDue)
    }

    /// Whether polls wait for the topic, or a wake-up of it is due or in progress.
    func isWatched(_ topic: Topic) -> Bool {
        guard Int(topic) < lists.count else { return false }
        return lists[Int(topic)].first != noLink || lists[Int(topic)].isWaking
    }

    /// Whether any wake-up is due or in progress.
    var hasWakeUps: Bool { !ready.isEmpty || !delayed.isEmpty }

    /// Whether a wake-up of the topic is due or in progress.
    func isWaking(_ topic: Topic) -> Bool {
        Int(topic) < lists.count && lists[Int(topic)].isWaking
    }

    // MARK: Waiting

    /// Adds a waiter. `asked` is in the order of the request, with each topic at most once.
    mutating func park(_ waiter: Waiter, _ asked: [Subscription], at now: Instant) {
        let index = vacantWaiters.popLast() ?? UInt32(waiters.count)
        if index == waiters.count { waiters.append(waiter) } else { waiters[Int(index)] = waiter }
        deniedCount += waiter.denied.count
        var last = noLink
        for var subscription in asked {
            subscription.waiter = WaiterIndex(index)
            let subscription = subscribe(subscription)
            if last == noLink {
                waiters[Int(index)].first = subscription
            } else {
                subscriptions[Int(last)].nextOfWaiter = subscription
            }
            last = subscription
        }
        byRequest.insert(index, Self.hash(waiter.request))
        // The wheel moves on as far as it can, so that the deadline is within its horizon.
        wheel.catchUp(to: now)
        wheel.schedule(index, at: waiter.deadline)
    }

    func waiter(of request: RequestID) -> WaiterIndex? {
        byRequest.find(Self.hash(request)) { waiters[Int($0)].request == request }.map(
            WaiterIndex.init)
    }

    /// Needs no secret seed, because the server makes the ids.
    private static func hash(_ request: RequestID) -> UInt32 {
        UInt32(truncatingIfNeeded: ByteHash.mix(request.rawValue))
    }

    func waiter(at index: WaiterIndex) -> Waiter { waiters[Int(index)] }

    /// Whether the waiter has asked for only one topic.
    func hasOneSubscription(_ waiter: Waiter) -> Bool {
        subscriptions[Int(waiter.first)].nextOfWaiter == noLink && waiter.denied.isEmpty
    }

    /// The subscriptions of a waiter, in the order of the request.
    func subscriptions(of waiter: WaiterIndex) -> [Subscription] {
        var result: [Subscription] = []
        var next = waiters[Int(waiter)].first
        while next != noLink {
            result.append(subscriptions[Int(next)])
            next = subscriptions[Int(next)].nextOfWaiter
        }
        return result
    }

    mutating func remove(_ waiter: WaiterIndex) {
        var next = waiters[Int(waiter)].first
        while next != noLink {
            let subscription = next
            next = subscriptions[Int(subscription)].nextOfWaiter
            unsubscribe(subscription)
        }
        byRequest.remove(waiter.index, Self.hash(waiters[Int(waiter)].request))
        wheel.cancel(waiter.index)
        waiters[Int(waiter)].zone = nil
        waiters[Int(waiter)].env = nil
        if !waiters[Int(waiter)].denied.isEmpty {
            deniedCount -= exchange(&waiters[Int(waiter)].denied, with: []).count
        }
        vacantWaiters.append(waiter.index)
    }

    mutating func popExpired(at now: Instant) -> WaiterIndex? {
        while let waiter = wheel.popDue(at: now) {
            let deadline = waiters[Int(waiter)].deadline
            if deadline <= now { return WaiterIndex(waiter) }
            // The waiter came when the wheel was behind, and its deadline was beyond the horizon.
            wheel.schedule(waiter, at: deadline)
        }
        return nil
    }

    /// The waiter with the earliest deadline, if any. So the order is the same in every run.
    mutating func popEarliest() -> WaiterIndex? {
        wheel.popDue(at: Instant(.max / 2)).map(WaiterIndex.init)
    }

    // MARK: Waking

    /// Plans a wake-up, because the topic's content changed. The first change after a quiet
    /// time wakes at once. The next ones wait until `wakeInterval` has passed since, so that a
    /// burst is one wake-up.
    mutating func changed(_ topic: Topic, at now: Instant) {
        guard Int(topic) < lists.count, lists[Int(topic)].first != noLink else { return }
        if lists[Int(topic)].isWaking {
            lists[Int(topic)].changedAgain = lists[Int(topic)].hasStarted
            return
        }
        enqueue(topic, at: now)
    }

    /// Plans the wake-up of the waiters that `WatchThrottle` has held back.
    mutating func release(_ topic: Topic, at now: Instant) {
        guard Int(topic) < lists.count, lists[Int(topic)].first != noLink else { return }
        lists[Int(topic)].isReleased = true
        changed(topic, at: now)
    }

    /// Decided when a wake-up starts, and kept to its end: an app that changes meanwhile must not
    /// leave the last waiters for yet another pause.
    mutating func isPaced(_ topic: Topic, ifStarting isHeldBack: Bool) -> Bool {
        if !lists[Int(topic)].hasStarted {
            let isReleased = exchange(&lists[Int(topic)].isReleased, with: false)
            lists[Int(topic)].isPaced = isHeldBack && !isReleased
        }
        return lists[Int(topic)].isPaced
    }

    /// The topic whose waiters are to be woken now, if any.
    mutating func dueTopic(at now: Instant) -> Topic? {
        while let topic = delayed.popDue(at: now) { ready.append(topic) }
        return ready.first
    }

    /// The next subscription of the topic whose wake-up is in progress, nil at its end.
    mutating func nextToWake(_ topic: Topic, at now: Instant) -> Subscription? {
        let index = Int(topic)
        if !lists[index].hasStarted {
            lists[index].hasStarted = true
            lists[index].lastWake = now
            lists[index].cursor = lists[index].first
        }
        let cursor = lists[index].cursor
        if cursor == noLink { return nil }
        lists[index].cursor = subscriptions[Int(cursor)].next
        return subscriptions[Int(cursor)]
    }

    /// Ends the wake-up that `dueTopic` named.
    mutating func finishWake(_ topic: Topic, at now: Instant) {
        precondition(ready.first == topic, "another wake-up is in progress")
        _ = ready.popFirst()
        let index = Int(topic)
        let isChanged = lists[index].changedAgain
        lists[index].isWaking = false
        lists[index].hasStarted = false
        lists[index].changedAgain = false
        if isChanged, lists[index].first != noLink { enqueue(topic, at: now) }
    }

    /// Puts an unfinished wake-up behind the others that are due, so that a topic with thousands of
    /// waiters delays another by one step at most.
    mutating func yieldWake() {
        if let topic = ready.popFirst() { ready.append(topic) }
    }

    private mutating func enqueue(_ topic: Topic, at now: Instant) {
        lists[Int(topic)].isWaking = true
        let due = lists[Int(topic)].lastWake.addingSaturated(wakeInterval)
        if due <= now {
            ready.append(topic)
        } else {
            delayed.add(topic, due: due)
        }
    }

    // MARK: Lists

    private mutating func subscribe(_ subscription: Subscription) -> UInt32 {
        let index = vacantSubscriptions.popLast() ?? UInt32(subscriptions.count)
        if index == subscriptions.count {
            subscriptions.append(subscription)
        } else {
            subscriptions[Int(index)] = subscription
        }
        let topic = Int(subscription.topic)
        while lists.count <= topic { lists.append(List()) }
        subscriptions[Int(index)].previous = lists[topic].last
        if lists[topic].last == noLink {
            lists[topic].first = index
        } else {
            subscriptions[Int(lists[topic].last)].next = index
        }
        lists[topic].last = index
        return index
    }

    private mutating func unsubscribe(_ index: UInt32) {
        let subscription = subscriptions[Int(index)]
        let topic = Int(subscription.topic)
        if lists[topic].cursor == index { lists[topic].cursor = subscription.next }
        if subscription.previous == noLink {
            lists[topic].first = subscription.next
        } else {
            subscriptions[Int(subscription.previous)].next = subscription.next
        }
        if subscription.next == noLink {
            lists[topic].last = subscription.previous
        } else {
            subscriptions[Int(subscription.next)].previous = subscription.previous
        }
        vacantSubscriptions.append(index)
    }

    /// Walks every list. For tests and debug builds.
    func checkInvariants() {
        var linked = 0
        for (topic, list) in lists.enumerated() {
            var (index, previous) = (list.first, noLink)
            while index != noLink {
                let subscription = subscriptions[Int(index)]
                precondition(
                    Int(subscription.topic) == topic, "a subscription is in the wrong list")
                precondition(subscription.previous == previous, "a list is torn")
                previous = index
                index = subscription.next
                linked += 1
            }
            precondition(list.last == previous, "a list's end is wrong")
        }
        precondition(
            linked == subscriptions.count - vacantSubscriptions.count, "a leaked subscription")
        precondition(count == waiters.count - vacantWaiters.count, "a leaked waiter")
        precondition(wheel.count == count, "each waiter has one deadline")
    }
}
