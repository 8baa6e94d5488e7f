import DiscoveryCore

/// A write of a permanent instance whose name moves between machines. Most of these machines are
/// cut off: their `forward` acknowledges the write, and delivers it later with its age.
struct KeptWrite {
    let key: InstanceKey
    /// The writes of a key are numbered in the order of their acknowledgements.
    let number: Int
    let isRegistration: Bool
    let acknowledged: TimeSpan

    static let keys = (0..<3).map { Names.instance(app: 90, zone: Host.zoneName(0), provider: $0) }
    private static let countPerKey = 6

    static func number(of instance: Instance) -> Int? {
        Int(String(decoding: instance.content.unpacked.version, as: UTF8.self))
    }

    /// The TTL outlasts the world.
    fileprivate var content: InstanceContent {
        let metadata = [
            (Declarations.checkKey, "ttl=24h"), (Declarations.leaseKey, Declarations.permanent),
        ]
        let content = InstanceContent(
            region: [], version: Array("\(number)".utf8),
            addrs: [Array("http://10.4.0.\(number):80".utf8)],
            metadata: metadata.map { .init(key: Array($0.utf8), value: Array($1.utf8)) })
        guard let content else { preconditionFailure("the content is short") }
        return content
    }

    static func draw(hosts: Int, until end: TimeSpan, _ random: inout SplitMix64)
        -> [(TimeSpan, Fault)]
    {
        var faults: [(TimeSpan, Fault)] = []
        for key in keys {
            for number in 0..<countPerKey {
                let write = KeptWrite(
                    key: key, number: number, isRegistration: number == 0 || random.chance(650),
                    acknowledged: end * (number + 1) / (countPerKey + 2))
                let delivery =
                    number > 0 && random.chance(700)
                    ? random.time(write.acknowledged...end - .nanosecond) : write.acknowledged
                faults.append((delivery, .keptWrite(write, host: random.number(0...hosts - 1))))
            }
        }
        return faults
    }
}

extension World {
    func deliver(_ write: KeptWrite, at host: Host) {
        guard takesActions(host) else { return }
        let kind = write.isRegistration ? "registration" : "deregistration"
        trace.add(now, host.name, "forward", "\(kind) \(write.number) of \(Names.text(write.key))")
        see(.delivering(write))
        lastChange = now
        var batch = Batch()
        var operation: Operation =
            write.isRegistration
            ? .register(Registration(key: write.key, content: write.content, status: .up))
            : .cancel(Cancellation(key: batch.store(write.key.packed)))
        operation.backdate(by: now - write.acknowledged)
        batch.inputs.append(.requested(World.operatorRequest, operation))
        step(host, batch)
    }
}
