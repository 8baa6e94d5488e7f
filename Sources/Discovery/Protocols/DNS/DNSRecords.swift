/// One record of a response.
struct DNSRecord {
    let host: DNSHost
    let item: DNSRecords.Item
    /// The record's share of the first places.
    let weight: Int64

    /// Appends the data of an SRV record.
    func appendService(to bytes: inout [UInt8], in domain: DNSCodec.Domain) {
        func append(_ number: UInt16) {
            bytes.append(UInt8(number >> 8))
            bytes.append(UInt8(number & 0xFF))
        }
        append(domain.isConsul ? 1 : 0)
        append(item.weight)
        append(item.port)
        host.appendTarget(to: &bytes, in: domain.name)
    }
}

/// The records of one type, in the order of their instances. They are kept as numbers, and only
/// those that a response has room for are ever encoded.
struct DNSRecords: RandomAccessCollection {
    /// All that tells two records apart.
    struct Item: Hashable {
        /// As in `DNSHostTable`.
        let host: Int32
        /// Only SRV has these two.
        var port: UInt16 = 0
        var weight: UInt16 = 0
    }

    /// Equal records become one, with the sum of their weights.
    struct Builder {
        private var items: [Item] = []
        private var weights: [Int64] = []
        /// Where the first item with each number is; -1 if there is none.
        private var firsts: [Int32]
        /// Where the other items are.
        private var others: [Item: Int] = [:]

        /// Makes room for so many items, with numbers below `numberCount`.
        init(capacity: Int = 0, numberCount: Int = 0) {
            items.reserveCapacity(capacity)
            weights.reserveCapacity(capacity)
            firsts = Array(repeating: -1, count: numberCount)
        }

        /// Equal items must have the same number, and different ones seldom should.
        @inline(__always)
        mutating func add(_ item: Item, numbered number: Int32, weight: Int64) {
            while firsts.count <= Int(number) { firsts.append(-1) }
            let first = Int(firsts[Int(number)])
            if first < 0 {
                firsts[Int(number)] = Int32(items.count)
            } else if let known = items[first] == item ? first : others[item] {
                return weights[known] += weight
            } else {
                others[item] = items.count
            }
            items.append(item)
            weights.append(weight)
        }

        consuming func finish(_ hosts: [DNSHost]) -> DNSRecords {
            var (sums, sum) = (exchange(&weights, with: []), Int64(0))
            for index in sums.indices {
                sum += sums[index]
                sums[index] = sum
            }
            return DNSRecords(hosts: hosts, items: items, sums: sums)
        }
    }

    struct Circle: RandomAccessCollection {
        fileprivate let records: DNSRecords
        fileprivate let offset: Int

        var startIndex: Int { 0 }
        var endIndex: Int { records.count }

        subscript(index: Int) -> DNSRecord { records[(offset + index) % records.count] }
    }

    fileprivate(set) var hosts: [DNSHost] = []
    fileprivate(set) var items: [Item] = []
    /// The sum of the weights up to each.
    fileprivate(set) var sums: [Int64] = []

    var startIndex: Int { 0 }
    var endIndex: Int { items.count }
    var weight: Int64 { sums.last ?? 0 }

    subscript(index: Int) -> DNSRecord {
        DNSRecord(
            host: hosts[Int(items[index].host)], item: items[index],
            weight: sums[index] - (index == 0 ? 0 : sums[index - 1]))
    }

    /// Most clients take the first record. So that one is drawn by weight, and the others follow in
    /// a circle. `draw`: any random number.
    func circle(from draw: UInt64) -> Circle {
        let point = Int64(draw % UInt64(Swift.max(1, weight)))
        var (low, high) = (0, sums.count - 1)
        while low < high {
            let middle = (low + high) / 2
            if sums[middle] > point { high = middle } else { low = middle + 1 }
        }
        return Circle(records: self, offset: low)
    }
}
