import DiscoveryCore

/// The parameters that a request may have, with their names in requests. Others are skipped.
enum FieldName: UInt8, CaseIterable {
    case region, zone, env, appid, hostname, addrs, version, metadata, status, color
    case latest, dirty, setTimestamp, replication, fromZone, format
    case seconds, reason, force, since, allZones, cursor
    case callers, shares, spillOver, allApps, machine, revoke, dryRun, kind, of, by
    case weight, lease, check

    static let count = FieldName.allCases.count

    var index: Int { Int(rawValue) }

    var text: String {
        switch self {
        case .region: "region"
        case .zone: "zone"
        case .env: "env"
        case .appid: "appid"
        case .hostname: "hostname"
        case .addrs: "addrs"
        case .version: "version"
        case .metadata: "metadata"
        case .status: "status"
        case .color: "color"
        case .latest: "latest_timestamp"
        case .dirty: "dirty_timestamp"
        case .setTimestamp: "set_timestamp"
        case .replication: "replication"
        case .fromZone: "from_zone"
        case .format: "format"
        case .seconds: "seconds"
        case .reason: "reason"
        case .force: "force"
        case .since: "since"
        case .allZones: "all_zones"
        case .cursor: "cursor"
        case .callers: "callers"
        case .shares: "shares"
        case .spillOver: "spill_over"
        case .allApps: "all_apps"
        case .machine: "machine"
        case .revoke: "revoke"
        case .dryRun: "dry_run"
        case .kind: "kind"
        case .of: "of"
        case .by: "by"
        case .weight: "weight"
        case .lease: "lease"
        case .check: "check"
        }
    }

    /// The error message if the parameter is missing.
    var missing: String {
        switch self {
        case .env: "env is required; most clients take it from the variable DEPLOY_ENV"
        case .zone: "zone is required; most clients take it from the variable ZONE"
        default: "\(text) is required"
        }
    }
}

/// A name of up to 16 bytes in two integers, so that names are compared without a loop or a
/// `String`. Of a longer name the last 16 bytes and the length are kept: no known name is so long.
struct ShortName: Equatable {
    private var low: UInt64 = 0
    private var high: UInt64 = 0
    private(set) var count = 0

    init() {}

    init(_ text: String) {
        for byte in text.utf8 { append(byte) }
    }

    init(lowercasing bytes: [UInt8]) {
        for byte in bytes { append(byte.lowercased) }
    }

    /// `bytes`: 16 of them, as they lie in memory.
    @inline(__always)
    init(first count: Int, of bytes: UInt128) {
        let all = count == 0 ? 0 : bytes.bigEndian &>> (128 &- 8 &* count)
        (low, high) = (UInt64(truncatingIfNeeded: all), UInt64(truncatingIfNeeded: all &>> 64))
        self.count = count
    }

    @inline(__always)
    mutating func append(_ byte: UInt8) {
        high = high &<< 8 | low &>> 56
        low = low &<< 8 | UInt64(byte)
        count &+= 1
    }

    /// For error messages.
    var quoted: String {
        let all = UInt128(high) << 64 | UInt128(low)
        let bytes = (0..<min(count, 16)).reversed().map {
            UInt8(truncatingIfNeeded: all >> (8 * $0))
        }
        return (count > 16 ? "..." : "") + Message.quote(bytes.span)
    }

    var hash: Int {
        let mixed = (low ^ (high &* 0x9E37_79B9_7F4A_7C15)) &* 0xA076_1D64_78BD_642F
        return Int(truncatingIfNeeded: mixed &>> 58)
    }
}

/// Finds a `FieldName` by its bytes: open addressing over 64 places.
struct FieldTable {
    private struct Place {
        var name = ShortName()
        var field: FieldName?
    }

    private var places = [Place](repeating: Place(), count: 64)

    init() {
        for field in FieldName.allCases {
            let name = ShortName(field.text)
            var index = name.hash
            while places[index].field != nil { index = (index + 1) & 63 }
            places[index] = Place(name: name, field: field)
        }
    }

    @inline(__always)
    func find(_ name: ShortName) -> FieldName? {
        var index = name.hash & 63
        while let field = places[index].field {
            if places[index].name == name { return field }
            index = (index &+ 1) & 63
        }
        return nil
    }
}
