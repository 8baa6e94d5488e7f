package import DiscoveryCore

/// Writes the answer to `fetch/all`. Instances are grouped by appid alone, over all envs, as
/// bilibili nodes do.
package enum RegistryWriter {
    /// A piece ends after this many bytes, so that it fits into a cache of the processor.
    package static let pieceBytes = 256 * 1024

    /// Sorts the instances, which takes too long for the node's queue. A large registry takes
    /// hundreds of megabytes, so `spill` is called for each piece; see `ViewWriter.Spill`.
    package static func append<Failure: Error>(
        _ view: RegistryView, as format: ResponseFormat = .plain, to out: inout [UInt8],
        every pieceBytes: Int = RegistryWriter.pieceBytes, _ spill: ViewWriter.Spill<Failure>
    ) throws(Failure) {
        let isAsRegistered = format == .registered
        var last: InstanceKey?
        out.append(ResponseWriter.dataHead + "{")
        for row in view.listed(andUnlisted: format != .plain, { _ in true }) {
            let key = row.instance.key
            if let last, last.packed[last.appid.range] == key.packed[key.appid.range] {
                out.append(",")
            } else {
                if last != nil { out.append("],") }
                out.append(quoted: key.appid, of: key.packed)
                out.append(":[")
            }
            let instance = isAsRegistered ? row.instance.asRegistered : row.instance
            out.append(addingCapacity: InstanceWriter.bound(instance, env: nil)) { out in
                InstanceWriter.write(instance, renewed: row.renewed, env: nil, to: &out)
            }
            last = key
            if out.count >= pieceBytes { try spill(&out) }
        }
        out.append(last == nil ? "}}" : "]}}")
    }
}

extension RegistryView {
    /// The rows that fit, in the order of bilibili nodes. An instance that was cancelled and
    /// registered again while the registry was being copied is there twice. Only the newer row
    /// counts.
    package func listed(andUnlisted: Bool = false, _ fits: (InstanceKey) -> Bool) -> [Row] {
        let sorted = (andUnlisted ? rows + unlisted : rows).filter { fits($0.instance.key) }
            .sorted { $0.instance.key.precedes(before: $1.instance.key) }
        var rows: [Row] = []
        rows.reserveCapacity(sorted.count)
        for row in sorted {
            guard let last = rows.last?.instance, last.key == row.instance.key else {
                rows.append(row)
                continue
            }
            if last.version < row.instance.version { rows[rows.count - 1] = row }
        }
        return rows
    }
}
