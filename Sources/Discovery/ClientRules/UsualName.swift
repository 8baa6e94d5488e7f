internal import DiscoveryModel

/// The hostname of an instance that has been given none.
package enum UsualName {
    /// `MACHINE:PORT`, so that each copy on a machine keeps its name, and thus its drain, in
    /// whatever order the copies start.
    package static func of(addresses: [String], on machine: String) -> String {
        let port = addresses.first.flatMap { URLParts(Array($0.utf8)) }?.port
        return port.map { "\(machine):\($0)" } ?? machine
    }
}
