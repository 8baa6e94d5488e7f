/// A machine in Consul's maintenance, which has no end and outlives the machine's services.
package struct MachineMaintenance: Sendable {
    package let record: Instance
    package let machine: [UInt8]
    /// The services that it keeps out.
    package let services: [Instance]

    /// The apps with a service that has registered since. A new machine may have got the address.
    package var appsOfNewcomers: Set<AppKey> {
        Set(services.filter { $0.upSince > record.upSince }.map(\.key.app))
    }
}
