internal import DiscoveryModel

extension Registration {
    /// `metadata` with the entries that declare `checks` and `lease`.
    var declaredMetadata: [String: String] {
        var all = metadata
        if let lease { all[Declarations.leaseKey] = lease.declared }
        for (index, check) in checks.enumerated() {
            all[Declarations.checkKey(at: index)] = check.declaration
        }
        return all
    }

    /// The longest time between two renewals that the declarations allow.
    var renewIntervalMax: Duration? {
        let declared = Declarations(
            metadata: declaredMetadata.map { .init(key: Array($0.utf8), value: Array($1.utf8)) },
            addresses: addresses.map { Array($0.utf8) })
        return declared.renewalInterval.map { .nanoseconds($0.nanoseconds) }
    }
}
