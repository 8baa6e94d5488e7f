internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire

/// The instances in the `data` of fetchs or polls.
struct InstanceTable {
    private var table: TextTable
    /// The states of the instances by app. Apps without instances are left out.
    private(set) var states: [String: [String]] = [:]
    private let appsFailingOpen: [String]

    init(_ data: JSONTree, _ known: InstanceStates) {
        let notServing = known.all
        let hasLiveness = notServing.contains { $0["liveness"].text != Liveness.healthy.name }
        let failingOpen = notServing.filter { $0["failing_open"] == .boolean(true) }
        appsFailingOpen = Set(failingOpen.map { $0["appid"].text }).sorted()
        let instances = data.members.flatMap(\.value.instancesByZone).flatMap(\.value.items)
        let hasHealth = instances.contains { !$0["metadata"][Health.markKey].text.isEmpty }
        var head = ["APP", "ZONE", "HOSTNAME", "STATUS", "WEIGHT", "VERSION", "ADDRS"]
        if hasLiveness { head.append("LIVENESS") }
        if hasHealth { head.append("HEALTH") }
        table = TextTable(head)
        for app in data.members {
            for zone in app.value.instancesByZone {
                for instance in zone.value.items {
                    let (isUp, state) = (instance["status"].integer == 1, known.state(of: instance))
                    states[app.name, default: []].append(state)
                    let health = Self.orDash(instance["metadata"][Health.markKey].text)
                    var cells = [
                        app.name, zone.name, instance["hostname"].text,
                        isUp ? "up" : state,
                        Self.orDash(instance["metadata"]["weight"].text),
                        Self.orDash(instance["version"].text),
                        instance["addrs"].items.map(\.text).joined(separator: " "),
                    ]
                    if hasLiveness { cells.append(known.liveness(of: instance)) }
                    if hasHealth { cells.append(health) }
                    table.add(cells)
                }
            }
        }
    }

    private static func orDash(_ text: String) -> String { text.isEmpty ? "-" : text }

    /// Prints nothing, not even a head, if there are no instances.
    func show() throws(CommandFailure) {
        if !states.isEmpty { try table.show() }
        for appID in appsFailingOpen {
            StandardStream.error.write(line: Message.shown(InstanceStory.failingOpen(appID)))
        }
    }
}
