/// A consumer of one app.
struct SoakConsumer: CustomStringConvertible {
    enum Kind: CaseIterable { case gzip, deltas, stream }

    let app: Int
    let kind: Kind
    /// The node that it uses while that is up, and the one that it uses now.
    let home: Int
    var node = 0
    var control: Control?
    var position = Position()
    var list: Set<Int> = []
    /// What a stream has of its next frame, and of its next message.
    var unread: (frame: [UInt8], message: [UInt8]) = ([], [])

    /// Unread bytes show that the generator is late, rather than the node.
    var description: String {
        let bytes = control?.isReadable() == true ? "unread bytes" : "nothing to read"
        return "a consumer of node \(node + 1) (\(kind), \(bytes))"
    }

    func poll(_ name: String) -> RequestTemplate {
        SDK.get(
            "/discovery/polls?appid=\(name)&env=dev&latest_timestamp=\(position.latest)"
                + (kind == .deltas ? "&cursor=\(position.cursor)" : ""), gzip: true)
    }

    /// Takes a whole list or a delta. Throws if an instance is another app's, has a wrong address
    /// or comes twice, or if the timestamp does not grow.
    mutating func take(_ body: [UInt8], of name: String) throws {
        if body.starts(with: #"{"code":-304,"#.utf8) { return }
        func wrong(_ what: String) -> BenchError {
            BenchError("\(what), for \(name): \(String(decoding: body.prefix(300), as: UTF8.self))")
        }
        guard body.starts(with: #"{"code":0,"#.utf8) else { throw wrong("a refusal") }
        let isDelta = Array(body.prefix(100)).firstPosition(of: #"{"base":"#) != nil
        if !isDelta { list = [] }
        let removals = isDelta ? body.firstPosition(of: #""removed":"#) ?? .max : .max
        var start = 0
        while let found = body.firstPosition(of: #""hostname":""#, from: start) {
            start = found + 12
            guard body[start...].starts(with: "\(name)-".utf8),
                let host = body.number(at: start + name.utf8.count + 1)
            else { throw wrong("a foreign host") }
            if found > removals {
                list.remove(host)
                continue
            }
            let expected =
                #"\#(name)-\#(host)","addrs":["http://\#(SoakApp.address(of: host)):8000"#
            guard body[start...].starts(with: expected.utf8) else { throw wrong("a wrong address") }
            guard list.insert(host).inserted || isDelta else { throw wrong("a host twice") }
        }
        let new = try Position(in: body)
        guard new.latest > position.latest else { throw wrong("an earlier timestamp") }
        position = new
    }

    /// Subscribes or acknowledges on the consumer's stream.
    func subscribe(to name: String, after greeting: [UInt8] = []) throws {
        let bytes = greeting + Wire.request([name], on: 1, version: position.latest)
        try control?.send(bytes: bytes)
    }

    /// Reads from the stream. Returns the messages that are whole now.
    mutating func receiveMessages() throws -> [[UInt8]] {
        var (frame, data) = unread
        try control?.read(into: &frame)
        try Wire.takeData(from: &frame) { data += $0 }
        var messages: [[UInt8]] = []
        while data.count >= 5, case let end = 5 + Wire.number(data[1..<5]), end <= data.count {
            messages.append(Array(data[5..<end]))
            data = Array(data[end...])
        }
        unread = (frame, data)
        return messages
    }

    /// Takes a response of EDS, which begins with its version and names hosts by their address.
    mutating func take(endpoints message: [UInt8], of name: String) throws {
        guard let version = message.number(at: 2), message.firstPosition(of: name) != nil else {
            throw BenchError("a stream of \(name) got no endpoints of that app")
        }
        (position.latest, list) = (version, [])
        var start = 0
        while let found = message.firstPosition(of: "10.0.", from: start) {
            start = found + 5
            guard let high = message.number(at: start),
                let low = message.number(at: start + "\(high).".utf8.count),
                list.insert(high * 250 + low).inserted
            else { throw BenchError("a stream of \(name) got a wrong address, or one twice") }
        }
    }
}
