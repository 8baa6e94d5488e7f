import DiscoveryCore

/// The kinds of faults a seed may have; their names are arguments of `simulate --with` and
/// `--without`.
package enum FaultKind: String, CaseIterable, Sendable {
    /// Some nodes are bilibili nodes. That is no fault, but tests the others as much as one.
    case bilibiliNodes = "go"
    case loss
    case duplication
    case delays
    case partitions
    case oneWay = "one-way"
    case zoneCuts = "zone-cuts"
    case flapping
    case crashes
    case stops
    case pauses
    case halfOpen = "half-open"
    case slowNodes = "slow"
    case skew
    case drift
    case wallSteps = "wall-steps"
    /// Some nodes start long after the others.
    case lateStarts = "late-starts"
    /// Requests of clients get lost too, and answers to them.
    case clientLoss = "client-loss"
    /// Something between the nodes answers instead of the node, with an error or with nonsense.
    case garbage
    /// At the start the other nodes know only the first one. Through it they find each other.
    case fewSeeds = "few-seeds"
    /// Batches, pages and steps hold only one or two things, so that even a small world needs many
    /// of them.
    case tightLimits = "tight-limits"
    /// Nodes that have just started refuse reads, until another one has told them everything.
    case startupProtection = "startup-protection"
    /// An operator gives the nodes new scheduler files, one node after the other. No fault either.
    case schedules
    /// Each process is of the present release or of a later one. No fault either.
    case releases
    /// Nodes are paused for one to ten minutes, mostly longer than a lease.
    case stalls
    /// Wall clocks are days to years off for a while.
    case wildClocks = "wild-clocks"
    /// All nodes are restarted at once.
    case blackouts
    /// Each poll of a consumer goes to another node, as behind a balancer. No fault either.
    case balancer
    /// Nodes keep their records on disk. This is no fault either.
    case stores
    /// Operators keep instances out of traffic. No fault either.
    case drains
    /// Nodes detect crashes. Providers have ports, firewalls, and a proxy in front that restarts.
    case kills
    /// Providers declare checks and lifetimes, and their services fail and recover.
    case checks
    /// The network falls into two parts, each with some nodes and some providers' machines.
    case splits
    /// Some machines of providers are cut off from one node, or from all.
    case machineCuts = "machine-cuts"
    /// A firewall drops the calls of one node to another, but not those in the other direction.
    case firewalls
    /// Machines share the ID of a service, deregister it, and take other operator actions on it. No
    /// fault either.
    case actions
    /// Operators give traffic rules of every kind. No fault either.
    case traffic
    /// A rack or a zone loses its power, or most machines of an app are switched off.
    case outages
    /// The links between zones are long, thin and lossy, also after the other faults have ended.
    case slowLinks = "slow-links"
    /// One node has a `Defect`.
    case brokenNode = "broken-node"
    /// A clock is ahead by up to 20 hours. All links work until it has been corrected.
    case correctedClock = "corrected-clock"
    /// The slow links carry only some hundred bytes a second for a while, and are overloaded.
    case thinLinks = "thin-links"
    /// The stores have a `Backstory`: full tables of tombstones, and one store that must stay out.
    case oldStores = "old-stores"
    /// The store of a running node is deleted.
    case lostStores = "lost-stores"
    /// Instances set overrides for themselves; see `Successor`.
    case successors
    /// A `Migrant` and its mirror write at any node.
    case mirrors
    /// The second zone has three providers, of which one is listed in the first zone. The two zones
    /// are cut apart for longer than a lease.
    case farClients = "far-clients"
    /// The host with the store that must stay out starts behind a firewall, which opens later.
    case closedFirewall = "closed-firewall"
    /// The whole cluster returns from the disks of its `Backstory`, in a partition.
    case longOutage = "long-outage"
    /// A service moves away, and strangers deregister the ID of another; see `Mover`.
    case movers
    /// Machines that were cut off deliver their writes late; see `KeptWrite`.
    case keptWrites = "kept-writes"
    /// A load test abandons its instances in another env; see `Neighbour`.
    case loadTests = "load-tests"
    /// A machine crashes while its clone sends heartbeats under the same name.
    case twins
    /// The machine of `twins` loses its power instead, so its probes time out.
    case twinOutage = "twin-outage"
    /// Operators edit and update dead and living instances; see `Mishap`. No fault either.
    case edits
    /// Ports close and open again, and the machines of dead providers drop packets.
    case ports
    /// Providers die while a heartbeat is under way to another node.
    case lastHeartbeats = "last-heartbeats"
    /// One node or all nodes restart within seconds, while some machines may lose their network.
    case restarts
    /// A few providers share machines, of which one or two lose their power.
    case smallEnv = "small-env"
    /// Most or all nodes restart within seconds, each from a store with a `Disk.Fate`.
    case coldStarts = "cold-starts"
    /// The cluster returns from its stores, and one node at another time; see `LateStore`.
    case lateStore = "late-store"
    /// Two nodes take an edit of one instance at the same instant, and give it the same version.
    case ties

    /// These kinds make worlds of their own, which are beyond the conditions of the guarantees.
    static let ofStarts: Set<FaultKind> = [.coldStarts, .lateStore]

    /// The kinds that put crash reports to the test. They come with `kills`.
    static let ofCrashes: [FaultKind] = [.edits, .ports, .lastHeartbeats, .restarts]

    /// Kinds that no seed has unless they are asked for. Some of them are beyond the guarantees.
    static let asked: Set<FaultKind> = [.stalls, .wildClocks, .blackouts, .balancer]

    /// The kinds that put the guarantees to the test; see `Options.drawHealth`.
    static let ofHealth: [FaultKind] = [
        .stores, .drains, .kills, .checks, .splits, .machineCuts, .firewalls,
    ]

    /// The kinds whose plan is drawn once, and that come with another kind or with a past.
    static let once: Set<FaultKind> = [
        .outages, .brokenNode, .correctedClock, .thinLinks, .successors, .farClients,
        .closedFirewall, .longOutage, .movers, .loadTests, .twins, .twinOutage, .smallEnv,
        .coldStarts, .lateStore, .keptWrites,
    ]

    /// Kinds that are drawn together, each with the same chance. The others have a stream of their
    /// own, so that they do not change what else a seed draws.
    static let drawnTogether = allCases.filter {
        ![.startupProtection, .schedules, .releases, .actions, .traffic, .slowLinks].contains($0)
            && ![.oldStores, .lostStores, .mirrors, .ties].contains($0) && !once.contains($0)
            && !asked.contains($0) && !ofHealth.contains($0) && !ofCrashes.contains($0)
    }

    /// Faults under which a link neither works nor fails, or nodes take long to catch up.
    static let blurringLinks: Set<FaultKind> = [
        .loss, .delays, .slowNodes, .garbage, .clientLoss, .fewSeeds, .tightLimits, .duplication,
        .brokenNode,
    ]

    /// Faults that leave the network healthy.
    static let harmlessToNetwork: Set<FaultKind> = [
        .stalls, .stops, .crashes, .skew, .drift, .wallSteps, .lateStarts, .blackouts, .balancer,
        .stores, .drains, .releases,
    ]
}

/// One change of the world.
enum Fault {
    /// Messages from one host to another are lost, or arrive again.
    case cut(from: Int, to: Int, isCut: Bool)
    /// Messages from one zone to another are lost, or arrive again.
    case cutZone(from: Int, to: Int, isCut: Bool)
    /// Calls of one host to another are lost, or arrive again. Their responses are not.
    case firewall(from: Int, to: Int, isOn: Bool)
    /// Nothing passes between a provider's machine and a host, or all does again.
    case cutMachine(provider: Int, host: Int, isCut: Bool)
    /// The slow links become thin, until the faults end.
    case thinLinks
    case power(PowerLoss, isOff: Bool)
    case crash(Int)
    case stop(Int)
    case start(Int)
    case loseStore(Int)
    /// The host is down.
    case alterStore(Int, Disk.Fate)
    /// A program with a lease takes the name of `LateStore.tool`.
    case replaceTool
    case pause(Int, isPaused: Bool)
    /// The host accepts connections and requests, and never answers.
    case halfOpen(Int, isHalfOpen: Bool)
    case damage(Int, Defect)
    case slow(Int, delay: TimeSpan)
    case stepWall(Int, by: TimeSpan)
    /// The host's clock has been wrong since its boot.
    case correctBootClock(Int)
    /// The host gets this revision of the operator's file for an application.
    case schedule(Int, app: Int, revision: Int)
    /// An operator drains the instance of a provider, or puts it back (nil), by asking this host.
    case drain(Int, provider: Int, length: TimeSpan?)
    /// An operator gives this host a traffic rule.
    case steer(Int, TrafficRequest)
    /// The machine of a `Tenant`, or its operator, asks this host.
    case tenant(Int, Tenant.Action, host: Int)
    case successor(Successor.Action, host: Int)
    case migrant(Migrant.Action, host: Int)
    case mover(Mover.Action, host: Int)
    case keptWrite(KeptWrite, host: Int)
    case neighbour(Neighbour.Action, host: Int)
    case mishap(Mishap, lot: Int, host: Int)
    /// All providers lose their connections.
    case restartProxy
    /// A provider does something now; for scripts.
    case act(provider: Int, Action)

    enum Action { case register, change, cancel, set, die, move(to: Int) }
}
