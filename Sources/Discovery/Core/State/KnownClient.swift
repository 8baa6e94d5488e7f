/// What one kind of client makes of a list. All warnings about clients come from `all`, and a test
/// holds the table in docs/reference/client-settings.md to it.
package struct KnownClient: Equatable, Sendable {
    /// The raw values are the names of protocols in the list of consumers.
    package enum API: String, Sendable { case bilibili, consul, eureka, envoy, dns }

    package enum Support: Equatable, Sendable {
        case yes, no
        /// The text begins with "with" or "if".
        case only(String)
    }

    package enum EmptyList: Sendable { case taken, ignored }

    package enum Schedules: Sendable {
        /// The client reads the field `scheduler` in this shape.
        case array, object
        /// The node or the library works the schedule into the list and its weights.
        case applied
        case ignored
    }

    package let name: String
    package let api: API
    /// Whether the client sends no requests to the instances that are out of traffic.
    package var status = Support.yes
    package let weights: Support
    /// What the client takes for a missing weight; nil if it gets a weight for every instance, or
    /// uses none.
    package var missingWeight: Int64?
    package var emptyList = EmptyList.taken
    package var readsOneZone = false
    package let schedules: Schedules

    package static let all: [KnownClient] = [
        .init(
            name: "the Swift library", api: .bilibili, weights: .yes, missingWeight: 10,
            schedules: .applied),
        .init(
            name: "the Go SDK", api: .bilibili, weights: .only("if its balancer does"),
            missingWeight: 10, emptyList: .ignored, schedules: .array),
        .init(
            name: "kratos v0.3 to v1", api: .bilibili, weights: .only("with `wrr`"),
            missingWeight: 10, emptyList: .ignored, schedules: .object),
        .init(
            name: "kratos v2", api: .bilibili, weights: .only("with `wrr`"), missingWeight: 100,
            emptyList: .ignored, readsOneZone: true, schedules: .ignored),
        .init(
            name: "the Python SDK", api: .bilibili, weights: .no, readsOneZone: true,
            schedules: .ignored),
        .init(name: "brpc", api: .bilibili, weights: .no, schedules: .ignored),
        .init(
            name: "Spring", api: .consul, status: .only("with `query-passing`"),
            weights: .only("with `weighted`"), missingWeight: 1, schedules: .applied),
        .init(
            name: "kratos v2", api: .consul, weights: .only("with `wrr`"), missingWeight: 100,
            emptyList: .ignored, schedules: .applied),
        .init(name: "APISIX, Fabio and Traefik", api: .consul, weights: .no, schedules: .applied),
        .init(
            name: "Spring", api: .eureka, weights: .only("with `weighted`"), missingWeight: 1,
            schedules: .ignored),
        .init(
            name: "kratos v2", api: .eureka, weights: .only("with `wrr`"), missingWeight: 100,
            emptyList: .ignored, schedules: .ignored),
        .init(name: "APISIX", api: .eureka, weights: .yes, missingWeight: 100, schedules: .ignored),
        .init(
            name: "go-kit", api: .eureka, status: .no, weights: .no, emptyList: .ignored,
            schedules: .ignored),
        .init(name: "Envoy and gRPC", api: .envoy, weights: .yes, schedules: .applied),
        .init(
            name: "HAProxy with SRV records", api: .dns,
            weights: .only("if they differ by at most 256 times"), schedules: .applied),
        .init(name: "readers of A and AAAA records", api: .dns, weights: .no, schedules: .applied),
    ]

    /// Such as "Spring and kratos v2"; nil if no client fits.
    package static func names(where fits: (KnownClient) -> Bool) -> String? {
        var names: [String] = []
        for client in all where fits(client) && !names.contains(client.name) {
            names.append(client.name)
        }
        guard let last = names.popLast() else { return nil }
        return names.isEmpty ? last : "\(names.joined(separator: ", ")) and \(last)"
    }
}

// MARK: Warnings

extension KnownClient {
    /// `apps`: how many apps lose the zone.
    static func warning(emptying zone: [UInt8], apps: Int = 1) -> String {
        let keeping = names { $0.readsOneZone && $0.emptyList == .ignored }
        let losing = names { $0.readsOneZone && $0.emptyList == .taken }
        let effects = [
            keeping.map { "\($0) keeps calling the instances that it has" },
            losing.map { "\($0) gets an empty list" },
        ]
        return "zone \(String(decoding: zone, as: UTF8.self)) is left without an instance"
            + (apps > 1 ? " of \(apps) apps" : "")
            + ", so its callers use other zones. Clients that read only their own zone cannot: "
            + effects.compactMap(\.self).joined(separator: ", and ")
    }

    static var warningOfEmptyApp: String {
        "clients that ignore an empty list keep calling the instance: "
            + (names { $0.emptyList == .ignored } ?? "")
    }
}
