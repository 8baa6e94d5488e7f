package import DiscoveryCore

/// Writes the answer to balance, which bilibili nodes do not have: the instances that a caller is
/// to use, with final weights, for programs that cannot calculate them.
package enum BalanceWriter {
    /// `spill`: see `ViewWriter.appendFragment`.
    package static func append<Failure: Error>(
        _ view: AppView, zone: [UInt8], to out: inout [UInt8], _ spill: ViewWriter.Spill<Failure>
    ) throws(Failure) {
        let balanced = view.balanced(for: zone)
        out.append(ResponseWriter.dataHead)
        out.append(#"{"basis":""#)
        out.append(name(of: balanced.basis))
        out.append(#"","instances":["#)
        var total: Int64 = 0
        for (index, row) in balanced.rows.enumerated() {
            if index > 0 { out.append(",") }
            append(row, to: &out)
            total += row.weight
            if out.count >= RegistryWriter.pieceBytes { try spill(&out) }
        }
        out.append(#"],"total_weight":"#)
        out.append(number: total)
        out.append(#","latest_timestamp":"#)
        out.append(number: view.latest)
        out.append("}}")
    }

    private static func name(of basis: Balancing.Basis) -> String {
        switch basis {
        case .schedule: "scheduler"
        case .ownZone: "own_zone"
        case .allZones: "all_zones"
        }
    }

    private static func append(_ row: Balanced.Row, to out: inout [UInt8]) {
        let (key, content) = (row.instance.key, row.instance.content.unpacked)
        out.append(#"{"zone":"#)
        out.append(quoted: key.zone, of: key.packed)
        out.append(#","hostname":"#)
        out.append(quoted: key.hostname, of: key.packed)
        out.append(#","addrs":"#)
        out.append(list: content.addrs)
        out.append(#","version":"#)
        out.append(quoted: content.version.span)
        out.append(#","metadata":"#)
        out.append(object: content.metadata)
        out.append(#","weight":"#)
        out.append(number: row.weight)
        out.append("}")
    }
}
