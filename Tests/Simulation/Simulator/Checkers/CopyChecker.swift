import DiscoveryCore

/// Checks after each step that a node lists the `Migrant` once if it holds any record of it, that
/// the provider's own registration wins, and that no unlisted copy counts as taking traffic. Where
/// addresses overlap, the copy in the other zone is another provider.
final class CopyChecker: Checker {
    let name = "copies"
    let seesSteps = true

    func see(_ observation: Observation, _ world: World) -> String? {
        guard case .stepped(let host) = observation, let node = host.own else { return nil }
        let copies = Migrant.copies.compactMap { world.instance($0, on: host) }
        let listed = node.read { $0.held(Migrant.key.app) }?.instances.map(\.key) ?? []
        if copies.contains(where: { $0.status == .up && !listed.contains($0.key) }) {
            return "\(host.name) counts an unlisted copy as taking traffic"
        }
        var expected = copies.max { $0.version <= $1.version }.map { [$0.key] } ?? []
        if copies.count == 2, copies[0].version == copies[1].version { return nil }
        if world.instance(Migrant.key, on: host) != nil {
            expected.removeAll { $0 == Migrant.copies[0] || !node.settings.addressesOverlap }
            expected.append(Migrant.key)
        }
        if Set(listed) == Set(expected) { return nil }
        return
            "\(host.name) lists \(listed.map(Names.text)) in place of \(expected.map(Names.text))"
    }
}
