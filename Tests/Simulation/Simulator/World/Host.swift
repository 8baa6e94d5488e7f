import DiscoveryBilibiliNodes
import DiscoveryCore
import DiscoveryWire

/// A machine with an address, on which one process runs, or none.
final class Host {
    enum Process {
        case none
        case own(OwnNode)
        case bilibili(BilibiliNode)
    }

    let index: Int
    let zone: Int
    let zoneName: String
    let address: String
    let isBilibili: Bool
    var clock: HostClock
    var process = Process.none
    /// Counts the processes that ran here.
    var incarnation = 0
    var release = Release.present
    var isListening = false
    /// Whether the process ends as soon as it has nothing left to send.
    var isStopping = false
    /// Whether the port is open although the node has not joined; see `Effect.waiting`.
    var isWaiting = false
    /// What the node has decided on its store in the present step.
    var verdict: StoreVerdict?
    /// By how much the clock is wrong until the node has judged its store, or a little before.
    var bootError = TimeSpan.zero
    var isPaused = false
    /// When the process last went on after a pause.
    var resumed = TimeSpan.min / 2
    /// When the port was last opened.
    var opened: TimeSpan = .zero
    var lastStep = TimeSpan.zero
    var isHalfOpen = false
    var defect: Defect?
    var extraDelay: TimeSpan = .zero
    /// The revisions of the scheduler files on its disk, by application.
    var schedules: [Int: Int] = [:]
    var disk = Disk()
    /// Whether the last transaction has found the store deleted.
    var isStoreEmptied = false
    /// What arrived while the process was paused.
    var inbox: [Event] = []
    /// When the node's next tick is due, if it is in the event queue.
    var tickAt: TimeSpan?
    /// When the node asked to be called next, by its monotonic clock, and whether it was called too
    /// late.
    var due = Instant.max
    var missedDeadline = false
    /// How many ticks in a row came without time going by.
    var idleTicks = 0
    /// Calls under way, by their number.
    var calls: [UInt64: NodeCall] = [:]
    /// Calls that the node has cancelled. A request that has not arrived yet never does.
    var calledOff: Set<UInt64> = []

    init(index: Int, zone: Int, isBilibili: Bool, clock: HostClock) {
        self.index = index
        self.zone = zone
        zoneName = Host.zoneName(zone)
        address = "10.0.0.\(index):7171"
        self.isBilibili = isBilibili
        self.clock = clock
    }

    var name: String { isBilibili ? "g\(index)" : "n\(index)" }
    var asSeed: ClusterSettings.ConfiguredNode { .init(address: address, zone: zoneName) }
    var isRunning: Bool { if case .none = process { false } else { true } }

    var own: OwnNode? {
        if case .own(let node) = process { node } else { nil }
    }

    var bilibili: BilibiliNode? {
        if case .bilibili(let node) = process { node } else { nil }
    }

    /// Whether a client that asks now is answered.
    var isServing: Bool {
        isRunning && isListening && !isPaused && !isHalfOpen && !isStopping
    }

    static func zoneName(_ zone: Int) -> String { "z\(zone)" }
}

/// A node of this project with its translator. A class, because a `Node` cannot be copied.
final class OwnNode {
    var node: Node
    var translator: Translator
    let settings: NodeSettings
    let id: NodeID

    init(
        settings: NodeSettings, bilibiliSettings: BilibiliSettings, id: NodeID, seed: UInt64,
        now: Moment
    ) {
        self.settings = settings
        self.id = id
        node = Node(
            settings: settings, id: id, seed: seed, now: now,
            scheduleFormat: ScheduleFormat(.auto))
        translator = Translator(bilibiliSettings, seed: seed)
    }

    /// Reads in place: a getter of `node` would copy it whole.
    func read<Value>(_ body: (inout Node) -> Value) -> Value { body(&node) }

    /// Whether every reachable node has acknowledged everything.
    var isFlushed: Bool { node.isFlushed }
}
