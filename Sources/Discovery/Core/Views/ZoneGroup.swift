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

    /// What the members that take traffic add up to.
    struct Serving: Equatable {
        var count = 0
        /// 0 unless `weigh` has asked for it.
        var weight: Int64 = 0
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
    var isInCensus = true
    /// The members that are up, and the healthy ones among them.
    private(set) var up = Serving()
    private(set) var healthy = Serving()
    private(set) var states = StateCounts()
    private(set) var warningCount: Int32 = 0
    /// The members that do not have the node's lease.
    private(set) var ownLeaseCount: Int32 = 0
    /// The members that have a `ShapedWeight`.
    private(set) var shapedCount: Int32 = 0
    /// The members that nothing but a traffic rule keeps out.
    private(set) var excludedCount: Int32 = 0
    /// See `SplitWeights.capacity`.
    var capacity = Int32(Self.fullCapacity)
    /// The `capacity` of a zone without a split and without a new instance.
    static let fullCapacity: Int64 = 1_000
    private var waitingCount = 0
    private var isWeighed = false
    /// The sum of the weights that polls show. 0 unless `weigh` has asked for it.
    private(set) var listedWeight: Int64 = 0

    init(name: [UInt8]) { self.name = name }

    var members: FlattenSequence<[[Member]]> { blocks.joined() }
    var count: Int { up.count + waitingCount }

    /// In the order of the members.
    var slots: [Slot] { blocks.flatMap { block in block.indices.map { block[$0].slot } } }

    /// The key must be that of a member.
    func instance(_ key: InstanceKey) -> Instance {
        let (block, index) = position(of: key)
        return blocks[block][index].instance
    }

    func find(_ key: InstanceKey) -> Instance? {
        if blocks.isEmpty { return nil }
        let (block, index) = position(of: key)
        return blocks[block].dropFirst(index).first.flatMap {
            $0.instance.key == key ? $0.instance : nil
        }
    }

    func count(of statuses: UInt8) -> Int {
        (statuses & InstanceStatus.up.mask != 0 ? up.count : 0)
            + (statuses & InstanceStatus.waiting.mask != 0 ? waitingCount : 0)
    }

    mutating func weigh(_ isOn: Bool) {
        if isOn == exchange(&isWeighed, with: isOn) { return }
        (up, healthy, listedWeight) = (Serving(), Serving(), 0)
        for member in members where member.instance.status == .up { serve(member.instance, by: 1) }
    }

    /// A group with two members of one hostname can only be read.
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
        let member = Member(instance: new, slot: held.slot)
        blocks[block][index] = member
        count(held, by: -1)
        count(member, by: 1)
    }

    /// Returns the instance that the group had under this key.
    @discardableResult
    mutating func remove(_ instance: Instance) -> Instance {
        let (block, index) = position(of: instance.key)
        let member = blocks[block].remove(at: index)
        if blocks[block].isEmpty {
            blocks.remove(at: block)
        } else if blocks[block].count < blocks[block].capacity / 4 {
            // An array keeps its memory when it shrinks. `map` makes one that fits.
            blocks[block] = blocks[block].map { $0 }
        }
        count(member, by: -1)
        return member.instance
    }

    private mutating func count(_ member: Member, by difference: Int) {
        let instance = member.instance
        content ^= instance.contentHash
        byteCount += difference * instance.byteCount
        states.add(Int32(difference), to: instance.state)
        if instance.hasWarning { warningCount += Int32(difference) }
        if instance.declared.leaseLength != nil { ownLeaseCount += Int32(difference) }
        if instance.shapedWeight != nil { shapedCount += Int32(difference) }
        switch instance.status {
        case .up: serve(instance, by: difference)
        case .waiting:
            waitingCount += difference
            if instance.standing.isUp { excludedCount += Int32(difference) }
        }
    }

    private mutating func serve(_ instance: Instance, by difference: Int) {
        let weight = isWeighed ? Int64(difference) * instance.boundedWeight : 0
        (up.count, up.weight) = (up.count + difference, up.weight + weight)
        if isWeighed {
            listedWeight +=
                Int64(difference) * (instance.shapedWeight?.value ?? instance.boundedWeight)
        }
        guard instance.standing == .healthy else { return }
        (healthy.count, healthy.weight) = (healthy.count + difference, healthy.weight + weight)
    }

    /// Where the member with this hostname is, or where it belongs.
    private func position(of key: InstanceKey) -> (block: Int, index: Int) {
        let nextBlock = Self.search(1..<blocks.count) {
            key.isHostPreceding(blocks[$0][0].instance.key)
        }
        let members = blocks[nextBlock - 1]
        var range = members.indices
        while !range.isEmpty {
            // A comparison waits for memory twice. This loop fetches for seven of them at once.
            let (start, step) = (range.lowerBound, range.count / 8 + 1)
            var byteCount = 0
            for index in stride(from: start + step - 1, to: range.upperBound, by: step) {
                byteCount &+= members[index].instance.key.packed.count
            }
            precondition(byteCount > 0, "no key is empty")
            let part = Self.search(0..<range.count / step) {
                !members[start + $0 * step + step - 1].instance.key.isHostPreceding(key)
            }
            range = start + part * step..<min(start + part * step + step - 1, range.upperBound)
        }
        return (nextBlock - 1, range.lowerBound)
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
