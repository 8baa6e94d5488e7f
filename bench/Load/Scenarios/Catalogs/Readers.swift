/// Clients that each read a catalog once a second, beside one that writes and one that renews.
///
/// Nothing is decompressed meanwhile. A few responses are kept, to be checked afterwards.
struct Readers {
    struct Plan {
        let read: RequestTemplate
        var readers: Int
        var seconds: Double
        /// How long after the end a request may stay unanswered before it is given up.
        var patience: Double
        /// The request for a change, ten times a second, and the instances that it walks.
        var change: (request: RequestTemplate, numbers: Numbers)?
        /// The same for renewals.
        var renewal: (request: RequestTemplate, numbers: Numbers)?
    }

    private enum Role {
        case reader, writer, renewer

        /// Nanoseconds between two requests.
        var period: Int64 {
            switch self {
            case .reader: 1_000_000_000
            case .writer: 100_000_000
            case .renewer: 5_000_000
            }
        }
    }

    private struct Client {
        let role: Role
        var request: RequestTemplate
        var numbers = Numbers(count: 1)
        /// When its next request is due, or the one under way was.
        var due: Int64
        var sent = 0
        var download: Download?
    }

    /// Of the reads. With 50 readers that is another one in every other second.
    private static let keptEvery = 101

    /// Nanoseconds from when a read was due until its last byte, or until it was given up.
    /// Refused reads are left out.
    private(set) var reads: [Double] = []
    private(set) var worstRenewal = 0.0
    private(set) var changes = 0
    /// Reads that got 503 or were given up.
    private(set) var failures = 0
    /// The complete responses to reads.
    private(set) var responses: [Download] = []
    /// The server's CPU time by the time that has passed.
    private(set) var coreShare = 0.0
    private var clients: [Client] = []
    private var readsSent = 0

    /// Runs the plan, for `seconds` and `patience` at most.
    init(_ plan: Plan, at server: Server) throws {
        let connections = try Connections()
        let others = [(Role.writer, plan.change), (.renewer, plan.renewal)].compactMap {
            role, load in load.map { (role, $0.request, $0.numbers) }
        }
        try connections.open(plan.readers + others.count, port: server.port)
        defer { connections.reset() }
        let (cpu, start) = (server.cpuNanoseconds(), now())
        clients = (0..<plan.readers).map {
            let offset = min(1, plan.seconds) * Double($0) / Double(plan.readers)
            return Client(
                role: .reader, request: plan.read,
                due: start + Int64(offset * nanosecondsPerSecond))
        }
        clients += others.map { Client(role: $0, request: $1, numbers: $2, due: start) }
        let end = start + Int64(plan.seconds * nanosecondsPerSecond)
        let giveUp = end + Int64(plan.patience * nanosecondsPerSecond)
        while now() < giveUp, clients.contains(where: { $0.due < end }) {
            try sendWhatIsDue(before: end, connections)
            try connections.receiveBytes(waitingMilliseconds: 1) { try take($1, from: $0) }
        }
        coreShare = Double(server.cpuNanoseconds() - cpu) / Double(max(end, now()) - start)
        for client in clients where client.download != nil {
            note(client)
            if client.role == .reader { failures += 1 }
        }
    }

    private mutating func sendWhatIsDue(before end: Int64, _ connections: Connections) throws {
        let time = min(now(), end - 1)
        for index in clients.indices
        where clients[index].download == nil && clients[index].due <= time {
            let isReader = clients[index].role == .reader
            clients[index].download = Download(
                isKept: !isReader || readsSent.isMultiple(of: Self.keptEvery))
            let number = clients[index].numbers.number(clients[index].sent)
            try connections.send(&clients[index].request, number, on: index)
            clients[index].sent += 1
            if isReader { readsSent += 1 }
        }
    }

    private mutating func take(_ bytes: Span<UInt8>, from index: Int) throws {
        guard let isComplete = try clients[index].download?.feed(bytes) else {
            throw BenchError("a response without a request")
        }
        guard isComplete, let download = clients[index].download else { return }
        let client = clients[index]
        if download.status == 200 { note(client) }
        switch (client.role, download.status) {
        case (.reader, 200): responses.append(download)
        case (.reader, 503): failures += 1
        case (_, 200) where try Self.isSuccess(download.plainBody()):
            if client.role == .writer { changes += 1 }
        default: throw BenchError("a \(client.role) was refused, with HTTP \(download.status)")
        }
        // A client that has had to wait leaves out the turns that have passed.
        let period = client.role.period
        clients[index].due += ((now() - client.due) / period + 1) * period
        clients[index].download = nil
    }

    /// In the native protocol, or in Consul's.
    private static func isSuccess(_ body: [UInt8]) -> Bool {
        body.starts(with: #"{"code":0,"#.utf8) || body.starts(with: "true".utf8)
    }

    private mutating func note(_ client: Client) {
        let waited = Double(now() - client.due)
        if client.role == .reader { reads.append(waited) }
        if client.role == .renewer { worstRenewal = max(worstRenewal, waited) }
    }
}
