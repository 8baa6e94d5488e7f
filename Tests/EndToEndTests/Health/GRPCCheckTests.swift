import TestSupport
import Testing

@testable import ProcessSupport

extension CheckedService {
    /// Responds as a server of gRPC does. All these bytes are ASCII.
    func answer(serving: UInt8?, status: Int = 0) {
        let head = [(":status", "200"), ("content-type", "application/grpc")]
        let trailers = [("grpc-status", "\(status)"), ("grpc-message", "secret")]
        let last = Frame.endsHeaders | Frame.endsStream
        let frames =
            serving.map {
                [
                    Frame(head, on: 1), Frame(.data, on: 1, [0, 0, 0, 0, 2, 8, $0]),
                    Frame(trailers, on: 1, flags: last),
                ]
            } ?? [Frame(head + trailers, on: 1, flags: last)]
        answer(String(decoding: ([Frame(.settings)] + frames).flatMap(\.bytes), as: UTF8.self))
    }
}

extension SideBySideTests {
    @Suite(.serialized) struct GRPCCheckTests {
        @Test func `a declared check follows the health service, and says what it has found`()
            throws
        {
            let (node, service) = (
                try NodeProcess(NodeProcess.allowsLoopback), try CheckedService()
            )
            let url = "grpc://127.0.0.1:\(service.port)/shop.Cart"
            service.answer(serving: 2)
            let check = "\(url) interval=1s failures=1"
            #expect(try node.register("a", at: "http://h:1", check: check).code == 0)
            #expect(try eventually { try node.mark() == "critical: \(url) answers NOT_SERVING" })
            #expect(try node.upHosts == [] && service.requests[0].contains("\n\tshop.Cart"))
            service.answer(serving: 1)
            #expect(try eventually { try node.upHosts == ["a"] })
            service.answer(serving: nil, status: 5)
            #expect(
                try eventually { try node.mark() == "critical: \(url) does not know the service" })
        }

        @Test func `a check of Consul's API fails at a server of HTTP 1`() throws {
            let node = try NodeProcess("consul.enabled = true\n" + NodeProcess.allowsLoopback)
            let service = try CheckedService()
            let check = #"{"GRPC":"127.0.0.1:\#(service.port)","Interval":"1s"}"#
            let body = #"{"Name":"demo.app","Port":1,"Check":\#(check)}"#
            #expect(try node.agent("service/register", body).status == 200)
            #expect(try eventually { try node.mark().hasSuffix("the response is not gRPC") })
            service.answer(serving: 1)
            #expect(try eventually { try node.upHosts.count == 1 })
            #expect(try node.get("/v1/health/checks/demo.app").json[0]["Type"].string == "grpc")
        }

        @Test func `a check may not call loopback unless that is allowed`() throws {
            let reply = try NodeProcess("").register("a", at: "grpc://127.0.0.1:1", check: "grpc")
            #expect(try reply.code == -400 && reply.text.contains("checks.allow must have"))
        }
    }
}
