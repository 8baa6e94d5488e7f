import DiscoveryCore

/// Writes the answers to drain, undrain and drains, which Go nodes do not have.
enum DrainWriter {
    static func append(_ report: DrainReport, to out: inout [UInt8]) {
        out.append(ResponseWriter.dataHead)
        appendKey(report.key, to: &out)
        out.append(#","end_timestamp":"#)
        out.append(number: report.end)
        out.append(#","told":"#)
        out.append(list: report.told.map { Array($0.utf8) })
        out.append(#","untold":"#)
        out.append(list: report.untold.map { Array($0.utf8) })
        if let isStored = report.isStored { out.append(#","stored":\#(isStored)"#) }
        if !report.warnings.isEmpty {
            out.append(#","warnings":"#)
            out.append(list: report.warnings.map { Array($0.utf8) })
        }
        out.append("}}")
    }

    static func append(_ drains: [DrainEntry], to out: inout [UInt8]) {
        out.append(ResponseWriter.dataHead + "[")
        for (index, entry) in drains.enumerated() {
            if index > 0 { out.append(",") }
            appendKey(entry.key, to: &out)
            out.append(#","status":"#)
            out.append(number: Int64(entry.status?.rawValue ?? 0))
            out.append(#","reason":"#)
            out.append(quoted: entry.drain.reason.span)
            out.append(#","author":"#)
            out.append(quoted: entry.drain.author.span)
            out.append(#","begin_timestamp":"#)
            out.append(number: entry.begin)
            out.append(#","end_timestamp":"#)
            out.append(number: entry.end)
            out.append("}")
        }
        out.append("]}")
    }

    /// Writes the fields of the key, and leaves the object open.
    private static func appendKey(_ key: InstanceKey, to out: inout [UInt8]) {
        let fields = [("{\"zone\":", key.zone), (",\"env\":", key.env)]
        for (name, field) in fields + [
            (",\"appid\":", key.appid), (",\"hostname\":", key.hostname),
        ] {
            out.append(name)
            out.append(quoted: field, of: key.packed)
        }
    }
}
