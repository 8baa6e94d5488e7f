/// The instances of one application in one zone, sorted by hostname.
///
/// The instances are kept in blocks, which views share with the registry. So a read sorts and
/// copies no instance, and a write changes one block, however large the application is.
struct ZoneGroup: Sendable {
    struct Member {
        let instance: Instance
        /// Where the registry keeps the instance.
        let slot: Slot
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
    /// The sum of the weights of the members that are up; nil unless `weigh` has asked for it.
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
        let up = members.lazy.map(\.instance).filter { $0.status == .up }
        upWeight = isOn ? up.reduce(0) { $0 + $1.boundedWeight } : nil
    }

    /// No member may have the hostname yet.
    mutating func insert(_ instance: Instance, slot: Slot) {
        if blocks.isEmpty { blocks = [[]] }
        let (block, index) = position(of: instance.key)
        blocks[block].insert(Member(instance: instance, slot: slot), at: index)
        if blocks[block].count > Self.blockSizeMax {
            let (full, half) = (blocks[block], Self.blockSizeMax / 2)
            blocks.replaceSubrange(
                block...block, with: [Array(full[..<half]), Array(full[half...])])
        }
        count(instance, by: 1)
    }

    mutating func replace(_ old: Instance, by new: Instance) {
        let (block, index) = position(of: old.key)
        blocks[block][index] = Member(instance: new, slot: blocks[block][index].slot)
        count(old, by: -1)
        count(new, by: 1)
    }

    mutating func remove(_ instance: Instance) {
        let (block, index) = position(of: instance.key)
        blocks[block].remove(at: index)
        if blocks[block].isEmpty {
            blocks.remove(at: block)
        } else if blocks[block].count < blocks[block].capacity / 4 {
            // An array keeps its memory when it shrinks. `map` makes one that fits.
            blocks[block] = blocks[block].map { $0 }
        }
        count(instance, by: -1)
    }

    private mutating func count(_ instance: Instance, by difference: Int) {
        content ^= instance.contentHash
        byteCount += difference * instance.byteCount
        switch instance.status {
        case .up:
            upCount += difference
            upWeight? += Int64(difference) * instance.boundedWeight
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
