internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryShared

/// The records for one selection of an app. Made once for each view, so that a query only copies.
final class DNSTargets: ViewTable {
    struct Key: Equatable, Sendable {
        let selection: DNSSelection
        /// The domain that SRV targets are in, as on the wire.
        let domain: [UInt8]
    }

    typealias Weighted = (data: [UInt8], address: [UInt8], weight: Int64)

    /// The records of one type.
    struct Records: Sendable {
        /// The data of each, and for SRV the address of its target, if that is no host name.
        private(set) var items: [(data: [UInt8], address: [UInt8])] = []
        /// The sum of the weights up to each.
        private var sums: [Int64] = []

        /// Equal records become one, with the sum of their weights.
        init(_ all: [Weighted]) {
            var weights: [[UInt8]: Int64] = [:]
            for record in all { weights[record.data, default: 0] += record.weight }
            for record in all {
                guard let weight = weights.removeValue(forKey: record.data) else { continue }
                items.append((record.data, record.address))
                sums.append((sums.last ?? 0) + weight)
            }
        }

        /// Most clients take the first record. So that one is drawn by weight, and the others
        /// follow in a circle. `draw`: any random number.
        func first(by draw: UInt64) -> Int {
            let point = Int64(draw % UInt64(max(1, sums.last ?? 1)))
            var (low, high) = (0, sums.count - 1)
            while low < high {
                let middle = (low + high) / 2
                if sums[middle] > point { high = middle } else { low = middle + 1 }
            }
            return low
        }
    }

    let ipv4: Records
    let ipv6: Records
    /// Host names, for CNAME.
    let names: Records
    let services: Records
    let byteCount: Int

    var isEmpty: Bool { ipv4.items.isEmpty && ipv6.items.isEmpty && names.items.isEmpty }

    private typealias Target = DNSInstances.Target

    init(_ view: AppView, _ parsed: DNSInstances, _ key: Key, ownZone: [UInt8]) {
        let targets = Self.targets(in: view, parsed, key.selection, ownZone: ownZone)
        let largest = targets.map(\.weight).max() ?? 1
        let divisor = ConsulWeights.divisor(of: targets.lazy.map(\.weight))
        var (addresses, names, services) = ([Weighted](), [Weighted](), [Weighted]())
        for target in targets {
            let address = IPAddress(target.host)?.bytes
            guard
                let name = address.map({ Self.name(of: $0, in: key.domain) })
                    ?? Self.wire(name: target.host)
            else { continue }
            if let address {
                addresses.append((address, [], target.weight))
            } else {
                names.append((name, [], target.weight))
            }
            if target.port == 0 { continue }
            // HAProxy divides a weight by 256, so ours use the whole range.
            let isScaled = !key.selection.isConsul || largest / divisor > 65_535
            let weight = UInt16(
                isScaled ? max(1, target.weight * 65_535 / largest) : target.weight / divisor)
            let priority: UInt16 = key.selection.isConsul ? 1 : 0
            let data = priority.bytes + weight.bytes + target.port.bytes + name
            services.append((data, address ?? [], target.weight))
        }
        ipv4 = Records(addresses.filter { $0.data.count == 4 })
        ipv6 = Records(addresses.filter { $0.data.count == 16 })
        (self.names, self.services) = (Records(names), Records(services))
        byteCount = 500 + targets.count * 300
    }

    /// The instances and weights of `balance`, among those that the name selects.
    private static func targets(
        in view: AppView, _ parsed: DNSInstances, _ selection: DNSSelection, ownZone: [UInt8]
    )
        -> [Target]
    {
        var found: [ObjectIdentifier: Target] = [:]
        let zone = selection.zone.map { asked in
            view.zones.map(\.name).first { $0.lowercased == asked } ?? asked
        }
        let isOnlyZone = selection.isConsul && zone != nil
        let rows = view.zones.filter { !isOnlyZone || $0.name == zone }.flatMap(\.rows)
        for row in rows {
            found[ObjectIdentifier(row.instance)] = parsed.target(row.instance, selection)
        }
        if isOnlyZone { return rows.compactMap { found[ObjectIdentifier($0.instance)] } }
        return view.balanced(for: zone ?? ownZone) { found[ObjectIdentifier($0)] != nil }.rows
            .compactMap { row in
                var target = found[ObjectIdentifier(row.instance)]
                target?.weight = row.weight
                return target
            }
    }

    private static func name(of address: [UInt8], in domain: [UInt8]) -> [UInt8] {
        let digits = Array("0123456789abcdef".utf8)
        let label = address.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }
        return [UInt8(label.count)] + label + [4] + "addr".utf8 + domain
    }

    /// Nil if DNS cannot hold the name.
    static func wire(name: String) -> [UInt8]? {
        let labels = name.utf8.dropLast(name.hasSuffix(".") ? 1 : 0)
            .split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard labels.allSatisfy({ (1...63).contains($0.count) }) else { return nil }
        let bytes: [UInt8] = labels.flatMap { [UInt8($0.count)] + Array($0) } + [0]
        return bytes.count <= DNSQuestion.nameBytesMax ? bytes : nil
    }
}

extension IPAddress {
    var bytes: [UInt8] { Array(bits.bytes.suffix(width / 8)) }
}

extension FixedWidthInteger {
    /// In network order.
    var bytes: [UInt8] {
        stride(from: bitWidth - 8, through: 0, by: -8).map { UInt8(truncatingIfNeeded: self >> $0) }
    }
}

extension Sequence<UInt8> {
    /// With ASCII letters in lower case.
    var lowercased: [UInt8] { map { (0x41...0x5A).contains($0) ? $0 | 0x20 : $0 } }
}
