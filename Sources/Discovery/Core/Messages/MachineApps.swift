/// The apps that have an instance on each machine, which tells whose program a consumer is.
package struct MachineApps: Sendable {
    /// By `EvacuationIndex.hash` of a machine's name: how many instances each app has there.
    private var table: [UInt64: [AppKey: Int]] = [:]

    package init() {}

    package var byteCount: Int { table.count * 200 }

    package mutating func apply(_ diff: CatalogDiff) {
        for app in diff.apps where !EvacuationIndex.isInternal(app.key.packed.span) {
            for change in app.changes {
                count(change.old, of: app.key, by: -1)
                count(change.new, of: app.key, by: 1)
            }
        }
    }

    private mutating func count(_ instance: Instance?, of app: AppKey, by difference: Int) {
        guard let instance else { return }
        EvacuationIndex.forEachMachine(of: instance.key, instance.content) { machine in
            let count = (table[machine]?[app] ?? 0) + difference
            table[machine, default: [:]][app] = count > 0 ? count : nil
            if table[machine]?.isEmpty == true { table[machine] = nil }
        }
    }

    /// The name decides if an instance has it, because many machines may share an address.
    func apps(of consumer: Consumer) -> some Collection<AppKey> {
        (consumer.machines.lazy.compactMap { table[$0] }.first ?? [:]).keys
    }
}
