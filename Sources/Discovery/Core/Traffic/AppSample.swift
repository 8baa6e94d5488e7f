/// One instance for each kind that a preview tells apart, with the number of its kind. A large app
/// is sampled over several steps, as it was in the first step.
struct AppSample {
    struct Kind: Hashable {
        let before: Cohort
        let after: Cohort
        /// The value of the split's key.
        let value: ArraySlice<UInt8>?
    }

    struct Zone {
        let name: [UInt8]
        var members: [(instance: Instance, count: Int)] = []
    }

    /// A few milliseconds of work.
    static let instancesPerStep = 1_024

    let app: AppKey
    private(set) var zones: [Zone]
    /// The last block is next.
    private var blocks: [(zone: Int, members: [ZoneGroup.Member])]
    /// By zone. Never walked.
    private var positions: [[Kind: Int]]

    init(of app: AppKey, _ groups: [ZoneGroup]) {
        self.app = app
        zones = groups.map { Zone(name: $0.name) }
        blocks = groups.indices.flatMap { zone in groups[zone].blocks.map { (zone, $0) } }
        positions = groups.map { _ in [:] }
        blocks.reverse()
    }

    /// Returns whether the sample is complete.
    mutating func advance(kind kindOf: (Instance, _ zone: [UInt8]) -> Kind) -> Bool {
        var count = 0
        while count < Self.instancesPerStep, let (zone, members) = blocks.popLast() {
            count += members.count
            for member in members {
                add(member.instance, as: kindOf(member.instance, zones[zone].name), to: zone)
            }
        }
        return blocks.isEmpty
    }

    private mutating func add(_ instance: Instance, as kind: Kind, to zone: Int) {
        if let position = positions[zone][kind] {
            zones[zone].members[position].count += 1
        } else {
            positions[zone][kind] = zones[zone].members.count
            zones[zone].members.append((instance, 1))
        }
    }
}
