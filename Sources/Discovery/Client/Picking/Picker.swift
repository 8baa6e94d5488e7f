internal import Synchronization

/// Picks an instance of an app for each request.
///
/// `RegistryClient.picker` returns one, and keeps its list up to date. The picker keeps its last
/// list while the registry is unreachable. An address that failed is left out for a while. All
/// methods can be called from any thread.
public final class Picker: Sendable {
    /// How the next address is chosen.
    public enum Strategy: Sendable {
        /// Smooth weighted round robin: each address is picked in proportion to its weight, evenly
        /// spread over time.
        case roundRobin
        /// Draws two addresses at random, and picks the one with fewer requests under way, relative
        /// to its weight. Only requests made with `call` are counted.
        case leastLoaded
    }

    /// Which addresses a picker uses, and how it chooses among them.
    public struct Options: Sendable {
        /// The scheme of the addresses, like `http` or `grpc`. Nil: each instance's main
        /// address, which is its first one that is not for metrics or administration.
        public var scheme: String?
        public var strategy: Strategy
        /// Whether an instance may be used. To choose by metadata, like a colour, call `require`.
        public var filter: @Sendable (Instance) -> Bool
        /// How long an address is left out after it failed. If all have failed, they are used
        /// anyway.
        public var exclusion = Duration.seconds(5)

        public init(
            scheme: String? = nil, strategy: Strategy = .roundRobin,
            filter: @escaping @Sendable (Instance) -> Bool = { _ in true }
        ) {
            self.scheme = scheme
            self.strategy = strategy
            self.filter = filter
        }

        /// Uses only instances whose metadata has this value for the key, for example for `color`
        /// or `cluster`.
        public mutating func require(_ key: String, _ value: String) {
            let filter = self.filter
            self.filter = { filter($0) && $0.metadata[key] == value }
        }
    }

    private struct Candidate {
        /// Identifies the candidate for as long as its address stays on the list.
        let number: UInt64
        let endpoint: Endpoint
        var weight: Int64
        /// The value of smooth weighted round robin: the candidate with the highest one is picked
        /// next.
        var turn: Int64
        /// Requests under way.
        var load: Int64 = 0
        var excludedUntil: ContinuousClock.Instant?
    }

    private struct State {
        var candidates: [Candidate] = []
        var lastNumber: UInt64 = 0
    }

    public let appID: String
    private let options: Options
    /// The zone of the caller.
    private let zone: String
    /// Whether turns begin at random. Otherwise all programs would begin with the same instance.
    private let startsAnywhere: Bool
    private let state = Mutex(State())

    init(appID: String, zone: String, options: Options, startsAnywhere: Bool = true) {
        self.appID = appID
        self.zone = zone
        self.options = options
        self.startsAnywhere = startsAnywhere
    }

    /// All addresses on the list, including those that are left out for a while.
    public var endpoints: [Endpoint] { state.withLock { $0.candidates.map(\.endpoint) } }

    // MARK: Picking

    /// Returns the next address. Nil if there is no instance, or if the registry has not answered
    /// yet.
    ///
    /// `leastLoaded` only counts requests that are made with `call`.
    public func pick() -> Endpoint? { pick(isCounted: false)?.endpoint }

    /// Calls `body` with the next address. Throws `NoInstance` if there is none.
    ///
    /// If `body` throws, the address is left out for a while, and the error is passed on. The
    /// address stays in use if the calling task was cancelled. `call` does not try again, because
    /// only the caller knows whether the request may be repeated.
    public func call<Result>(
        isolation: isolated (any Actor)? = #isolation,
        _ body: (Endpoint) async throws -> Result
    ) async throws -> Result {
        guard let (number, endpoint) = pick(isCounted: true) else { throw NoInstance(appID: appID) }
        defer { change(number) { $0.load = max(0, $0.load - 1) } }
        do {
            return try await body(endpoint)
        } catch {
            // A cancelled caller says nothing about the instance it called.
            if !Task.isCancelled, !(error is CancellationError) {
                let until = ContinuousClock.now + options.exclusion
                change(number) { $0.excludedUntil = until }
            }
            throw error
        }
    }

    /// The picker has no instance to call.
    public struct NoInstance: Error, Equatable, CustomStringConvertible {
        public let appID: String

        public init(appID: String) { self.appID = appID }

        public var description: String {
            "no usable instance of \(appID) is known"
        }
    }

    /// Leaves an address out for a while, as `call` does after an error.
    public func exclude(_ endpoint: Endpoint) {
        let until = ContinuousClock.now + options.exclusion
        state.withLock { state in
            for index in state.candidates.indices
            where state.candidates[index].endpoint.url == endpoint.url {
                state.candidates[index].excludedUntil = until
            }
        }
    }

    /// Does nothing if the address has left the list meanwhile.
    private func change(_ number: UInt64, _ change: (inout Candidate) -> Void) {
        state.withLock { state in
            if let index = state.candidates.firstIndex(where: { $0.number == number }) {
                change(&state.candidates[index])
            }
        }
    }

    private func pick(isCounted: Bool) -> (number: UInt64, endpoint: Endpoint)? {
        let now = ContinuousClock.now
        return state.withLock { state in
            var usable = state.candidates.indices.filter { index in
                state.candidates[index].excludedUntil.map { $0 <= now } ?? true
            }
            // If all addresses failed recently, one of them is still better than no answer.
            if usable.isEmpty { usable = Array(state.candidates.indices) }
            guard !usable.isEmpty else { return nil }
            let chosen =
                switch options.strategy {
                case .roundRobin: Self.nextInTurn(&state.candidates, among: usable)
                case .leastLoaded: Self.leastLoaded(state.candidates, among: usable)
                }
            if isCounted { state.candidates[chosen].load += 1 }
            return (state.candidates[chosen].number, state.candidates[chosen].endpoint)
        }
    }

    /// Smooth weighted round robin: each turn grows by the candidate's weight. The candidate with
    /// the highest turn is picked, and its turn goes down by the sum of the weights.
    private static func nextInTurn(_ candidates: inout [Candidate], among usable: [Int]) -> Int {
        var sum: Int64 = 0
        var chosen = usable[0]
        for index in usable {
            candidates[index].turn += candidates[index].weight
            sum += candidates[index].weight
            if candidates[index].turn > candidates[chosen].turn { chosen = index }
        }
        candidates[chosen].turn -= sum
        return chosen
    }

    private static func leastLoaded(_ candidates: [Candidate], among usable: [Int]) -> Int {
        let one = weightedRandom(candidates, among: usable)
        let others = usable.filter { $0 != one }
        if others.isEmpty { return one }
        let other = weightedRandom(candidates, among: others)
        // Compares load / weight without a division. If both are idle the first one is used,
        // because it was drawn by weight among all.
        let left = candidates[one].load.multipliedFullWidth(by: candidates[other].weight)
        let right = candidates[other].load.multipliedFullWidth(by: candidates[one].weight)
        return (left.high, left.low) <= (right.high, right.low) ? one : other
    }

    private static func weightedRandom(_ candidates: [Candidate], among usable: [Int]) -> Int {
        let sum = usable.reduce(Int64(0)) { $0 + candidates[$1].weight }
        var place = Int64.random(in: 0..<max(1, sum))
        for index in usable {
            place -= candidates[index].weight
            if place < 0 { return index }
        }
        return usable[0]
    }

    // MARK: The list of instances

    /// Takes in a new list. An address that stays on it keeps its turn, load and exclusion.
    func update(_ snapshot: Snapshot) {
        // Filtered before balancing, or a zone without a usable address would get a share.
        let usable = snapshot.filtered { options.filter($0) && endpoint(of: $0) != nil }
        let weighted = usable.balanced(for: zone)
        state.withLock { state in
            var known: [String: Candidate] = [:]
            for candidate in state.candidates { known[candidate.endpoint.url] = candidate }
            var candidates: [Candidate] = []
            // Instances with the same address become one candidate. They appear, for example, when
            // a program is restarted under another name.
            var places: [String: Int] = [:]
            let sum = weighted.reduce(Int64(0)) { $0 + Int64($1.weight) }
            let sumBefore = state.candidates.reduce(Int64(0)) { $0 + $1.weight }
            for row in weighted {
                guard let endpoint = endpoint(of: row.instance) else { continue }
                if let place = places[endpoint.url] {
                    candidates[place].weight += Int64(row.weight)
                    continue
                }
                places[endpoint.url] = candidates.count
                let before = known[endpoint.url]
                if before == nil { state.lastNumber += 1 }
                let turn =
                    before.map { Self.turn($0.turn, of: sumBefore, in: sum) }
                    ?? (startsAnywhere ? Int64.random(in: 0..<Int64(row.weight)) : 0)
                candidates.append(
                    Candidate(
                        number: before?.number ?? state.lastNumber, endpoint: endpoint,
                        weight: Int64(row.weight), turn: turn, load: before?.load ?? 0,
                        excludedUntil: before?.excludedUntil))
            }
            state.candidates = candidates
        }
    }

    /// Scales a turn from the old sum of weights to the new one. A turn is never further from 0
    /// than the sum.
    private static func turn(_ turn: Int64, of before: Int64, in sum: Int64) -> Int64 {
        if before == sum || before == 0 { return max(-sum, min(sum, turn)) }
        let scaled = Double(turn) / Double(before) * Double(sum)
        return Int64(max(-Double(sum), min(Double(sum), scaled)))
    }

    private func endpoint(of instance: Instance) -> Endpoint? {
        Endpoint(bestOf: instance, scheme: options.scheme)
    }
}
