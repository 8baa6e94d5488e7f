package import DiscoveryCore

/// Writes the part of one application in a response to `polls`, if it is a delta.
package enum DeltaWriter {
    package static func append<Failure: Error>(
        _ delta: Delta, of view: AppView, to out: inout [UInt8], _ spill: ViewWriter.Spill<Failure>
    ) throws(Failure) {
        out.append(#"{"base":"\#(delta.base.text)""#)
        for (index, row) in delta.changed.enumerated() {
            out.append(index == 0 ? #","changed":["# : ",")
            ViewWriter.append(row, env: nil, isShaped: true, to: &out)
            if out.count >= RegistryWriter.pieceBytes { try spill(&out) }
        }
        if !delta.changed.isEmpty { out.append("]") }
        for (index, key) in delta.removed.enumerated() {
            out.append(index == 0 ? #","removed":[{"zone":"# : #",{"zone":"#)
            out.append(quoted: key.zone, of: key.packed)
            out.append(#","hostname":"#)
            out.append(quoted: key.hostname, of: key.packed)
            out.append("}")
        }
        if !delta.removed.isEmpty { out.append("]") }
        if delta.hasSchedule {
            out.append(#","scheduler":"#)
            out.append(contentsOf: view.schedule?.encoded ?? Array("null".utf8))
        }
        ViewWriter.appendEnd(of: view, withCursor: true, to: &out)
    }
}
