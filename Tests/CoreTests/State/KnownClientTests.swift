import DiscoveryCore
import TestSupport
import Testing

@Suite struct KnownClientTests {
    private func text(_ support: KnownClient.Support) -> String {
        switch support {
        case .yes: "yes"
        case .no: "no"
        case .only(let condition): condition
        }
    }

    private func row(of client: KnownClient) -> [String] {
        let apis: [KnownClient.API: String] = [
            .bilibili: "native", .consul: "Consul", .eureka: "Eureka", .envoy: "xDS", .dns: "DNS",
        ]
        let hasShape = [.array, .object].contains(client.schedules)
        return [
            client.name, apis[client.api] ?? "", text(client.status), text(client.weights),
            client.missingWeight.map { "\($0)" } ?? "", "\(client.emptyList)",
            client.readsOneZone ? "its own" : "all",
            hasShape ? "`\(client.schedules)`" : "\(client.schedules)",
        ]
    }

    @Test func `the table of clients is the one that the warnings come from`() throws {
        let page = try ManualPage("docs/reference/client-settings.md")
        #expect(try page.rows(under: "What each client does") == KnownClient.all.map(row))
    }
}
