/// The instances of one application in one zone, sorted by hostname.
///
/// The instances are kept in blocks, which views share with the registry. So a read sorts and
/// copies no instance, and a write changes one block, however large the application is.
struct ZoneGroup: Sendable {
    struct Member {
        let instance: Instance
        /// Where the registry keeps the instance.
        let slot: Slot
        var isDiscounted = false

        /// What the member adds to the weight of its zone for a spill-over.
        var weight: Int64 { instance.status == .up && !isDiscounted ? instance.boundedWeight : 0 }
    }

    /// Copying a block of this size takes some microseconds.
    static let blockSizeMax = 256

    let name: [UInt8]
    /// No block is empty.
    private(set) var blocks: [[Member]] = []
    /// The exclusive or of the `contentHash` of every member.
    private(set) var content: UInt64 = 0
    /// Roughly the memory that the members take.
    private(set) var byteCount = 0
    /// Whether the census counts the members under their env and zone.
    var isListed = true
    private var upCount = 0
    private var waitingCount = 0
    /// The sum of the `weight` of the members; nil unless `weigh` has asked for it.
    private(set) var upWeight: Int64?

    init(name: [UInt8]) { self.name = name }

    var members: FlattenSequence<[[Member]]> { blocks.joined() }
    var count: Int { upCount + waitingCount }

    func count(of statuses: UInt8) -> Int {
        (statuses & InstanceStatus.up.mask != 0 ? upCount : 0)
            + (statuses & InstanceStatus.waiting.mask != 0 ? waitingCount : 0)
    }

    mutating func weigh(_ isOn: Bool) {
        if isOn == (upWeight != nil) { return }
        upWeight = isOn ? members.reduce(0) { $0 + $1.weight } : nil
    }

    /// Leaves just these members out of `upWeight`.
    mutating func discount(_ slots: Set<Slot>) {
        for block in blocks.indices {
            for index in blocks[block].indices {
                let old = blocks[block][index]
                if old.isDiscounted == slots.contains(old.slot) { continue }
                blocks[block][index].isDiscounted.toggle()
                let difference = blocks[block][index].weight - old.weight
                upWeight? += difference
            }
        }
    }

    /// No member may have the hostname yet.
    mutating func insert(_ instance: Instance, slot: Slot) {
        if blocks.isEmpty { blocks = [[]] }
        let (block, index) = position(of: instance.key)
        let member = Member(instance: instance, slot: slot)
        blocks[block].insert(member, at: index)
        if blocks[block].count > Self.blockSizeMax {
            let (full, half) = (blocks[block], Self.blockSizeMax / 2)
            blocks.replaceSubrange(
                block...block, with: [Array(full[..<half]), Array(full[half...])])
        }
        count(member, by: 1)
    }

    mutating func replace(_ old: Instance, by new: Instance) {
        let (block, index) = position(of: old.key)
        let held = blocks[block][index]
        let member = Member(instance: new, slot: held.slot, isDiscounted: held.isDiscounted)
        blocks[block][index] = member
        count(held, by: -1)
        count(member, by: 1)
    }

    mutating func remove(_ instance: Instance) {
        let (block, index) = position(of: instance.key)
        let member = blocks[block].remove(at: index)
        if blocks[block].isEmpty {
            blocks.remove(at: block)
        } else if blocks[block].count < blocks[block].capacity / 4 {
            // An array keeps its memory when it shrinks. `map` makes one that fits.
            blocks[block] = blocks[block].map { $0 }
        }
        count(member, by: -1)
    }

    private mutating func count(_ member: Member, by difference: Int) {
        let instance = member.instance
        content ^= instance.contentHash
        byteCount += difference * instance.byteCount
        switch instance.status {
        case .up:
            upCount += difference
            upWeight? += Int64(difference) * member.weight
        case .waiting: waitingCount += difference
        }
    }

    /// Where the member with this hostname is, or where it belongs.
    private func position(of key: InstanceKey) -> (block: Int, index: Int) {
        let nextBlock = Self.search(1..<blocks.count) {
            key.isHostPreceding(blocks[$0][0].instance.key)
        }
        let members = blocks[nextBlock - 1]
        let index = Self.search(members.indices) { !members[$0].instance.key.isHostPreceding(key) }
        return (nextBlock - 1, index)
    }

    /// Finds the first index that matches by a binary search; the end of the range if none does.
    private static func search(_ range: Range<Int>, matches: (Int) -> Bool) -> Int {
        var (low, high) = (range.lowerBound, range.upperBound)
        while low < high {
            let middle = (low + high) / 2
            if matches(middle) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
