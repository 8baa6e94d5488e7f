/// The addresses of the nodes whose clients made the versions held here. An instance keeps a
/// two-byte index instead of an address.
struct Origins {
    /// The index for an origin that is not known.
    static let unknown: UInt16 = 0
    /// More addresses than a cluster has in years. Further ones count as unknown.
    private static let countMax = 4_096

    private var addresses: [[UInt8]] = [[]]
    private var indexes: [[UInt8]: UInt16] = [[]: unknown]
    /// The index that was asked for last: anti-entropy brings many records of one origin.
    private var last = unknown

    subscript(index: UInt16) -> [UInt8] { addresses[Int(index)] }

    mutating func index(of address: [UInt8]) -> UInt16 {
        if addresses[Int(last)] == address { return last }
        if let index = indexes[address] {
            last = index
            return index
        }
        guard addresses.count < Origins.countMax else { return Origins.unknown }
        let index = UInt16(addresses.count)
        addresses.append(address)
        indexes[address] = index
        return index
    }
}
