import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// What people type wrongly, or merely differently, into commands and schedules.
    @Suite(.serialized) struct TypedInputTests {
        private static let register = ["register", "a", "h", "--addr", "http://h:1"]
        private static let run = ["run", "a", "h", "--addr", "http://h:1"]

        @Test(arguments: [
            (["set", "a", "h", "--meta", "weight=0.5"], "whole number above 0"),
            (register + ["--meta", "weight=-1"], "whole number above 0"),
            (register + ["--meta", "weight =5"], "--meta"),
            (["set", "a", "h", "--meta", "weight="], "whole number above 0"),
            (register + ["--addr", "http://h:80800"], "--addr is"),
            (["drain", "a", "h ", "--for", "1h", "--reason", "r"], "the hostname is"),
            (register + ["--env", "dev "], "--env is \"dev \""),
            (run + ["--meta", "weight=1e3", "--", "true"], "whole number above 0"),
            (["nodes", "--server", "x:secret@h:1"], "DISCOVERY_TOKEN"),
            (["watch", "a", "--template", "t", "--output", "o", "--weight-max", "0"], "1 or more"),
        ])
        func `a slip is named before a node is called`(words: [String], cause: String) throws {
            let node = try BilibiliPeer()
            let ended = try FinishedCommand(words, ["DISCOVERY_NODES": node.address])
            #expect(ended.errors.contains(cause) && !ended.errors.contains("secret"))
            #expect(node.requests.isEmpty)
        }

        @Test(arguments: [["nodes"], ["forward", "--listen", "127.0.0.1:0"]])
        func `a token of two lines is refused, and not shown`(words: [String]) throws {
            let ended = try Command.run(words + ["--server", "127.0.0.1:1"], token: "secret\nmore")
            #expect(ended.code == 4 && ended.errors.contains("DISCOVERY_TOKEN has"))
            #expect(!ended.errors.contains("secret"))
        }

        @Test(arguments: [
            ("ADDRESS/", ""), ("http://ADDRESS", ""), ("HTTP://ADDRESS/a/b/", "/a/b"),
        ])
        func `an address may be a URL with a path`(form: String, prefix: String) throws {
            let node = try BilibiliPeer()
            let server = form.replacing("ADDRESS", with: node.address)
            #expect(try Command.run(["nodes", "--server", server]).code == 0)
            let forwarder = try ForwarderProcess(to: [server])
            _ = try HTTPClient(port: forwarder.port).exchange(HTTPRequest.get("/discovery/nodes"))
            #expect(
                node.requests.map(\.path).filter { !$0.hasPrefix(prefix + "/discovery/fetch") }
                    == [String](repeating: prefix + "/discovery/nodes", count: 2))
        }

        @Test(arguments: [
            (#""hostname":"b""#, #""hostname":"""#, #"hostname is ""; it must be a string"#),
            ("{}", #"{"a":{}}"#, "metadata.a is an object; it must be a string"),
            ("metadata", "metdata", "the key metdata must be spelt metadata"),
            (#""status""#, #""version":2,"status""#, "version is 2; it must be a string"),
            (#""http://h:1""#, #""a",7"#, "addrs[1] is 7"),
            (#""status":1"#, #""status":3"#, "status is 3; it must be the number 1 or 2"),
            ("{}", #"{"discovery.lease":"x"}"#, "discovery.lease"),
        ])
        func `import registers nothing if a later line is wrong`(
            right: String, wrong: String, cause: String
        ) throws {
            let (node, folder) = (try BilibiliPeer(), try TemporaryFolder())
            node.answer { $0.route == "fetchs" ? BilibiliPeer.nothing : nil }
            let line =
                #"{"env":"dev","appid":"a","zone":"z","hostname":"b","status":1,"#
                + #""addrs":["http://h:1"],"metadata":{}}"#
            try folder.write(
                "export", "\u{FEFF}\(line)\r\n\(line.replacing(right, with: wrong))\r\n")
            let ended = try Command.run([
                "import", folder.path(of: "export"), "--server", node.address,
            ])
            #expect(ended.errors.contains("line 2: ") && ended.errors.contains(cause))
            #expect(node.writes("a").isEmpty)
        }

        @Test func `a node warns of a weight that clients will replace`() throws {
            let node = try NodeProcess()
            for (host, weight) in [("a", "5"), ("b", ""), ("c", "0.5")] {
                #expect(
                    try node.register(host, [("metadata", #"{"weight":"\#(weight)"}"#)]).code == 0)
            }
            #expect(eventually { node.child.errors.text.contains("hostname=c weight=0.5") })
            #expect(node.child.errors.text.ranges(of: "a weight is no").count == 1)
        }

        @Test(arguments: [
            ("s.JSON", #"{"app_id":"a","env":"dev","zones":[]}"#, "a schedule is in effect"),
            ("s.json", "\u{FEFF}" + #"{"app_id":"a","env":"dev","zones":[]}"#, "is in effect"),
            ("s.json.txt", "{}", "does not end in .json"),
            ("s.json", #"{"app_id":"a","env":"dev ","zones":[]}"#, #"env is "dev ""#),
            ("s.json", "{\r\n  \"app_id\": \"ü\",\r\n}", "line 3, column 1: expected a key"),
            ("s.json", "{\n// x\n}", "line 2, column 1: expected a key in double quotes, got //"),
            ("s.json", "{'a': 1}", "line 1, column 2: expected a key in double quotes, got 'a'"),
            ("s.json", "{\n", "line 2, column 1: expected a key in double quotes, got the end"),
        ])
        func `the log says what becomes of a schedule`(name: String, text: String, line: String)
            throws
        {
            let folder = try TemporaryFolder()
            try folder.write(name, text)
            let node = try NodeProcess("[scheduler]\nfolder = \"\(folder.path)\"")
            #expect(
                eventually { node.child.errors.text.contains(line) }, "\(node.child.errors.text)")
        }
    }
}
