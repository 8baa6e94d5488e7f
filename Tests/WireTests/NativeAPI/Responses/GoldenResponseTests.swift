import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryWire

/// The bodies recorded from a bilibili node.
@Suite struct GoldenResponseTests {
    static let stamp = "1700000000123456789"
    static let instance = """
        {"region":"sh","zone":"sh001","env":"dev","appid":"a.b","hostname":"h1",\
        "addrs":["http://1.1.1.1:80","grpc://1.1.1.1:90"],"version":"1","metadata":{"w":"10"},\
        "status":1,"reg_timestamp":\(stamp),"up_timestamp":\(stamp),"renew_timestamp":\(stamp),\
        "dirty_timestamp":\(stamp),"latest_timestamp":\(stamp)}
        """
    static let blank = """
        {"region":"","zone":"","env":"","appid":"","hostname":"","addrs":null,"version":"",\
        "metadata":null,"status":0,"reg_timestamp":0,"up_timestamp":0,"renew_timestamp":0,\
        "dirty_timestamp":0,"latest_timestamp":0}
        """

    @Test func `register, cancel and set answer without data`() {
        #expect(answerText(.done()) == #"{"code":0,"message":"0","ttl":1}"#)
        #expect(answerText(.done(isStored: false)).hasSuffix(#""ttl":1,"data":{"stored":false}}"#))
    }

    @Test func `a renew answers with the whole instance`() throws {
        let instance = try Sample().instance()
        #expect(
            answerText(.renewed(instance, renewed: instance.upSince))
                == #"{"code":0,"message":"0","ttl":1,"data":\#(Self.instance)}"#)
        #expect(
            answerText(.senderIsOlder(instance, renewed: instance.upSince))
                == #"{"code":-409,"message":"-409","ttl":1,"data":\#(Self.instance)}"#)
        #expect(
            answerText(.senderIsNewer(instance, renewed: instance.upSince))
                == #"{"code":-404,"message":"-404","ttl":1,"data":\#(Self.instance)}"#)
    }

    @Test func `what is not found answers in four shapes`() throws {
        #expect(
            answerText(.notFound(hasSiblings: true), as: .renew)
                == #"{"code":-404,"message":"-404","ttl":1,"data":\#(Self.blank)}"#)
        #expect(
            answerText(.notFound(), as: .renew)
                == #"{"code":-404,"message":"-404","ttl":1,"data":null}"#)
        #expect(answerText(.notFound()) == #"{"code":-404,"message":"-404","ttl":1}"#)
        #expect(
            answerText(.apps([], missing: [MissingApp(try appKey("dev", "zz"))]), as: .poll)
                == #"{"code":-404,"message":"zz not found"}"#)
    }

    @Test func `a fetch answers with zones and the timestamp`() throws {
        let row = try Sample().row()
        let fragment =
            #"{"instances":{"sh001":[\#(Self.instance)]},"latest_timestamp":\#(Self.stamp)}"#
        let head = #"{"code":0,"message":"0","ttl":1,"data":"#
        #expect(
            answerText(.apps([try view(zones: [("sh001", [row])])]), as: .fetch(.byZone)) == head
                + fragment + "}")
        #expect(
            answerText(.apps([try view(zones: [("sh001", [row])])]), as: .poll) == head + fragment
                + "}")
        #expect(
            answerText(.apps([try view(zones: [("sh001", [])])]), as: .fetch(.byZone))
                == head + #"{"instances":{"sh001":[]},"latest_timestamp":\#(Self.stamp)}}"#)
        #expect(
            answerText(
                .apps([], missing: [MissingApp(try appKey("dev", "a"), latestElsewhere: 5)]),
                as: .fetch(.byZone))
                == #"{"code":-404,"message":"-404","ttl":1,"#
                + #""data":{"instances":{},"latest_timestamp":5}}"#)
    }

    @Test func `a fetchs answers with a map of applications, by name`() throws {
        let head = #"{"code":0,"message":"0","ttl":1,"data":"#
        #expect(answerText(.apps([]), as: .fetchs(.byZone)) == head + "{}}")
        let views = [try view("q2", latest: 2, zones: []), try view("q1", latest: 1, zones: [])]
        #expect(
            answerText(.apps(views), as: .fetchs(.byZone)) == head
                + #"{"q1":{"instances":{},"latest_timestamp":1},"#
                + #""q2":{"instances":{},"latest_timestamp":2}}}"#)
    }

    @Test func `a polls answers in alphabetical order without ttl`() throws {
        let row = try Sample().row()
        let app =
            #""a.b":{"instances":{"sh001":[\#(Self.instance)]},"latest_timestamp":\#(Self.stamp)}"#
        #expect(
            answerText(.apps([try view(zones: [("sh001", [row])])], missing: []), as: .polls)
                == #"{"code":0,"data":{\#(app)},"error":{"-404":null},"message":"0"}"#)
        #expect(
            answerText(
                .apps(
                    [try view(zones: [("sh001", [row])])],
                    missing: [try appKey("dev", "nope"), try appKey("dev", "b")].map {
                        MissingApp($0)
                    }), as: .polls)
                == #"{"code":0,"data":{\#(app)},"error":{"-404":["nope","b"]},"message":"0"}"#)
    }

    @Test func `a poll held to its end answers -304`() {
        #expect(answerText(.unchanged) == #"{"code":-304,"message":"-304","ttl":1}"#)
    }

    @Test func `nodes answers address, status and zone`() {
        let node = NodeEntry(address: "127.0.0.1:7171", status: 0, zone: "sh001")
        let lost = NodeEntry(address: "b:1", status: 1, zone: "z<")
        let line = #"{"addr":"127.0.0.1:7171","status":0,"zone":"sh001"}"#
        let head = #"{"code":0,"message":"0","ttl":1,"data":["#
        #expect(answerText(.nodes([])) == head + "]}")
        #expect(answerText(.nodes([node])) == head + line + "]}")
        #expect(
            answerText(.nodes([node, lost])) == head + line
                + #",{"addr":"b:1","status":1,"zone":"z\u003c"}]}"#)
    }

    @Test func `a refusal carries its sentence`() {
        #expect(
            answerText(.refused(.invalid, "zone is required"))
                == #"{"code":-400,"message":"zone is required","ttl":1}"#)
        #expect(
            answerText(.refused(.notReady, "-500")) == #"{"code":-500,"message":"-500","ttl":1}"#)
    }

    @Test func `the array shape is what brpc reads`() throws {
        let here = try Sample().row()
        let there = try Sample(zone: "sh002").row()
        let two = try view(zones: [("sh001", [here]), ("sh002", [there])])
        let other = Self.instance.replacingFirst("sh001", with: "sh002")
        #expect(
            answerText(.apps([two]), as: .fetch(.array))
                == #"{"code":0,"message":"0","ttl":1,"data":{"#
                + #""instances":[\#(Self.instance),\#(other)],"#
                + #""zone_instances":{"sh001":[\#(Self.instance)],"sh002":[\#(other)]},"#
                + #""latest_timestamp":\#(Self.stamp)}}"#)
        #expect(
            answerText(.apps([two]), as: .fetchs(.array))
                .hasPrefix(#"{"code":0,"message":"0","ttl":1,"data":{"a.b":{"instances":[{"#))
    }

    @Test func `a view made for another env writes that env`() throws {
        let view = try view(zones: [("sh001", [try Sample().row()])], env: "prod")
        #expect(
            answerText(.apps([view]), as: .fetch(.byZone)).contains(#""env":"prod","appid":"a.b""#))
        #expect(!answerText(.apps([view]), as: .fetch(.byZone)).contains(#""env":"dev""#))
    }

    @Test func `an application has the same bytes in every answer about it`() throws {
        let view = try view(zones: [("sh001", [try Sample().row()])])
        var fragment: [UInt8] = []
        ViewWriter.appendFragment(of: view, shape: .byZone, to: &fragment)
        for format in [ResponseFormat.fetch(.byZone), .poll, .fetchs(.byZone), .polls] {
            #expect(answerText(.apps([view]), as: format).contains(text(fragment)))
        }
    }

    @Test func `the code of an answer is the code in its body`() throws {
        let instance = try Sample().instance()
        let view = try view(zones: [])
        let app = try appKey("dev", "zz")
        let outcomes: [Outcome] =
            [
                .done(), .renewed(instance, renewed: 1), .senderIsOlder(instance, renewed: 1),
                .senderIsNewer(instance, renewed: 1), .notFound(), .notFound(hasSiblings: true),
                .apps([view]), .apps([], missing: [MissingApp(app)]),
                .apps([], missing: [MissingApp(app, latestElsewhere: 1)]),
                .everything(RegistryView(rows: [])), .unchanged, .nodes([]),
            ] + Refusal.allCases.map { .refused($0, "a") }
        let formats: [ResponseFormat] = [
            .plain, .renew, .fetch(.array), .fetchs(.byZone), .poll, .polls, .balance(zone: []),
        ]
        for outcome in outcomes {
            for format in formats {
                let code = format.code(of: outcome)
                #expect(answerText(outcome, as: format).hasPrefix(#"{"code":\#(code),"#))
            }
        }
    }
}

extension String {
    func replacingFirst(_ part: String, with other: String) -> String {
        guard let range = firstRange(of: part) else { return self }
        return replacingCharacters(in: range, with: other)
    }

    private func firstRange(of part: String) -> Range<Index>? {
        indices.lazy.first { self[$0...].hasPrefix(part) }
            .map { $0..<index($0, offsetBy: part.count) }
    }

    private func replacingCharacters(in range: Range<Index>, with other: String) -> String {
        self[..<range.lowerBound] + other + self[range.upperBound...]
    }
}
