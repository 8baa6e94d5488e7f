/// What a node keeps for its operators.
struct Journal {
    var statistics = NodeStatistics()
    var events = EventRing()
    /// Nil until an event may come twice, so that writes cost nothing for it until then.
    var index: EventIndex?
    /// Grows whenever an event may be missing from the ring, so that readers can be told.
    var losses = 0
    /// See `Node.retiredBytes`.
    var retiredBytes = 0
    fileprivate var throttle = LogThrottle<String>()
    /// Apart from `throttle`, because clients choose the apps, and could use up its subjects.
    fileprivate var appThrottle = LogThrottle<AppKey>(linesMax: 5, repeatsMax: 1)
    /// When the next rejected register may become an event.
    fileprivate var nextRejection = Instant.min

    fileprivate mutating func add(_ event: Event) {
        if index?.add(event, from: nil, to: &events) == nil { events.append(event) }
    }

    /// See `EventIndex.add`.
    mutating func add(_ event: Event, from peer: UInt64) -> Bool {
        if index == nil { index = EventIndex(events) }
        return index?.add(event, from: peer, to: &events) == true
    }
}

/// One call of `Node.step`, as its parts see it: the time, what is known of the present input, and
/// where their output goes. It exists only during that call.
struct Step {
    /// Where the input that is being applied comes from.
    struct Provenance {
        /// Empty unless a client writes.
        var author = ClientIdentity()
        /// How long the input may have waited for the end of a pause.
        var age: TimeSpan = .zero
        /// Whether a start or a long round of anti-entropy brings it. That is no event: there would
        /// be too many.
        var isCatchUp = false
    }

    let now: Instant
    /// By the cluster's clock.
    let wall: WallTime
    /// How far a version may be ahead of `wall`.
    var skewMax: TimeSpan
    /// See `StoreClock`.
    var storeTime = WallTime.min
    var input = Provenance()
    var effects: [Effect] = []
    var journal = Journal()
    var random: SplitMix64
    /// The drains, once a query of this step has listed them.
    var listedDrains: [DrainEntry]?

    init(at moment: Moment, skewMax: TimeSpan = .max, random: SplitMix64 = SplitMix64(seed: 0)) {
        (now, wall, self.skewMax, self.random) = (moment.monotonic, moment.wall, skewMax, random)
    }

    var moment: Moment { Moment(wall: wall, monotonic: now) }

    /// Carries out a client's write, so that its events name the client.
    @inline(__always)
    mutating func acting(for author: ClientIdentity, _ write: (inout Step) -> Void) {
        input.author = author
        write(&self)
        input.author = ClientIdentity()
    }

    @inline(__always)
    mutating func respond(to id: RequestID, _ outcome: Outcome) {
        effects.append(.answer(id, outcome))
    }

    mutating func log(_ note: Note) { effects.append(.note(note)) }

    /// Logs one note a minute for each subject.
    mutating func log(_ note: Note, throttledAs subject: String) {
        if journal.throttle.admits(subject, at: now) { log(note) }
    }

    /// Logs one note a minute for each cause, and a few for each app.
    mutating func log(_ note: Note, about app: AppKey, cause: some Hashable) {
        if journal.appThrottle.admits(app, hash: cause.hashValue, at: now) { log(note) }
    }

    /// Keeps an event. `time`: nil for now.
    mutating func record(
        _ kind: Event.Kind, _ key: InstanceKey, version: RecordVersion, origin: [UInt8] = [],
        age: TimeSpan = .zero, text: [UInt8] = [], at time: WallTime? = nil
    ) {
        if input.isCatchUp { return journal.losses += 1 }
        // A crash that is so old may be in the ring already, from the store.
        if kind == .critical, journal.index == nil, wall - (time ?? wall) > 2 * TimeSpan.second {
            journal.index = EventIndex(journal.events)
        }
        journal.add(
            Event(
                kind: kind, key: key, version: version, time: (time ?? wall),
                origin: origin,
                author: input.author, age: age, text: text))
    }

    /// Rejected clients try again and again. With more than one such event a second, all others
    /// would soon be forgotten.
    mutating func recordRejection(_ rejection: Outcome, of key: InstanceKey, version: RecordVersion)
    {
        guard case .refused(_, let message) = rejection, journal.nextRejection <= now else {
            return
        }
        journal.nextRejection = now + TimeSpan.second
        record(.refused, key, version: version, text: Array(message.utf8))
    }

    /// An age from a message, with the time that the message may have waited. At most a day.
    func aged(_ age: TimeSpan) -> TimeSpan {
        min(max(.zero, age).addingSaturated(input.age), TimeSpan.day)
    }
}
