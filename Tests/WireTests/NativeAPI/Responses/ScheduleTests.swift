import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryWire

/// Scheduler files, what clients are shown of them, and the answer of balance.
@Suite struct ScheduleTests {
    private static let file = """
        {"app_id": "a.b", "env": "dev", "remark": "sh001 is drained",
         "clients": {"sh002": {"zones": {"sh002": {"weight": 1}}},
                     "sh001": {"zones": {"sh002": {"weight": 1}, "sh001": {"weight": 3}}}}}
        """

    private func parse(
        _ json: String, _ shape: SchedulerShape = .object
    ) throws(Rejection) -> Scheduled {
        try ScheduleReader.read(bytes(json).span, shape: shape).schedules[0]
    }

    private func problem(_ json: String) -> String {
        do throws(Rejection) {
            _ = try parse(json)
            return "none"
        } catch {
            return error.message
        }
    }

    /// Defect: it stood there with all its digits.
    @Test func `a long number is shortened in an error`() {
        let digits = String(repeating: "7", count: 1_000)
        #expect("\(problem(#"{"app_id": \#(digits)}"#))".utf8.count < 400)
    }

    @Test func `a file says who sends where, for one application in one env`() throws {
        let scheduled = try parse(ScheduleTests.file)
        let schedule = try #require(scheduled.schedule)
        #expect(scheduled.app == (try appKey("dev", "a.b")))
        #expect(text(schedule.remark) == "sh001 is drained")
        let rules = schedule.rules.map { rule in
            text(rule.caller) + ": "
                + rule.shares.map { "\(text($0.zone)) \($0.weight)" }.joined(separator: ", ")
        }
        #expect(rules == ["sh001: sh001 3, sh002 1", "sh002: sh002 1"])
    }

    @Test func `the form of an entry in the example file of bilibili nodes says the same`() throws {
        let other = try parse(
            """
            {"app_id": "a.b", "env": "dev", "remark": "sh001 is drained",
             "zones": [{"src": "sh001", "dst": {"sh001": 3, "sh002": 1}},
                       {"dst": {"sh002": 1}, "src": "sh002"}]}
            """)
        #expect(other.schedule == (try parse(ScheduleTests.file).schedule))
    }

    @Test(arguments: [
        (#""clients": {}, "remark": null"#, #""clients": {}"#),
        (#""clients": null"#, #""clients": {}"#),
        (#""clients": null, "zones": []"#, #""zones": []"#),
        (#""clients": {}, "zones": null"#, #""clients": {}"#),
        (#""clients": {"a": null}"#, #""clients": {"a": {"zones": {}}}"#),
        (#""clients": {"a": {"zones": null}}"#, #""clients": {"a": {"zones": {}}}"#),
        (
            #""clients": {"a": {"zones": {"b": {"weight": null}}}}"#,
            #""clients": {"a": {"zones": {"b": {"weight": 0}}}}"#
        ),
        (#""zones": [{"src": "a", "dst": null}]"#, #""zones": [{"src": "a", "dst": {}}]"#),
    ])
    func `null is the empty value of a key`(_ withNull: String, _ clean: String) throws {
        let found = try parse(#"{"app_id": "a", "env": "e", \#(withNull)}"#, .auto)
        let wanted = try parse(#"{"app_id": "a", "env": "e", \#(clean)}"#, .auto)
        #expect(found.schedule == wanted.schedule)
    }

    @Test func `clients are shown the shape that is set`() throws {
        let object = try parse(ScheduleTests.file, .object).schedule
        let array = try parse(ScheduleTests.file, .array).schedule
        #expect(
            text(try #require(object).encoded) == """
                {"clients":{"sh001":{"zones":{"sh001":{"weight":3},"sh002":{"weight":1}}},\
                "sh002":{"zones":{"sh002":{"weight":1}}}},"remark":"sh001 is drained"}
                """)
        #expect(
            text(try #require(array).encoded) == """
                [{"src":"sh001","dst":{"sh001":3,"sh002":1}},{"src":"sh002","dst":{"sh002":1}}]
                """)
        #expect(try #require(object).digest == (try #require(array).digest))
    }

    @Test func `fetch and polls show it between the instances and the timestamp`() throws {
        let schedule = try parse(ScheduleTests.file, .array).schedule
        let view = try view(latest: 7, zones: [("sh001", [])], schedule: schedule)
        let shown = text(try #require(schedule).encoded)
        let fragment = #"{"instances":{"sh001":[]},"scheduler":\#(shown),"latest_timestamp":7}"#
        #expect(
            answerText(.apps([view]), as: .fetch(.byZone))
                == #"{"code":0,"message":"0","ttl":1,"data":\#(fragment)}"#)
        #expect(
            answerText(.apps([view], missing: []), as: .polls)
                == #"{"code":0,"data":{"a.b":\#(fragment)},"error":{"-404":null},"message":"0"}"#)
        #expect(
            answerText(.apps([view]), as: .fetchs(.array))
                == #"{"code":0,"message":"0","ttl":1,"data":{"a.b":{"instances":[],"#
                + #""zone_instances":{"sh001":[]},"scheduler":\#(shown),"latest_timestamp":7}}}"#)
    }

    @Test(arguments: [
        ("", "the file is not valid JSON: line 1, column 1"),
        ("{", "the file is not valid JSON: line 1, column 2"),
        ("[[]]", "item 1: the item is a list; it must be an object with app_id, env and clients"),
        ("{}", "app_id is missing; it must be a name of at most 255 bytes"),
        (#"{"app_id": "a"}"#, "env is missing; it must be a name of at most 255 bytes"),
        (#"{"app_id": "a", "env": "e"}"#, "clients is missing; it must be an object like"),
        (#"{"app_id": 7}"#, "app_id is 7; it must be a name"),
        (#"{"app_id": ""}"#, "app_id is \"\"; it must be a name"),
        (#"{"env": "a\u0007"}"#, "env is \"a?\"; it must be a name"),
        (#"{"appid": "a"}"#, "there is no key appid; the keys are app_id, env, clients (or zones)"),
        (#"{"remark": 1}"#, "remark is 1; it must be a string"),
        (#"{"clients": []}"#, "clients is a list; it must be an object like"),
        (
            #"{"clients": {}, "zones": []}"#,
            "the file has both clients and zones: use only one of them"
        ),
        (
            #"{"clients": {"sh001": {}}}"#,
            "clients.sh001 is empty; it must be an object with the key zones"
        ),
        (
            #"{"clients": {"sh001": {"zones": {}, "x": 1}}}"#,
            "there is no key x in clients.sh001; the only key is zones"
        ),
        (
            #"{"clients": {"sh001": {"zones": {"sh002": 1}}}}"#,
            "clients.sh001.zones.sh002 is 1; it must be an object with the key weight"
        ),
        (
            #"{"clients": {"sh001": {"zones": {"sh002": {"weight": "1"}}}}}"#,
            "clients.sh001.zones.sh002.weight is \"1\"; it must be a whole number from 0 to"
        ),
        (
            #"{"clients": {"sh001": {"zones": {"sh002": {"weight": -1}}}}}"#,
            "clients.sh001.zones.sh002.weight is -1; it must be a whole number"
        ),
        (
            #"{"clients": {"sh001": {"zones": {"sh002": {"weight": 1.5}}}}}"#,
            "clients.sh001.zones.sh002.weight is 1.5; it must be a whole number"
        ),
        (
            #"{"clients": {"sh001": {"zones": {"sh002": {"weight": 2147483648}}}}}"#,
            "clients.sh001.zones.sh002.weight is 2147483648; it must be a whole number"
        ),
        (#"{"clients": {"": {"zones": {}}}}"#, "a zone in clients is \"\"; it must"),
        (
            #"{"clients": {"b": {"zones": {}}, "\u0062": {"zones": {}}}}"#,
            "the key b appears twice in the object at line 1, column 13"
        ),
        (
            #"{"zones": [{"src": "a", "dst": {"b": 1, "b": 2}}]}"#,
            "the key b appears twice in the object at line 1, column 32"
        ),
        (#"{"zones": {}}"#, "zones is an object; it must be a list like"),
        (#"{"zones": [1]}"#, "zones[0] is 1; it must be an object with src and dst"),
        (#"{"zones": [{"src": "a"}]}"#, "zones[0] is incomplete; it must be an object"),
        (#"{"zones": [{"src": "a", "dst": {"b": true}}]}"#, "zones[0].dst.b is true"),
        (
            #"{"zones": [{"source": "a"}]}"#,
            "there is no key source in zones[0]; the keys are src and dst"
        ),
        (
            #"{"zones": [{"src": "a", "dst": {}}, {"src": "a", "dst": {}}]}"#,
            "zones[1].src is a zone that has a rule already; it must be another one"
        ),
    ])
    func `what is wrong is said: the key, what was found, what is allowed`(
        _ json: String, _ start: String
    ) {
        let found = problem(json)
        #expect(found.hasPrefix(start), "\(found)")
    }

    @Test func `what would be long in every answer is refused`() {
        let remark = String(repeating: "<", count: 20_000)
        #expect(
            problem(#"{"app_id": "a", "env": "e", "clients": {}, "remark": "\#(remark)"}"#)
                == "the schedule takes 120026 bytes in each answer; at most 65536 are allowed")
    }

    @Test func `colons and quotes in values are not taken for keys`() throws {
        let scheduled = try parse(
            #"{"app_id": "a:b", "env": "e:\"c\":", "clients": {}, "remark": "x: \\"}"#)
        #expect(text(try #require(scheduled.schedule).remark) == "x: \\")
    }

    @Test func `what nests deep traps nothing`() {
        let deep = String(repeating: #"{"clients":"#, count: 600)
        #expect(problem(deep) == "the file is nested more than 16 levels deep")
    }

    @Test func `fuzz: no file traps, and what is taken says the same when it is read again`() throws
    {
        FuzzTests.tellSeed()
        var random = SplitMix64(seed: FuzzTests.seed)
        let list = #"{"app_id":"a","env":"e","zones":[{"src":"x","dst":{"y":1,"z":20}}]}"#
        var taken = 0
        for _ in FuzzBudget(rounds: 5_000) {
            let source = bytes(Bool.random(using: &random) ? ScheduleTests.file : list)
            let file = FuzzTests.mutated(source, &random)
            do throws(Rejection) {
                guard let found = try ScheduleReader.read(file.span, shape: .object).schedules.first
                else { continue }
                taken += 1
                guard let schedule = found.schedule else { continue }
                let clients = text(schedule.encoded).dropFirst().dropLast()
                let again = try parse(#"{"app_id":"a","env":"e",\#(clients)}"#)
                #expect(again.schedule == schedule, "\(text(file))")
                let array = ZoneSchedule(
                    rules: schedule.rules, remark: schedule.remark, shape: .array)
                let zones = text(array.encoded)
                #expect(
                    try parse(#"{"app_id":"a","env":"e","zones":\#(zones)}"#).schedule?.rules
                        == schedule.rules, "\(text(file))")
            } catch {
                #expect(!error.message.isEmpty && error.message.utf8.count < 400)
            }
        }
        #expect(taken > Rounds.of(100))
    }

    // MARK: balance

    @Test func `balance says the instances to use, with final weights, and why`() throws {
        let schedule = try parse(ScheduleTests.file).schedule
        let row = try Sample().row()
        let scheduled = try view(
            latest: 7, zones: [("sh001", [row, row]), ("sh002", [row])], schedule: schedule)
        let answer = answerText(.apps([scheduled]), as: .balance(zone: bytes("sh001")))
        #expect(answer.hasPrefix(#"{"code":0,"message":"0","ttl":1,"data":{"basis":"scheduler","#))
        #expect(answer.hasSuffix(#""total_weight":8,"latest_timestamp":7}}"#))
        let first = """
            "instances":[{"zone":"sh001","hostname":"h1","addrs":["http://1.1.1.1:80",\
            "grpc://1.1.1.1:90"],"version":"1","metadata":{"w":"10"},"weight":3},
            """
        #expect(answer.contains(first), "\(answer)")
        let elsewhere = answerText(.apps([scheduled]), as: .balance(zone: bytes("bj001")))
        #expect(elsewhere.contains(#""basis":"all_zones""#))
        #expect(elsewhere.contains(#""total_weight":30"#))
        let own = try view(zones: [("sh001", [row])])
        #expect(
            answerText(.apps([own]), as: .balance(zone: bytes("sh001"))).contains(
                #""basis":"own_zone""#))
    }

    @Test(arguments: [
        ("appid=a&zone=z", "env is required; most clients take it from the variable DEPLOY_ENV"),
        ("env=e&zone=z", "appid is required"),
        ("env=e&appid=a", "zone is required; most clients take it from the variable ZONE"),
    ])
    func `balance wants to know env, application and the caller's zone`(
        _ query: String, _ message: String
    ) {
        #expect(throws: Rejection(message)) { try read(Request(.balance, query: query)) }
    }
}
