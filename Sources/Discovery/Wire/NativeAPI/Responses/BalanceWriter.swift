package import DiscoveryCore

/// Writes the answer to balance, which bilibili nodes do not have: the instances that a caller is
/// to use, with final weights, for programs that cannot calculate them.
package enum BalanceWriter {
    static func append(_ view: AppView, zone: [UInt8], to out: inout [UInt8]) {
        let balanced = view.balanced(for: zone)
        appendStart(of: balanced, to: &out)
        for (index, row) in balanced.rows.enumerated() {
            if index > 0 { out.append(",") }
            append(row, to: &out)
        }
        appendEnd(of: balanced, latest: view.latest, to: &out)
    }

    package static func appendStart(of balanced: Balanced, to out: inout [UInt8]) {
        out.append(ResponseWriter.dataHead)
        out.append(#"{"basis":"\#(name(of: balanced.basis))","instances":["#)
    }

    package static func appendEnd(of balanced: Balanced, latest: Int64, to out: inout [UInt8]) {
        out.append(#"],"total_weight":"#)
        out.append(number: balanced.rows.reduce(0) { $0 + $1.weight })
        out.append(#","latest_timestamp":"#)
        out.append(number: latest)
        out.append("}}")
    }

    private static func name(of basis: Balancing.Basis) -> String {
        switch basis {
        case .schedule: "scheduler"
        case .ownZone: "own_zone"
        case .allZones: "all_zones"
        }
    }

    package static func append(_ row: Balanced.Row, to out: inout [UInt8]) {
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
