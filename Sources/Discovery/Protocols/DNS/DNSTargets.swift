internal import DiscoveryConsul
internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// The instances and weights that one name stands for in one view. The records of a type are put
/// together when they are first asked for.
final class DNSTargets {
    private let choices: [DNSApp.Choice]
    private let hosts: [DNSHost]
    private let endpointCount: Int
    /// The numbers of the selected instances, and their final weights.
    private let numbers: [Int32]
    private let weights: [Int64]
    /// SRV shows the weights multiplied by this fraction.
    private let scale: (times: Int64, over: Int64)
    /// One bit for each `DNSHost.Kind` that occurs.
    private let kinds: UInt8

    private(set) lazy var ipv4 = records(of: .ipv4)
    private(set) lazy var ipv6 = records(of: .ipv6)
    /// Host names, as the data of a CNAME.
    private(set) lazy var names = records(of: .name)
    private(set) lazy var services = serviceRecords()

    var isEmpty: Bool { kinds == 0 }

    func has(_ kind: DNSHost.Kind) -> Bool { kinds & 1 << kind.rawValue != 0 }

    /// `index` has followed `view`, and `choices` has all its instances.
    init(
        _ view: AppView, _ index: DNSIndex, _ selection: DNSSelection, _ choices: [DNSApp.Choice],
        hosts: [DNSHost], endpointCount: Int, ownZone: [UInt8]
    ) {
        var (numbers, weights) = Self.balanced(view, index, selection, choices, ownZone: ownZone)
        // Consul's names have the weights that were sent, unless a traffic rule has replaced them.
        let isReduced =
            numbers.first.flatMap { index.instances[Int($0)].instance.shapedWeight?.reduced } != nil
        let isAsSent = selection.isConsul && !isReduced
        let divisor = isAsSent ? ConsulWeights.divisor(of: weights) : 1
        var (count, largest, kinds) = (0, Int64(1), UInt8(0))
        var quotient = (of: Int64(0), value: Int64(0))
        for position in numbers.indices {
            let choice = choices[Int(numbers[position])]
            guard choice.isSelected else { continue }
            // Neighbours mostly have the same weight, and a division is most of this loop.
            if weights[position] != quotient.of {
                quotient = (weights[position], weights[position] / divisor)
            }
            var weight = quotient.value
            if choice.hasWarningWeight {
                let parsed = index.instances[Int(numbers[position])]
                weight = parsed.consul.weight(of: parsed.instance, passing: weight)
            }
            largest = max(largest, weight)
            guard choice.host >= 0 else { continue }
            kinds |= 1 << choice.kind.rawValue
            if choice.otherFamily >= 0 {
                kinds |= 1 << hosts[Int(choice.otherFamily)].kind.rawValue
            }
            (numbers[count], weights[count]) = (numbers[position], weight)
            count += 1
        }
        numbers.removeLast(numbers.count - count)
        weights.removeLast(weights.count - count)
        (self.numbers, self.weights, self.kinds) = (numbers, weights, kinds)
        (self.choices, self.hosts, self.endpointCount) = (choices, hosts, endpointCount)
        scale = isAsSent && largest <= 65_535 ? (1, 1) : Self.scale(of: weights, largest: largest)
    }

    /// HAProxy divides a weight by 256, so ours use the whole range. Kong builds a table of the
    /// weights' sum over their common divisor, so they keep their exact ratios where they can.
    private static func scale(of weights: [Int64], largest: Int64) -> (times: Int64, over: Int64) {
        var (common, last) = (largest, largest)
        for weight in weights where weight != last && common > 1 {
            (common, last) = (Balancing.greatestCommonDivisor(common, weight), weight)
        }
        return largest / common <= 65_535
            ? (65_535 / (largest / common), common) : (65_535, largest)
    }

    /// The instances and weights of `balance`. To Consul, a zone that is named is the only one.
    private static func balanced(
        _ view: AppView, _ index: DNSIndex, _ selection: DNSSelection, _ choices: [DNSApp.Choice],
        ownZone: [UInt8]
    ) -> (numbers: [Int32], weights: [Int64]) {
        let zone = selection.zone.map { asked in
            view.zones.map(\.name).first { $0.lowercased == asked } ?? asked
        }
        let usable = index.zones.map { numbers in
            var usable = numbers
            usable.removeAll { choices[Int($0)].weight == 0 }
            return usable
        }
        let own = usable.map { $0.map { choices[Int($0)].weight } }
        if selection.isConsul, let zone {
            guard let only = view.zones.firstIndex(where: { $0.name == zone }) else {
                return ([], [])
            }
            let weightMax = Balancing.weightMax
            return (usable[only], own[only].map { min($0, weightMax) })
        }
        var all: (numbers: [Int32], weights: [Int64]) = ([], [])
        // The weights of a zone are either all 0 or all above.
        let finals = view.balance(own, for: zone ?? ownZone, isReduced: true).finals
        for (numbers, finals) in zip(usable, finals) where finals.first ?? 0 > 0 {
            all.numbers += numbers
            all.weights += finals
        }
        return all
    }

    private func records(of kind: DNSHost.Kind) -> DNSRecords {
        guard has(kind) else { return DNSRecords() }
        var builder = DNSRecords.Builder(capacity: numbers.count, numberCount: hosts.count)
        for (number, weight) in zip(numbers, weights) {
            let choice = choices[Int(number)]
            let host = choice.kind == kind ? choice.host : kind == .name ? -1 : choice.otherFamily
            guard host >= 0 else { continue }
            builder.add(DNSRecords.Item(host: host), numbered: host, weight: weight)
        }
        return builder.finish(hosts)
    }

    private func serviceRecords() -> DNSRecords {
        var builder = DNSRecords.Builder(capacity: numbers.count, numberCount: endpointCount)
        var shown = (of: Int64(-1), value: UInt16(0))
        for (number, weight) in zip(numbers, weights) {
            let choice = choices[Int(number)]
            guard choice.endpoint >= 0 else { continue }
            if weight != shown.of {
                shown = (
                    weight,
                    UInt16(
                        scale.over == 1
                            ? weight * scale.times : max(1, weight * scale.times / scale.over))
                )
            }
            let item = DNSRecords.Item(host: choice.host, port: choice.port, weight: shown.value)
            builder.add(item, numbered: choice.endpoint, weight: weight)
        }
        return builder.finish(hosts)
    }
}
