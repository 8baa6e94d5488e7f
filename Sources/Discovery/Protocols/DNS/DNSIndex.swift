internal import DiscoveryCore

/// The parsed instances of one app, which follow its views. A new view costs a look at the blocks
/// that have changed, and parsing the instances that are new.
///
/// An instance is immutable, so what was parsed from it never goes stale. Instances that have left
/// keep their number until they outweigh the others; then all are numbered anew.
struct DNSIndex {
    private struct Block {
        let instances: AppView.Block
        /// The numbers of those that are up.
        let numbers: [Int32]
    }

    /// By number.
    private(set) var instances: [DNSInstance] = []
    /// The numbers of the instances that are up, for each zone of the view.
    private(set) var zones: [[Int32]] = []
    /// The sum of `Instance.byteCount`, with the instances that have left.
    private(set) var byteCount = 0
    /// `instances` keeps the keys alive.
    private var numbers: [ObjectIdentifier: Int32] = [:]
    /// By their first instance.
    private var blocks: [ObjectIdentifier: Block] = [:]

    /// Whether so many instances have left that the index is better made anew.
    func isWasteful(for view: AppView) -> Bool { byteCount > 2 * view.byteCount + 4_096 }

    /// Returns the bytes of the instances that were parsed. `earlier`: an index that this one
    /// replaces.
    mutating func follow(_ view: AppView, reusing earlier: DNSIndex? = nil) -> Int {
        let known = exchange(&blocks, with: [:])
        var parsedBytes = 0
        zones = []
        for zone in view.zones {
            var all: [Int32] = []
            for instances in zone.blocks {
                let first = ObjectIdentifier(instances[0])
                let block =
                    known[first].flatMap { $0.instances.isIdentical(to: instances) ? $0 : nil }
                    ?? read(instances, earlier, &parsedBytes)
                blocks[first] = block
                all += block.numbers
            }
            zones.append(all)
        }
        return parsedBytes
    }

    private mutating func read(
        _ block: AppView.Block, _ earlier: DNSIndex?, _ parsedBytes: inout Int
    ) -> Block {
        var found: [Int32] = []
        found.reserveCapacity(block.count)
        for position in 0..<block.count {
            let instance = block[position]
            guard instance.status == .up else { continue }
            if let number = numbers[ObjectIdentifier(instance)] {
                found.append(number)
                continue
            }
            let parsed = earlier?.parsed(instance)
            if parsed == nil { parsedBytes += instance.byteCount }
            byteCount += instance.byteCount
            numbers[ObjectIdentifier(instance)] = Int32(instances.count)
            found.append(Int32(instances.count))
            instances.append(parsed ?? DNSInstance(instance))
        }
        return Block(instances: block, numbers: found)
    }

    private func parsed(_ instance: Instance) -> DNSInstance? {
        numbers[ObjectIdentifier(instance)].map { instances[Int($0)] }
    }
}
