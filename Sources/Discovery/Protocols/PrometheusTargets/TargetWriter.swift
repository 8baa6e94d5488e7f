internal import DiscoveryCore
internal import DiscoveryWire

/// Writes instances as targets for Prometheus, which finds them by its `http_sd_configs`.
///
/// The nodes of the registry are left out unless they are asked for: they show no metrics on this
/// port. Instances with status 2 are among the targets: whoever drains an instance wants to see its
/// metrics. An instance may name the place of its metrics in its metadata:
/// `metrics=http://10.0.0.1:9100/path`, or `metrics=none`.
enum TargetWriter {
    /// Nil if the query leaves the instance out, or it shows no metrics.
    static func target(_ instance: Instance, _ query: TargetQuery) -> [UInt8]? {
        guard fits(instance.key, query) else { return nil }
        let content = instance.content.unpacked
        let metrics = content.metadata.last { $0.key.elementsEqual("metrics".utf8) }?.value
        guard let place = Place(metrics, content.addrs, scheme: query.scheme) else { return nil }
        var out: [UInt8] = []
        out.reserveCapacity(512)
        append(instance, content, place, to: &out)
        return out
    }

    private static func fits(_ key: InstanceKey, _ query: TargetQuery) -> Bool {
        func field(_ range: ByteRange) -> ArraySlice<UInt8> { key.packed[range.range] }
        return (query.env.isEmpty || field(key.env).elementsEqual(query.env))
            && (query.zone.isEmpty || field(key.zone).elementsEqual(query.zone))
            && (query.appids.isEmpty
                ? !field(key.appid).elementsEqual(Node.nodesAppID)
                : query.appids.contains { field(key.appid).elementsEqual($0) })
    }

    private static func append(
        _ instance: Instance, _ content: InstanceContent.Parts, _ place: Place,
        to out: inout [UInt8]
    ) {
        out.append(#"{"targets":["#)
        out.append(quoted: place.host.span)
        out.append(#"],"labels":{"__meta_discovery_status":""#)
        out.append(instance.status == .up ? #"up""# : #"waiting""#)
        let key = instance.key
        for (name, range) in [
            ("env", key.env), ("appid", key.appid), ("zone", key.zone), ("hostname", key.hostname),
        ] {
            label("__meta_discovery_\(name)", Array(key.packed[range.range]), to: &out)
        }
        label("__meta_discovery_region", content.region, to: &out)
        label("__meta_discovery_version", content.version, to: &out)
        for entry in content.metadata {
            label(
                "__meta_discovery_metadata_" + TargetWriter.name(entry.key), entry.value, to: &out)
        }
        if let path = place.path { label("__metrics_path__", path, to: &out) }
        for (name, value) in place.parameters.sorted(by: { $0.key < $1.key })
        where TargetWriter.name(Array(name.utf8)) == name {
            label("__param_\(name)", Array(value.utf8), to: &out)
        }
        // Prometheus knows no other scheme, and uses that of its job then.
        if Place.schemes.contains(place.scheme) { label("__scheme__", place.scheme, to: &out) }
        out.append("}}")
    }

    private static func label(_ name: String, _ value: [UInt8], to out: inout [UInt8]) {
        out.append(#",""#)
        out.append(name)
        out.append(#"":"#)
        out.append(quoted: value.span)
    }

    /// Prometheus refuses a whole answer if one label has another character than these.
    private static func name(_ key: [UInt8]) -> String {
        let letters = key.map { byte -> UInt8 in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"):
                byte
            default: UInt8(ascii: "_")
            }
        }
        return String(decoding: letters, as: UTF8.self)
    }

    /// Where an instance shows its metrics.
    private struct Place {
        static let schemes = ["http", "https"].map { Array($0.utf8) }

        /// Without the prefix that marks a port for metrics.
        var scheme: [UInt8]
        var isForMetrics: Bool
        /// host:port.
        var host: [UInt8]
        /// Decoded, because Prometheus encodes it. Nil: the path of the scrape configuration.
        var path: [UInt8]?
        /// The query, decoded. A label can carry one value of a name, if the name fits a label.
        var parameters: [String: String] = [:]

        /// Nil if there is no such place.
        init?(_ metrics: [UInt8]?, _ addrs: [[UInt8]], scheme: [UInt8]) {
            if let metrics {
                guard let place = Place(metrics) else { return nil }
                self = place
                if path == nil { path = Array("/metrics".utf8) }
                return
            }
            let wanted = scheme.isEmpty ? Self.schemes : [scheme]
            let places = addrs.lazy.compactMap { Place($0) }
            let fitting = places.filter { wanted.contains($0.scheme) }
            guard var place = fitting.first(where: \.isForMetrics) ?? fitting.first else {
                return nil
            }
            (place.path, place.parameters) = (nil, [:])
            self = place
        }

        /// Reads `scheme://host:port/path?query#fragment`.
        private init?(_ address: [UInt8]) {
            guard let colon = address.firstIndex(of: UInt8(ascii: ":")),
                address[colon...].starts(with: "://".utf8)
            else { return nil }
            let prefix = PortRole.metricsPrefix.utf8
            isForMetrics = address.starts(with: prefix)
            scheme = Array(address[..<colon].dropFirst(isForMetrics ? prefix.count : 0))
            let rest = address[(colon + 3)...].prefix { $0 != UInt8(ascii: "#") }
            let location = rest.prefix { $0 != UInt8(ascii: "?") }
            host = Array(location.prefix { $0 != UInt8(ascii: "/") })
            if host.isEmpty { return nil }
            let (encoded, query) = (
                Array(location.dropFirst(host.count)), Array(rest.dropFirst(location.count + 1))
            )
            if !encoded.isEmpty {
                // Bytes that are not UTF-8 would make Prometheus refuse all targets.
                path = Array(String(decoding: Percent.decoded(encoded.span), as: UTF8.self).utf8)
            }
            parameters = Dictionary(QueryText.pairs(query.span)) { $1 }
        }
    }
}
