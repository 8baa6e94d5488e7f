import DiscoveryCore

/// Writes one instance in the field order of bilibili nodes.
enum InstanceWriter {
    /// Room for the names of the fields, the status, five timestamps and a shaped weight.
    private static let fixedBytes = 296 + 8 * JSONBound.integer

    /// The blank instance in the answer -404 to a renewal of an unknown host, as bilibili nodes
    /// send it.
    static let blank = """
        {"region":"","zone":"","env":"","appid":"","hostname":"","addrs":null,"version":"",\
        "metadata":null,"status":0,"reg_timestamp":0,"up_timestamp":0,"renew_timestamp":0,\
        "dirty_timestamp":0,"latest_timestamp":0}
        """

    /// At least as many bytes as `write` appends. Each packed field has two length bytes. Doubled,
    /// they are room enough for its quotes and its comma.
    static func bound(_ instance: Instance, env: [UInt8]?) -> Int {
        let content = instance.shown
        let contentBytes = content.packed.count * (content.isPlain ? 2 : JSONBound.escaped)
        let keyBytes = instance.key.packed.count + (env?.count ?? 0)
        return fixedBytes + contentBytes + keyBytes * JSONBound.escaped
    }

    /// `env`: written instead of the instance's own one, if given. An empty one leaves out the
    /// addresses. `isShaped`: whether a split or a warm-up replaces the weight in the metadata.
    static func write(
        _ instance: Instance, renewed: WallTime, env: [UInt8]?, isShaped: Bool = false,
        to out: inout OutputSpan<UInt8>
    ) {
        let content = instance.shown
        let isPlain = content.isPlain
        let packed = content.packed.span
        var reader = content.reader
        out.write(#"{"region":""#)
        writeField(&reader, packed, isPlain, &out)
        writeKey(instance.key, env, to: &out)
        let version = reader.field(of: packed)
        out.write(#"","addrs":["#)
        let hasAddrs = env?.isEmpty != true
        for index in 0..<reader.count(in: packed) {
            if !hasAddrs {
                _ = reader.field(of: packed)
                continue
            }
            out.append(UInt8(ascii: index == 0 ? "\"" : ","))
            if index > 0 { out.append(UInt8(ascii: "\"")) }
            writeField(&reader, packed, isPlain, &out)
            out.append(UInt8(ascii: "\""))
        }
        out.write(#"],"version":""#)
        write(packed.extracting(version.range), isPlain, &out)
        // Without metadata this is `{}` and not `null`, because clients write into the map.
        out.write(#"","metadata":{"#)
        let shaped = isShaped ? instance.shapedWeight : nil
        if let shaped { write(shaped, of: content, to: &out) }
        for index in 0..<reader.count(in: packed) {
            if shaped != nil, skipWeight(&reader, packed) { continue }
            if index > 0 || shaped != nil { out.append(UInt8(ascii: ",")) }
            out.append(UInt8(ascii: "\""))
            writeField(&reader, packed, isPlain, &out)
            out.append(UInt8(ascii: "\""))
            out.append(UInt8(ascii: ":"))
            out.append(UInt8(ascii: "\""))
            writeField(&reader, packed, isPlain, &out)
            out.append(UInt8(ascii: "\""))
        }
        writeNumbers(instance, renewed, to: &out)
    }

    private static func write(
        _ weight: ShapedWeight, of content: InstanceContent, to out: inout OutputSpan<UInt8>
    ) {
        out.write(#""weight":""#)
        out.write(weight.value)
        out.write(#"","discovery.weight":""#)
        out.write(content.value(for: "weight").flatMap { Balancing.validWeight($0.span) } ?? 0)
        out.append(UInt8(ascii: " "))
        out.write(weight.value)
        out.append(UInt8(ascii: "\""))
    }

    /// Passes the next entry of the metadata if a shaped weight replaces it.
    private static func skipWeight(_ reader: inout InstanceContent.Reader, _ packed: Span<UInt8>)
        -> Bool
    {
        var ahead = reader
        let key = packed.extracting(ahead.field(of: packed).range)
        guard key.holds("weight") || key.holds(ShapedWeight.markKey) else { return false }
        _ = ahead.field(of: packed)
        reader = ahead
        return true
    }

    private static func writeKey(
        _ key: InstanceKey, _ env: [UInt8]?, to out: inout OutputSpan<UInt8>
    ) {
        let packed = key.packed.span
        // Each field comes after its length byte, in the order env, appid, zone, hostname.
        let appid = 1 &+ Int(packed[0])
        let zone = appid &+ 1 &+ Int(packed[appid])
        let hostname = zone &+ 1 &+ Int(packed[zone])
        out.write(#"","zone":""#)
        writeName(packed.extracting(zone &+ 1..<hostname), to: &out)
        out.write(#"","env":""#)
        if let env {
            out.writeEscaped(env.span)
        } else {
            writeName(packed.extracting(1..<appid), to: &out)
        }
        out.write(#"","appid":""#)
        writeName(packed.extracting(appid &+ 1..<zone), to: &out)
        out.write(#"","hostname":""#)
        writeName(packed.extracting(hostname &+ 1..<packed.count), to: &out)
    }

    private static func writeNumbers(
        _ instance: Instance, _ renewed: WallTime, to out: inout OutputSpan<UInt8>
    ) {
        out.write(#"},"status":"#)
        out.append(UInt8(ascii: "0") + instance.status.rawValue)
        out.write(#","reg_timestamp":"#)
        out.write(instance.registered.nanoseconds)
        out.write(#","up_timestamp":"#)
        out.write(instance.upSince.nanoseconds)
        out.write(#","renew_timestamp":"#)
        out.write(renewed.nanoseconds)
        out.write(#","dirty_timestamp":"#)
        out.write(instance.version.rawValue)
        out.write(#","latest_timestamp":"#)
        out.write(instance.version.rawValue)
        out.append(UInt8(ascii: "}"))
    }

    @inline(__always)
    private static func writeField(
        _ reader: inout InstanceContent.Reader, _ packed: Span<UInt8>, _ isPlain: Bool,
        _ out: inout OutputSpan<UInt8>
    ) {
        write(packed.extracting(reader.field(of: packed).range), isPlain, &out)
    }

    @inline(__always)
    private static func write(
        _ bytes: Span<UInt8>, _ isPlain: Bool, _ out: inout OutputSpan<UInt8>
    ) {
        if isPlain { out.write(bytes) } else { out.writeEscaped(bytes) }
    }

    /// Names are nearly always plain: one pass without a branch per byte, then a copy.
    @inline(__always)
    private static func writeName(_ bytes: Span<UInt8>, to out: inout OutputSpan<UInt8>) {
        var marks: UInt8 = 0
        for index in 0..<bytes.count { marks |= bytes[index].escapeMark }
        write(bytes, marks == 0, &out)
    }
}
