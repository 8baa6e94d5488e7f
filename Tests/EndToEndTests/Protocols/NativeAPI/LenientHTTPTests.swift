import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Forms of requests that RFC 9112 tells a server to take.
    @Suite(.serialized) struct LenientHTTPTests {
        private static let form = Form.register("a")
        private static let size = String(form.utf8.count, radix: 16)
        private static let head =
            "POST /discovery/register HTTP/1.1\r\nHost: h\r\n"
            + "Content-Type: application/x-www-form-urlencoded\r\n"

        @Test(arguments: [
            "\r\n\r\n\(head)Content-Length: \(form.utf8.count)\r\n\r\n\(form)\r\n",
            "\(head)Content-Length:\t\(form.utf8.count)\r\n\r\n\(form)",
            "\(head)Transfer-Encoding:\tchunked\r\n\r\n\(size)\r\n\(form)\r\n0\r\n\r\n",
            "\(head)Transfer-Encoding: chunked\r\n\r\n\(size);a=\"b c\"\r\n\(form)\r\n"
                + "0 ;d\r\nE: f\r\n\r\n",
        ])
        func `the request is read, and so is the next one`(request: String) throws {
            let node = try NodeProcess()
            let client = try node.connect()
            #expect(try client.exchange(request).code == 0)
            let list = try client.exchange(HTTPRequest.get(NodeProcess.fetch("demo.app")))
            #expect(try list.json["data"].hostnames == ["a"])
        }

        @Test func `HTTP 1.0 gets no interim response`() throws {
            let node = try NodeProcess()
            let client = try node.connect()
            try client.send(
                Self.head.replacing("1.1", with: "1.0")
                    + "Expect: 100-continue\r\nContent-Length: \(Self.form.utf8.count)\r\n\r\n")
            #expect(client.isSilent(for: 0.2))
            #expect(try client.exchange(Self.form).code == 0)
        }
    }
}
