import DiscoveryWire
import Testing

@testable import DiscoveryConsul

/// The definitions of Consul's checks. Tests/System/Interop runs them.
@Suite struct ConsulCheckTests {
    private func check(_ members: String) throws -> ConsulCheck {
        let body = Array("{\(members)}".utf8)
        return try ConsulCheck(ConsulObject(ConsulObject.tree(body.span), at: ""), id: "c")
    }

    @Test(arguments: [
        (#""TTL":"5s""#, "ttl  "), (#""TCP":":1","Interval":"90s""#, "tcp 1m30s 10s"),
        (#""HTTP":"https://h","Interval":"1h","Timeout":"0.25s""#, "http 1h0m0s 250ms"),
        (#""TCP":"h:1","TCPUseTLS":true,"Interval":"1m","Timeout":"1.5s""#, "tcp 1m0s 1.5s"),
    ])
    func `type and times come from the declaration`(members: String, shown: String) throws {
        let check = try check(members)
        let (type, interval, timeout) = check.definition
        #expect("\(type) \(interval) \(timeout)" == shown)
    }

    @Test(arguments: [
        ("u", "dTo="), ("u:p", "dTpw"), ("u:p@%2F", "dTpwQC8="), (":%FFab", "Ov9hYg=="),
    ])
    func `a password leaves the URL`(credentials: String, encoded: String) throws {
        let check = try check(#""HTTP":"http://\#(credentials)@h/a@b","Interval":"1s""#)
        #expect(check.headers?.entries.map(\.value) == ["Basic \(encoded)"])
        #expect(check.declaration.hasPrefix("http://h/a@b#"))
    }

    @Test(arguments: [
        (#""HTTP":"h:1/up""#, "HTTP must be a URL"), (#""HTTP":"tcp://h:1""#, "scheme is tcp"),
        (#""HTTP":"http://h/\n""#, "control character"), (#""TCP":"h""#, "TCP must be host:port"),
        (#""HTTP":"http://h","Method":"GET /""#, "Method must be"),
        (#""HTTP":"https://h","TLSServerName":"a,body""#, "in TLSServerName"),
    ])
    func `a wrong definition is refused with its cause`(members: String, cause: String) {
        let error = #expect(throws: (any Error).self) { try check(members + #","Interval":"1s""#) }
        #expect(String(describing: error).contains(cause))
    }
}
