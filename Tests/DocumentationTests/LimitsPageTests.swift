import DiscoveryProtocolKit
import TestSupport
import Testing

@testable import DiscoveryConsul
@testable import DiscoveryCore
@testable import DiscoveryDNS
@testable import DiscoveryEnvoy
@testable import DiscoveryEureka
@testable import DiscoveryGoNodes
@testable import DiscoveryHTTP
@testable import DiscoveryModel
@testable import DiscoveryServer
@testable import DiscoveryWire

/// The numbers in the second column of docs/reference/limits.md, against the code's.
@Suite struct LimitsPageTests {
    private let settings: Configuration

    init() throws { settings = try Defaults.load().configuration }

    /// `expected`: the numbers of each row that has any, by the first words of the row.
    private func check(_ heading: String, _ expected: [String: [Int]]) throws {
        var found: [String: [Int]] = [:]
        for row in try ManualPage("docs/reference/limits.md").rows(under: heading) {
            let numbers = row[1].matches(of: /\d+(,\d{3})*/).compactMap {
                Int($0.0.filter(\.isNumber))
            }
            guard !numbers.isEmpty else { continue }
            found[expected.keys.first(where: row[0].hasPrefix) ?? row[0], default: []] += numbers
        }
        for row in Set(found.keys).union(expected.keys) {
            #expect(found[row] == expected[row], "\(heading): \(row)")
        }
    }

    private func times(_ unit: TimeSpan, in length: TimeSpan) -> Int { Int(length / unit) }

    @Test func requests() throws {
        let (wire, zones) = (settings.wire.limits, OperatorRule.zonesMax)
        try check(
            "Requests",
            [
                "parameters": [wire.pairsMax], "zone, env": [wire.keyBytesMax],
                "region": [wire.fieldBytesMax], "addresses": [wire.addrsMax],
                "metadata": [wire.metadataBytesMax, wire.metadataEntriesMax],
                "zones of an app": [NodeSettings.zonesPerAppMax], "apps in": [wire.appsMax],
                "instances in": [settings.node.answerInstancesMax],
                "one `set`": [wire.hostsMax, Node.setCostMax >> 20],
                "a drain": [
                    times(TimeSpan.day, in: OperatorRule.drainLengthMax),
                    OperatorRule.reasonBytesMax,
                ],
                "a schedule": [zones, zones, Int(OperatorRule.weightMax), zones],
            ])
    }

    @Test func connections() throws {
        let http = settings.http
        try check(
            "Connections",
            [
                "request headers": [http.headBytesMax >> 10, http.headSecondsMax],
                "request body": [http.bodyBytesMax >> 10, http.bodySecondsMax],
                "idle time": [http.headSecondsMax, http.idleSecondsMax],
                "connections": [
                    Configuration.filesReserved, Configuration.filesReservedPerLoop,
                    Configuration.filesReservedPerNode,
                ],
                "requests from": [settings.clients.requestsPerSecond],
            ])
    }

    @Test func `a node`() throws {
        try check(
            "A node",
            [
                "drains": [RuleTable.drainsMax / 2, RuleTable.drainsMax],
                "events": [Event.countMax], "apps that": [EmptiedApps.countMax],
                "traffic rules": [
                    RuleTable.countMax, RuleTable.countMax / 2, RuleTable.perAppMax,
                    RuleTable.countMax, Evacuations.countMax,
                ],
                "cleared or expired": [times(TimeSpan.day, in: OperatorRule.grace)],
                "tombstones": [
                    settings.node.tombstonesMax,
                    times(TimeSpan.hour, in: settings.node.tombstoneLifetime),
                    times(TimeSpan.day, in: Tombstones.lastingLifetime),
                ],
                "zones with": [ZoneNumbers.countMax], "overdue": [Vacancies.countMax],
                "pairs": [Census.placesMax], "unwritten log lines": [LogQueue.bytesMax >> 20],
                "scheduler files": [
                    SchedulerFiles.defaultFilesMax, ScheduleReader.fileBytesMax >> 20,
                    ScheduleReader.bytesMax >> 10,
                ],
            ])
    }

    @Test func probes() throws {
        let limits = ProbeLimits.crashDetection
        let windows = times(ProbeLimits.window, in: TimeSpan.second)
        try check(
            "Probes",
            [
                "connections at once": limits.sockets,
                "probes per second": limits.budgets.map { $0 * windows }
                    + limits.sockets.map { $0 * 1_000 / Prober.timeoutMilliseconds },
                "connections to one": [
                    times(Prober.reuseNanoseconds * TimeSpan.nanosecond, in: TimeSpan.second)
                ],
                "time to connect": [Prober.timeoutMilliseconds],
                "addresses": [ProbeLimits.addressesMax],
            ])
    }

    @Test func checks() throws {
        func sockets(filesMax: Int) throws -> Int {
            try Defaults.load(filesMax: filesMax).configuration.node.checkSocketsMax
        }
        try check(
            "Checks",
            [
                "checks of an instance": [Declarations.checksMax, Check.bytesMax],
                "HTTP headers": [CheckHeader.bytesMax >> 10],
                "runs at once": [
                    4_096 / sockets(filesMax: 4_096), sockets(filesMax: 256),
                    settings.node.checkSocketsMax,
                ],
                "runs per second": [
                    ProbeLimits.checks(socketsMax: 1).budgets[0]
                        * times(ProbeLimits.window, in: TimeSpan.second),
                    ProbeLimits.tlsCost,
                ],
                "runs for one host": [
                    ProbeLimits.perTargetMax,
                    ProbeLimits.perTargetMax * times(ProbeLimits.targetWindow, in: TimeSpan.second),
                ],
                "redirects": [
                    CheckHop.redirectsMax, RedirectBudget.totalMax, RedirectBudget.tlsCost,
                    RedirectBudget.perTargetMax,
                ],
                "DNS lookups": [
                    CheckRunner.addressesMax, LookupQueue<Void>.threadsMax,
                    LookupQueue<Void>.threadsPerSourceMax, LookupQueue<Void>.threadsPerPartyMax,
                    CheckRunner.nameSeconds,
                ],
                "bytes of a response": [
                    PortProbe.headBytesMax >> 10, PortProbe.bodyBytesMax >> 10,
                ],
            ])
    }

    @Test func `a cluster`() throws {
        try check(
            "A cluster",
            [
                "nodes": [settings.node.cluster.nodesMax, Cluster.membersReadMax],
                "seeds": [Configuration.nodesMax, Configuration.zonesMax, Configuration.seedsMax],
                "writes queued": [settings.node.cluster.outboxMax],
                "registrations that": [NewestInstances.countMax],
                "concurrent requests": [settings.goNodes.writesMax],
                "`fetch/all`": [PeerReplyReader.bytesPerValue],
            ])
    }

    @Test func streams() throws {
        let http = settings.http
        try check(
            "Streams",
            [
                "streams": [StreamServer.streamsMax], "resource names": [DiscoveryRequest.namesMax],
                "headers": [http.headBytesMax >> 10, HTTP2Session.fieldBytesMax >> 20],
                "clusters": [ClusterQuota().clustersMax],
                "a message": [GRPCStream.messageBytesMax >> 20, http.bodySecondsMax],
                "time": [http.writeSecondsMax, http.idleSecondsMax],
            ])
    }

    @Test func `other protocols`() throws {
        try check(
            "Other protocols",
            [
                "JSON values": [
                    ConsulObject.valuesMax, EurekaRegistration.valuesMax, EnvoyProtocol.valuesMax,
                ],
                "tags": [ConsulRead.tagsMax], "depth": [XMLReader.depthMax],
                "UDP response": [DNSSettings().datagramBytesMax],
                "TCP connections": [
                    MessagePort.connectionsMax, MessageConnection.secondsMax,
                    MessageConnection.messageBytesMax >> 10,
                ],
                "instance data": [DNSCache.turnBytesMax >> 20],
                "host names": [
                    DNSHosts.namesMax, DNSHosts.aliasesMax, HostAddresses.namesMax,
                    MessageGateway.parkedMax,
                ],
            ])
    }

    @Test func queues() throws {
        try check(
            "Queues",
            [
                "`set`": [WaitingRoom.defaultSize],
                "distinct catalogs": [LargeResponses.catalogJobsMax],
                "small responses": [
                    LargeResponses.lightJobsMax, ResponseBody.smallBytesMax >> 10,
                ],
            ])
    }
}
