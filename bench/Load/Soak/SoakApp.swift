/// An app that is deployed by starting a new host and then cancelling the oldest. So its hosts are
/// a range of numbers, and every list can be judged.
struct SoakApp {
    let name: String
    /// The hosts now.
    var hosts: Range<Int>
    /// The hosts as they were so long ago that every node and consumer must know.
    var settled: Range<Int>

    init(number: Int, size: Int) {
        (name, hosts, settled) = ("soak.\(number)", 0..<size, 0..<size)
    }

    /// Throws if the list lacks a host that it must have, or has one that it must not.
    func verify(_ list: Set<Int>, _ place: @autoclosure () -> String) throws {
        let required = min(hosts.lowerBound, settled.upperBound)..<settled.upperBound
        let allowed = settled.lowerBound..<hosts.upperBound
        // The register and the cancel of one step go to different nodes.
        if list.count >= hosts.count - 1, list.count(where: required.contains) == required.count,
            list.allSatisfy(allowed.contains)
        {
            return
        }
        throw BenchError(
            "a wrong list of \(name) \(place()): it lacks \(required.filter { !list.contains($0) })"
                + " and has \(list.filter { !allowed.contains($0) }.sorted())")
    }

    /// Not loopback, where the requests come from, so no node calls it.
    static func address(of host: Int) -> String { "10.0.\(host / 250 % 250).\(host % 250)" }

    func request(_ route: String, host: Int) -> RequestTemplate {
        var form = "appid=\(name)&env=dev&hostname=\(name)-\(host)&region=sh&zone=sh001"
        if route == "register" {
            let address = Self.address(of: host)
            form += "&addrs=http://\(address):8000&addrs=grpc://\(address):9000&status=1"
            form += "&metadata=%7B%22color%22%3A%22blue%22%2C%22weight%22%3A%2210%22%7D&version=1"
        }
        return SDK.post("/discovery/\(route)", form: form)
    }
}

/// A consumer of one app, with gzip or with deltas.
struct SoakConsumer {
    let app: Int
    let usesDeltas: Bool
    /// The node that it uses while that is up, and the one that it uses now.
    let home: Int
    var node = 0
    var control: Control?
    var position = Position()
    var list: Set<Int> = []

    func poll(_ name: String) -> RequestTemplate {
        SDK.get(
            "/discovery/polls?appid=\(name)&env=dev&latest_timestamp=\(position.latest)"
                + (usesDeltas ? "&cursor=\(position.cursor)" : ""), gzip: true)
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
}
