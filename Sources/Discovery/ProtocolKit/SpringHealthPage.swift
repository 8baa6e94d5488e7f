/// Spring's `/actuator/health` by default includes the registry: whether the one node that the app
/// knows responds, and with Eureka the app's own status there. A check of that page can therefore
/// take a healthy app out of traffic, and keep it out.
package enum SpringHealthPage {
    private static let path = "/actuator/health"

    /// Nil unless one of the declared checks calls that page.
    package static func warning(about declarations: [String]) -> String? {
        let targets = declarations.map { $0.utf8.prefix { !" #?".utf8.contains($0) } }
        guard targets.contains(where: { $0.suffix(path.utf8.count).elementsEqual(path.utf8) })
        else { return nil }
        return "a check calls \(path), which by default fails whenever Spring finds a fault in "
            + "the registry; set management.endpoint.health.probes.enabled=true, and check "
            + "\(path)/readiness"
    }
}
