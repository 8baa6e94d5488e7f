/// An app that is deployed by starting a new host and then cancelling the oldest. So its hosts are
/// a range of numbers, and every list can be judged.
struct SoakApp {
    let name: String
    /// The hosts now.
    var hosts: Range<Int>
    /// The hosts as they were so long ago that every node and consumer must know.
    var settled: Range<Int>
    /// The port that the HTTP checks of its hosts call; nil if they have none.
    let checkPort: UInt16?

    /// In an app with checks, this host hangs from the start. So no list may have it.
    private static let hangingHost = 62_000

    init(number: Int, size: Int, checkPort: UInt16?) {
        (name, hosts, settled) = ("soak.\(number)", 0..<size, 0..<size)
        self.checkPort = checkPort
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
            form += #"&metadata={"color":"blue","weight":"10"\#(declarations(of: host))}&version=1"#
        }
        return SDK.post("/discovery/\(route)", form: form)
    }

    var hangingRegister: RequestTemplate? {
        checkPort.map { _ in request("register", host: Self.hangingHost) }
    }

    private func declarations(of host: Int) -> String {
        guard let checkPort else { return "" }
        let check = #","discovery.check":"http://127.0.0.1:\#(checkPort)"#
        return host == Self.hangingHost
            ? check + #"/late+initial%3Dcritical","discovery.lease":"permanent""#
            : check + #"/health""#
    }
}
