internal import DiscoveryConsul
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

    struct Record: Sendable {
        let data: [UInt8]
        var weight: Int64
        /// For SRV: the address of the target, if that is no host name.
        var address: [UInt8] = []
        /// For SRV and CNAME: the host name, in lower case and without a last dot.
        var host: String?
    }

    /// The records of one type.
    struct Records: Sendable {
        private(set) var items: [Record] = []
        /// The sum of the weights up to each.
        private var sums: [Int64] = []

        var weight: Int64 { sums.last ?? 0 }

        /// Equal records become one, with the sum of their weights.
        init(_ all: [Record]) {
            if all.isEmpty { return }
            var weights: [[UInt8]: Int64] = [:]
            for record in all { weights[record.data, default: 0] += record.weight }
            for var record in all {
                guard let sum = weights.removeValue(forKey: record.data) else { continue }
                record.weight = sum
                items.append(record)
                sums.append(weight + sum)
            }
        }

        /// Most clients take the first record. So that one is drawn by weight, and the others
        /// follow in a circle. `draw`: any random number.
        func circle(from draw: UInt64) -> Circle {
            let point = Int64(draw % UInt64(max(1, weight)))
            var (low, high) = (0, sums.count - 1)
            while low < high {
                let middle = (low + high) / 2
                if sums[middle] > point { high = middle } else { low = middle + 1 }
            }
            return Circle(items: items, offset: low)
        }
    }

    struct Circle: RandomAccessCollection {
        let items: [Record]
        let offset: Int

        var startIndex: Int { 0 }
        var endIndex: Int { items.count }

        subscript(index: Int) -> Record { items[(offset + index) % items.count] }
    }

    let ipv4: Records
    let ipv6: Records
    /// Host names, as the data of a CNAME.
    let names: Records
    let services: Records
    let byteCount: Int

    var isEmpty: Bool { ipv4.items.isEmpty && ipv6.items.isEmpty && names.items.isEmpty }

    private typealias Target = DNSInstances.Target

    init(_ view: AppView, _ parsed: DNSInstances, _ key: Key, ownZone: [UInt8]) {
        let targets = Self.targets(in: view, parsed, key.selection, ownZone: ownZone)
        let largest = targets.map(\.weight).max() ?? 1
        var (addresses, names, services) = ([Record](), [Record](), [Record]())
        for target in targets {
            let address = IPAddress(target.host)?.bytes
            guard
                let name = address.map({ Self.name(of: $0, in: key.domain) })
                    ?? Self.wire(name: target.host.lowercased())
            else { continue }
            let host =
                address == nil
                ? target.host.lowercased().split(separator: ".").joined(separator: ".") : nil
            let record = Record(data: address ?? name, weight: target.weight, host: host)
            if address == nil { names.append(record) } else { addresses.append(record) }
            if target.port == 0 { continue }
            // HAProxy divides a weight by 256, so ours use the whole range.
            let isScaled = !key.selection.isConsul || largest > 65_535
            let weight = UInt16(isScaled ? max(1, target.weight * 65_535 / largest) : target.weight)
            let priority: UInt16 = key.selection.isConsul ? 1 : 0
            let data = priority.bytes + weight.bytes + target.port.bytes + name
            services.append(
                Record(data: data, weight: target.weight, address: address ?? [], host: host))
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
        let zone = selection.zone.map { asked in
            view.zones.map(\.name).first { $0.lowercased == asked } ?? asked
        }
        if selection.isConsul {
            return consulTargets(in: view, parsed, selection, zone: zone, ownZone: ownZone)
        }
        return view.balanced(for: zone ?? ownZone) { parsed.target($0, selection) != nil }.rows
            .compactMap { row in
                var target = parsed.target(row.instance, selection)
                target?.weight = row.weight
                return target
            }
    }

    /// As Consul's API does, this chooses the zones before it looks at tags: the primary of another
    /// data centre does not stand in for a failed one. A zone that is named is the only one.
    private static func consulTargets(
        in view: AppView, _ parsed: DNSInstances, _ selection: DNSSelection, zone: [UInt8]?,
        ownZone: [UInt8]
    ) -> [Target] {
        func isListed(_ instance: Instance) -> Bool {
            parsed.consulListing(of: instance)?.isListed == true
        }
        let chosen: [(instance: Instance, weight: Int64)] =
            if let zone {
                view.zones.filter { $0.name == zone }.flatMap(\.rows).map(\.instance)
                    .filter(isListed).map { ($0, min($0.weight, Balancing.weightMax)) }
            } else {
                view.balanced(for: ownZone, where: isListed).rows.map { ($0.instance, $0.weight) }
            }
        let divisor = ConsulWeights.divisor(of: chosen.lazy.map(\.weight))
        return chosen.compactMap { instance, weight in
            var target = parsed.target(instance, selection)
            let listing = parsed.consulListing(of: instance)
            target?.weight = listing?.weight(of: instance, passing: weight / divisor) ?? 0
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
