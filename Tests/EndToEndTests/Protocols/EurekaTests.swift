import TestSupport
import Testing

extension SideBySideTests {
    @Suite(.serialized) struct EurekaTests {
        private static let instance = "/eureka/apps/DEMO.APP/h%3A1"
        private let node: NodeProcess

        init() throws { node = try NodeProcess(NodeProcess.foreignProtocols) }

        private func state() throws -> String {
            let instance = try node.eurekaJSON("instances/h:1")["instance"]
            return try "\(instance["status"].string) \(instance["overriddenStatus"].string) "
                + "\(node.upHosts.count)"
        }

        /// The steps are those of docs/guides/migrating-consul-eureka.md.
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
            #expect(
                try changes == ["a host MODIFIED", "c 10.0.0.1 MODIFIED", "b host DELETED"]
                    && delta["application"].list.count == 1)
            #expect(try delta["apps__hashcode"].string == "OUT_OF_SERVICE_1_UP_1_")
            #expect(try delta["versions__delta"].string != before)
        }

        @Test func `a wrong instance is refused with its cause, and changes nothing`() throws {
            let bodies = [
                ("", "the body"), ("{}", "Missing app"),
                (#"{"instance":{"app":"B"}}"#, "Mismatched appName"),
                ("<instance><app>A</app></instance>", "Missing hostName"), ("<instance>", "no XML"),
                (#"<!DOCTYPE a [<!ENTITY b SYSTEM "b">]><a>&b;</a>"#, "document type"),
                (String(repeating: "<a>", count: 9_000), "nested too deeply"),
                ("<a>" + String(repeating: "<b/>", count: 9_000), "too many elements"),
            ]
            for (body, cause) in bodies {
                let reply = try node.send("POST", "/eureka/apps/A", body)
                #expect(reply.status == 400 && reply.text.contains(cause), "\(reply.text)")
            }
            #expect(
                try node.eureka("a", #","securePort":{"$":70000}"#).text.contains(
                    "securePort is 70000"))
            #expect(
                try node.eureka("a", #","metadata":{"discovery.ids":"x"}"#).text.contains(
                    "reserved"))
            #expect(try node.send("POST", "/eureka/peerreplication/batch").status == 501)
            #expect(try node.eurekaJSON("apps")["applications"]["application"].list.isEmpty)
        }
    }
}
