/// For each instance with a lease and no checks, a port of its present process that has accepted a
/// connection from any node. It travels and is stored with the record, so that all nodes of the
/// zone can probe the instance when its heartbeats stop, also if its own node has gone with it.
struct OpenPorts {
    /// 24 bytes.
    private struct Entry {
        let source: Channel.Address
        let address: UInt8
        /// An index into `localNodes`; nil unless the source has a `Source.localNode`.
        let node: UInt8?
    }

    private var entries: [Entry?] = []
    private var localNodes: [[UInt8]] = []

    var byteCount: Int { entries.count * MemoryLayout<Entry?>.stride }

    @inline(__always)
    func holds(_ slot: Slot) -> Bool { Int(slot) < entries.count && entries[Int(slot)] != nil }

    /// The client's address, unless that is loopback or link-local.
    @inline(__always)
    func machine(of slot: Slot) -> Channel.Address? {
        guard Int(slot) < entries.count, let entry = entries[Int(slot)] else { return nil }
        return entry.node == nil ? entry.source : nil
    }

    subscript(slot: Slot) -> OpenPort? {
        guard Int(slot) < entries.count, let entry = entries[Int(slot)] else { return nil }
        let node = entry.node.map { localNodes[Int($0)] } ?? []
        return OpenPort(address: entry.address, source: Source(entry.source, at: node).bytes)
    }

    /// Returns whether the port is news.
    mutating func add(_ port: OpenPort, of slot: Slot) -> Bool {
        if holds(slot) { return false }
        var node: UInt8?
        if let name = Source(bytes: port.source).localNode.map(Array.init) {
            let index = localNodes.firstIndex(of: name) ?? localNodes.count
            guard index <= UInt8.max else { return false }
            if index == localNodes.count { localNodes.append(name) }
            node = UInt8(index)
        }
        while entries.count <= Int(slot) { entries.append(nil) }
        entries[Int(slot)] = Entry(
            source: Source.halves(of: port.source), address: port.address, node: node)
        return true
    }

    mutating func forget(_ slot: Slot) { if holds(slot) { entries[Int(slot)] = nil } }
}
