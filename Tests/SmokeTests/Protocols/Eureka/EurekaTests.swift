import TestSupport
import Testing

@testable import ProcessSupport

extension SmokeTests {
    @Suite(.serialized, .alsoThroughForwarder) struct EurekaTests {
        private static let instance = "/eureka/apps/DEMO.APP/h%3A1"
        private let node: NodeProcess

        init() throws { node = try NodeProcess(NodeProcess.foreignProtocols) }

        private func state() throws -> String {
            let instance = try node.eurekaJSON("instances/h:1")["instance"]
            return try "\(instance["status"].string) \(instance["overriddenStatus"].string) "
                + "\(node.upHosts.count)"
        }

        @Test func `a program that has moved replaces its stand-in`() throws {
            let standIn = try FinishedCommand([
                "register", "demo.app", "h:1", "--env", "dev", "--addr", "http://10.0.0.1:80",
                "--permanent", "--server", node.clientAddress,
            ])
            #expect(try standIn.code == 0 && state() == "UP UNKNOWN 1")
            #expect(try node.metric("discovery_instances_permanent") == 1)
            #expect(try node.eureka("h:1").status == 204 && node.hostnames() == ["h:1"])
            #expect(try eventually { try node.metric("discovery_instances_permanent") == 0 })
        }

        /// The requests are those of Spring Cloud Netflix, by its source.
        @Test func `Spring registers, renews, goes down and cancels`() throws {
            func spring(_ status: String, dirty: Int) throws -> Int {
                let body = """
                    {"instance":{"instanceId":"h:1","app":"DEMO.APP","appGroupName":null,
                    "ipAddr":"10.0.0.1","sid":"na",
                    "homePageUrl":"http://h:80/","statusPageUrl":"http://h:80/actuator/info",
                    "secureHealthCheckUrl":null,
                    "vipAddress":"demo.app,other","secureVipAddress":"demo.app","countryId":1,
                    "dataCenterInfo":{
                    "@class":"com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo",
                    "name":"MyOwn"},"hostName":"h",
                    "status":"\(status)","overriddenStatus":"UNKNOWN",
                    "leaseInfo":{"renewalIntervalInSecs":5,
                    "durationInSecs":10,"registrationTimestamp":0},
                    "isCoordinatingDiscoveryServer":false,
                    "lastUpdatedTimestamp":1,"lastDirtyTimestamp":\(dirty),"actionType":null,
                    "asgName":null,
                    "port":{"$":80,"@enabled":"true"},"securePort":{"$":443,"@enabled":"false"},
                    "metadata":{"management.port":"80"}}}
                    """
                return try node.send("POST", "/eureka/apps/DEMO.APP", body).status
            }
            func heartbeat(dirty: Int) throws -> HTTPReply {
                try node.send("PUT", "\(Self.instance)?status=UP&lastDirtyTimestamp=\(dirty)")
            }
            #expect(try spring("UP", dirty: 9) == 204 && node.cancel("h:1").code == 0)
            #expect(try heartbeat(dirty: 10).status == 404 && spring("UP", dirty: 10) == 204)
            #expect(try [9, 10, 11].map { try heartbeat(dirty: $0).status } == [200, 200, 404])
            #expect(try heartbeat(dirty: 10).body.isEmpty)
            let native = try node.get(NodeProcess.fetch("demo.app")).json["data"]["instances"][
                "sh001"][0]
            #expect(try native["addrs"][0].string == "http://10.0.0.1:80")
            #expect(try native["metadata"]["discovery.lease"].string == "15s")
            let read = try node.eurekaJSON("v2/vips/other")["applications"]["application"][0][
                "instance"][0]
            #expect(try read["hostName"].string == "h" && read["port"]["$"].int == 80)
            #expect(
                try read["metadata"].keys == ["management.port"]
                    && read["leaseInfo"]["durationInSecs"].int == 10)
            #expect(try node.eurekaJSON("svips/other")["applications"]["application"].list.isEmpty)
            #expect(try spring("DOWN", dirty: 9) == 204 && state() == "UP UNKNOWN 1")
            #expect(try spring("DOWN", dirty: 12) == 204 && state() == "DOWN UNKNOWN 0")
            #expect(
                try (0..<2).map { _ in try node.send("DELETE", Self.instance).status } == [
                    200, 404,
                ])
            #expect(try node.get("/eureka/apps/DEMO.APP").status == 404)
        }

        @Test func `an override outlasts registers, and gives way to the client's own DOWN`() throws
        {
            try node.eureka("h:1")
            #expect(
                try node.send("PUT", "\(Self.instance)/status?value=OUT_OF_SERVICE").status == 200)
            try node.eureka("h:1")
            #expect(try state() == "OUT_OF_SERVICE OUT_OF_SERVICE 0")
            try node.eureka("h:1", #","status":"STARTING""#)
            try node.send("PUT", "\(Self.instance)/status?value=UP")
            #expect(try state() == "UP UP 1")
            try node.eureka("h:1", #","status":"STARTING""#)
            #expect(try state() == "STARTING UNKNOWN 0")
            try node.eureka("h:1", #","status":"OUT_OF_SERVICE""#)
            #expect(try state() == "UP UP 1")
            #expect(try node.send("DELETE", "\(Self.instance)/status").status == 200)
            #expect(try state() == "OUT_OF_SERVICE UNKNOWN 0")
            #expect(try node.send("PUT", "\(Self.instance)/status?value=SOON").status == 400)
        }

        @Test func `an instance's own status is not pinned, and a removal may name the next`()
            throws
        {
            try node.eureka("h:1", #","status":"DOWN""#)
            try node.send("PUT", "\(Self.instance)/status?value=DOWN")
            try node.eureka("h:1")
            #expect(try state() == "UP UNKNOWN 1")
            for (value, expected) in [
                ("OUT_OF_SERVICE", "OUT_OF_SERVICE UNKNOWN 0"), ("DOWN", "DOWN UNKNOWN 0"),
                ("UP", "UP UNKNOWN 1"),
            ] {
                try node.send("PUT", "\(Self.instance)/status?value=OUT_OF_SERVICE")
                try node.send("DELETE", "\(Self.instance)/status?value=\(value)")
                #expect(try state() == expected)
            }
            try node.send("DELETE", "\(Self.instance)/status?value=DOWN")
            #expect(try state() == "UP UNKNOWN 1")
        }

        @Test func `slashes do not matter, and Accept has weights`() throws {
            #expect(try node.eureka("h:1").status == 204)
            for path in [
                "/apps", "apps/DEMO.APP/", "v2//vips/x/", "apps/delta/", "/apps//DEMO.APP/h:1",
            ] {
                #expect(try node.get("/eureka/\(path)").status == 200, "\(path)")
            }
            #expect(try node.send("PUT", "\(Self.instance)/?status=UP").status == 200)
            #expect(
                try ["/eureka/", "/eureka//", "/eureka/asg/"].allSatisfy {
                    try node.get($0).status == 501
                })
            let accepted = [
                ("application/json;q=0", "xml"),
                ("application/json; q=0.5, application/xml", "xml"),
                ("application/xml, application/*+json", "json"), ("*/*", "xml"),
            ]
            for (accept, type) in accepted {
                let reply = try node.get("/eureka/apps", ["Accept: \(accept)"])
                #expect(reply.header("Content-Type") == "application/\(type)", "\(accept)")
            }
        }

        @Test(arguments: [
            ("10.0.0.9", "10.0.0.9"), ("box", "172.17.0.2"), ("127.0.0.1", "172.17.0.2"),
        ])
        func `other protocols get the address that a container announces`(
            name: String, host: String
        ) throws {
            let body = """
                {"instance":{"app":"DEMO.APP","hostName":"\(name)","ipAddr":"172.17.0.2","port":80,
                "dataCenterInfo":{"name":"MyOwn"}}}
                """
            #expect(try node.send("POST", "/eureka/apps/DEMO.APP/", body).status == 204)
            #expect(try DNSClient(node).ask("demo.app.app.discovery").answers == [host])
        }

        /// eureka-js-client's list of an app, by its source: it knows an instance by host and port,
        /// keeps those that are up, and modifies and deletes the first instead of the one meant.
        @Test func `the list of eureka-js-client survives deltas`() throws {
            var held: [String] = []
            func follow() throws -> [String] {
                let headers = ["Accept: application/json", "Accept-Encoding: gzip, deflate"]
                let apps = try node.get("/eureka/apps/delta", headers).json["applications"]
                for each in try apps["application"][0]["instance"].list {
                    let name = try "\(each["hostName"].string):\(each["port"]["$"].int)"
                    let (action, isHeld) = (try each["actionType"].string, held.contains(name))
                    if isHeld, action != "ADDED" {
                        held.replaceSubrange(..<1, with: action == "DELETED" ? [] : [name])
                    } else if !isHeld, action != "DELETED", try each["status"].string == "UP" {
                        held.append(name)
                    }
                }
                return held.sorted()
            }
            for port: UInt16 in 1...3 { try node.eureka("h:\(port)", port: port) }
            #expect(try node.get("/eureka/apps").status == 200)
            #expect(try follow() == ["host:1", "host:2", "host:3"])
            try node.send("DELETE", "/eureka/apps/DEMO.APP/h:3")
            try node.send("PUT", "/eureka/apps/DEMO.APP/h:2/status?value=OUT_OF_SERVICE")
            try node.eureka("h:4", port: 4)
            for _ in 0..<2 { #expect(try follow() == ["host:1", "host:4"]) }
        }

        @Test func `a large instance is deleted with its host and port`() throws {
            let text = String(repeating: "x", count: 5_000)
            #expect(try node.eureka("h:1", #","metadata":{"a":"\#(text)"}"#).status == 204)
            #expect(try node.get("/eureka/apps").status == 200)
            try node.send("DELETE", Self.instance)
            let apps = try node.eurekaJSON("apps/delta")["applications"]["application"]
            #expect(try apps[0]["instance"][0]["hostName"].string == "host")
        }

        @Test func `XML is read and written, and text stays text`() throws {
            let body = """
                \u{FEFF}<?xml version="1.0"?>\r
                <instance><hostName>h:1</hostName><app>demo.app</app><ipAddr>::1</ipAddr>
                  <securePort enabled="true">443</securePort><dataCenterInfo class="x">
                  <name>Mine</name></dataCenterInfo>
                  <metadata><a>&lt;/a&gt; <![CDATA[&"é]]></a></metadata></instance>
                """
            #expect(try node.send("POST", "/eureka/apps/Demo.App", body).status == 204)
            #expect(
                try node.send("PUT", "\(Self.instance)/metadata?b=%01%0A&1st=x&c/d=x&@class=x")
                    .status == 200)
            let xml = try node.get("/eureka/apps/").text
            #expect(
                xml.contains("<metadata><a>&lt;/a&gt; &amp;&quot;é</a><b>&#10;</b></metadata>"))
            #expect(
                xml.contains(#"<securePort enabled="true">443</securePort>"#)
                    && xml.contains("<name>MyOwn<"))
            let metadata = try node.eurekaJSON("apps/demo.app/h:1")["instance"]["metadata"]
            #expect(
                try metadata.keys == ["1st", "a", "b", "c/d"] && metadata["b"].string == "\u{1}\n")
        }

        @Test func `a delta has what came and went, and the hash of everything`() throws {
            for id in ["a", "b"] { try node.eureka(id) }
            #expect(try node.register("a", [("zone", "sh002"), ("status", "2")]).code == 0)
            #expect(try node.register("c", [("status", "2")]).code == 0)
            // A client begins with the whole list. Otherwise it has one from before the start.
            #expect(try node.get("/eureka/apps").status == 200)
            let before = try node.eurekaJSON("apps/delta")["applications"]["versions__delta"].string
            try node.send("DELETE", "/eureka/apps/DEMO.APP/b")
            let delta = try node.eurekaJSON("apps/delta")["applications"]
            let changes = try delta["application"][0]["instance"].list.map { each in
                try ["instanceId", "hostName", "actionType"].map { try each[$0].string }.joined(
                    separator: " ")
            }
            // A native instance may have had the hostname in either zone, and so an ID with it.
            let expected = [
                "a host ADDED", "c 10.0.0.1 MODIFIED", "a@sh002 10.0.0.1 MODIFIED",
                "a@sh001 a@sh001 DELETED", "b host DELETED",
            ]
            #expect(try changes == expected && delta["application"].list.count == 1)
            #expect(try delta["apps__hashcode"].string == "OUT_OF_SERVICE_2_UP_1_")
            #expect(try delta["versions__delta"].string != before)
        }

        @Test func `a body in Latin-1 is refused, and not stored with replaced letters`() throws {
            let text = """
                {"instance":{"app":"A","hostName":"h","ipAddr":"::1",
                "dataCenterInfo":{"name":"MyOwn"},"metadata":{"city":"Köln"}}}
                """
            let body = text.unicodeScalars.map { UInt8($0.value) }
            let headers = [
                "Content-Type: application/json; charset=ISO-8859-1",
                "Content-Length: \(body.count)",
            ]
            let client = try node.connect(source: 1)
            let head = HTTPRequest.head("POST", "/eureka/apps/A", headers) + "\r\n"
            try client.send(Array(head.utf8) + body)
            let reply = try client.reply()
            #expect(
                reply.status == 400 && reply.text.contains("not valid UTF-8: line 2, column 56"))
            #expect(try node.eurekaJSON("apps")["applications"]["application"].list.isEmpty)
        }

        @Test(arguments: [
            (#""securePort":{"enabled":false,"port":443}"#, #"under the key "$""#),
            (#""securePort":{"$":1,"@enabled":"yes"}"#, "true or false"),
            (#""leaseInfo":30"#, "instance.leaseInfo is 30; it must be an object"),
            (#""metadata":"{}""#, "instance.metadata is"),
            (#""homePageUrl":{}"#, "instance.homePageUrl is an object; it must be a text"),
        ])
        func `an optional value of the wrong type is logged`(member: String, line: String) throws {
            #expect(try node.eureka("a", "," + member).status == 204)
            #expect(eventually { node.child.errors.text.contains(line) })
        }

        @Test func `a port is enabled by 1, and not by 0`() throws {
            for (flag, expected) in [(0, "false"), (1, "true")] {
                let member = #","securePort":{"$":443,"@enabled":\#(flag)}"#
                #expect(try node.eureka("a", member).status == 204)
                let port = try node.eurekaJSON("instances/a")["instance"]["securePort"]
                #expect(try port["@enabled"].string == expected)
            }
        }

        @Test(arguments: [
            ("127.0.0.2", "127.0.0.1", "/x interval=1h", "http://127.0.0.1:1/x interval=1h"),
            ("127.0.0.2", "127.0.0.1", "tcp interval=1h", "tcp://127.0.0.1:1 interval=1h"),
            ("127.0.0.1", "127.0.0.2", "/x", "/x"),
        ])
        func `a check stays on ipAddr, unless the registration comes from hostName`(
            name: String, address: String, check: String, held: String
        ) throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols + NodeProcess.allowsLoopback)
            let body = """
                {"instance":{"app":"DEMO.APP","hostName":"\(name)","ipAddr":"\(address)","port":1,
                "dataCenterInfo":{"name":"MyOwn"},"metadata":{"discovery.check":"\(check)"}}}
                """
            #expect(try node.send("POST", "/eureka/apps/DEMO.APP", body).status == 204)
            let all = try node.get("/discovery/fetch/all").text
            #expect(all.contains(#""discovery.check":"\#(held)""#), "\(all)")
        }

        @Test func `a wrong instance is refused with its cause, and changes nothing`() throws {
            let bodies = [
                ("", "the body"), ("{}", "instance is missing"),
                ("{\n\"instance\": {\"app\": 1,}}", "line 2, column 23: expected a key"),
                (#"{"instance":{"app":"A","hostname":"h"}}"#, "instance.hostName is missing"),
                ("\n<instance>\n<app>A</ap>", "line 3, column 9: expected </app>"),
                (#"{"instance":{"app":"B"}}"#, #"instance.app is "B"; it must be the app in"#),
                ("<instance><app>A</app></instance>", "instance.hostName is missing"),
                ("<instance>", "no XML"),
                (#"<!DOCTYPE a [<!ENTITY b SYSTEM "b">]><a>&b;</a>"#, "document type"),
                (String(repeating: "<a>", count: 9_000), "nested too deeply"),
                ("<a>" + String(repeating: "<b/>", count: 9_000), "too many elements"),
            ]
            for (body, cause) in bodies {
                let reply = try node.send("POST", "/eureka/apps/A", body)
                #expect(reply.status == 400 && reply.text.contains(cause), "\(reply.text)")
            }
            let members = [
                (#""securePort":{"$":70000}"#, "instance.securePort is 70000; it must be a whole"),
                (#""countryId":"x""#, "instance.countryId is"),
            ]
            for (member, cause) in members {
                let reply = try node.eureka("a", "," + member)
                #expect(reply.status == 400 && reply.text.contains(cause), "\(reply.text)")
            }
            #expect(
                try node.eureka("a", #","metadata":{"discovery.ids":"x"}"#).text.contains(
                    "reserved"))
            #expect(try node.send("POST", "/eureka/peerreplication/batch").status == 501)
            #expect(try node.eurekaJSON("apps")["applications"]["application"].list.isEmpty)
        }
    }
}
