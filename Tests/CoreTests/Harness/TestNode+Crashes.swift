@testable import DiscoveryCore

extension TestNode {
    /// Allows every address that does not begin with "forbidden".
    func allowProbes() {
        send { _, _ in .probesAllowed { $0.starts(with: "forbidden".utf8) ? .never : .always } }
    }

    func register(_ host: String, on channel: UInt32, addrs: [String]? = nil) {
        var registration = Registration(
            key: key(host), content: content(addrs: addrs ?? [host]), status: .up)
        registration.channel = Channel(id: channel, source: (0, 1))
        send { id, _ in .requested(id, .register(registration)) }
    }

    /// An operator's edit, from another machine.
    func edit(_ host: String, addrs: [String]? = nil, metadata: [(String, String)]) -> Int? {
        var edit = Registration(
            key: key(host), content: content(addrs: addrs ?? [host], metadata: metadata),
            status: .up)
        (edit.isEdit, edit.channel) = (true, Channel(id: .max, source: (0, 99)))
        return take(send { id, _ in .requested(id, .register(edit)) })?.code
    }

    func update(_ host: String, _ name: String, to value: String) {
        let entry = InstanceContent.Entry(key: Array(name.utf8), value: Array(value.utf8))
        _ = set([.init(key: key(host), metadata: .merged([entry]))])
    }

    /// Lets time pass, in which each probe gets its result at once.
    func run(_ length: TimeSpan, probes result: (String) -> Probe.Result) {
        let end = now.monotonic + length
        while now.monotonic < end {
            wait(max(min(end, nextDeadline ?? end), now.monotonic) - now.monotonic)
            answerProbes(result)
        }
    }

    @discardableResult
    func renew(_ host: String, on channel: UInt32, from source: UInt64 = 1) -> Outcome? {
        take(
            send { id, batch in
                var renewal = Renewal(key: batch.store(key(host).packed))
                renewal.channel = Channel(id: channel, source: (0, source))
                return .requested(id, .renew(renewal))
            })
    }

    func close(_ channel: UInt32, byClient: Bool = true) {
        send { _, _ in .channelClosed(channel, byClient: byClient) }
    }

    /// Answers the probes under way, and those that follow at once. Returns their addresses.
    @discardableResult
    func answerProbes(_ result: (String) -> Probe.Result) -> [String] {
        var called: [String] = []
        while !probes.isEmpty {
            let probe = probes.removeFirst()
            let addresses = probe.addresses.map { String(decoding: $0, as: UTF8.self) }
            called += addresses
            send { _, _ in .probed(probe.id, addresses.map(result)) }
        }
        return called
    }

    /// The hosts that consumers are sent to.
    var listed: [String] { fetch()?.view?.hosts ?? [] }
}
