internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The bytes about one app, which all native responses about it share.
enum AppFragment {
    struct Style: OptionSet, Hashable {
        let rawValue: Int

        static let asArray = Style(rawValue: 1)
        static let withCursor = Style(rawValue: 2)
        /// The times of heartbeats are the view's. Otherwise they may be `AppView.ageMax` older.
        static let withRenewals = Style(rawValue: 4)
        /// The metadata has the weights of a split or a warm-up. A fetch keeps the own weights:
        /// tools write back what they have fetched, and brpc reconnects at any change of metadata.
        static let shaped = Style(rawValue: 8)
        /// Each instance has an empty env and no addresses.
        static let withoutAddresses = Style(rawValue: 16)
        /// See `ViewWriter.frame`.
        static let forEitherShape = Style(rawValue: 32)
    }

    /// With the app, all that the rows of a list follow from.
    private enum Rows: ListForm {
        case zone([UInt8], statuses: UInt8, env: [UInt8]?, Style)
        case balance([UInt8]?)

        var byteCount: Int { 0 }
    }

    case list(Style)
    /// The list after a comma and the name of its app.
    case member(Style)
    /// For callers in this zone; see `AppView.decision`.
    case balance([UInt8]?)

    var key: FragmentKey {
        switch self {
        case .balance(let zone): FragmentKey(form: 0, name: zone)
        case .list(let style): FragmentKey(form: 1 + style.rawValue)
        case .member(let style): FragmentKey(form: -1 - style.rawValue)
        }
    }

    func append(of view: AppView, to body: inout ResponseBody) throws(MemoryShortage) {
        try body.append(key, of: view) { body throws(MemoryShortage) in
            switch (self, view.delta) {
            case (.member(let style), _):
                ViewWriter.appendName(of: view, to: &body.bytes)
                try Self.list(style).append(of: view, to: &body)
                body.joinIfSmall()
            case (.balance(let zone), _): try Self.appendBalance(of: view, for: zone, to: &body)
            case (.list(let style), nil): try Self.appendList(of: view, style, to: &body)
            case (.list, let delta?):
                try body.stream { out, spill throws(MemoryShortage) in
                    try DeltaWriter.append(delta, of: view, to: &out, spill)
                }
            }
        }
    }

    private static func appendList(of view: AppView, _ style: Style, to body: inout ResponseBody)
        throws(MemoryShortage)
    {
        let frame = ViewWriter.frame(
            of: view, shape: style.contains(.asArray) ? .array : .byZone,
            readsEitherShape: style.contains(.forEitherShape),
            withCursor: style.contains(.withCursor))
        let env = style.contains(.withoutAddresses) ? [] : view.env
        let period = style.contains(.withRenewals) ? nil : (view.made - Instant(0)) / AppView.ageMax
        for (before, zone) in frame.zones {
            let rows = zone.rows
            let form = Rows.zone(
                zone.name, statuses: view.statuses, env: env,
                style.intersection([.withRenewals, .shaped]))
            body.bytes += before
            try append(
                rows.map { ListRow($0.instance, variant: period ?? $0.renewed.nanoseconds) },
                of: view, as: form, to: &body
            ) { ViewWriter.append(rows[$0], env: env, isShaped: style.contains(.shaped), to: &$1) }
        }
        body.bytes += frame.end
    }

    private static func appendBalance(
        of view: AppView, for zone: [UInt8]?, to body: inout ResponseBody
    ) throws(MemoryShortage) {
        let balanced = view.balanced(for: zone ?? [])
        BalanceWriter.appendStart(of: balanced, to: &body.bytes)
        try append(
            balanced.rows.map { ListRow($0.instance, variant: $0.weight) }, of: view,
            as: .balance(zone), to: &body
        ) { BalanceWriter.append(balanced.rows[$0], to: &$1) }
        BalanceWriter.appendEnd(of: balanced, latest: view.latest, to: &body.bytes)
    }

    /// An app that fits into one block is written anew, which costs less than keeping it.
    private static func append(
        _ rows: [ListRow], of view: AppView, as form: Rows, to body: inout ResponseBody,
        write: (Int, inout [UInt8]) -> Void
    ) throws(MemoryShortage) {
        guard view.byteCount > EncodedList<Int>.blockBytesMax else {
            for index in rows.indices {
                if index > 0 { body.bytes.append(",") }
                write(index, &body.bytes)
            }
            return
        }
        var items = try body.items(of: rows, in: view.app, as: form) { index in
            var bytes: [UInt8] = []
            write(index, &bytes)
            return (0, bytes)
        }
        try items.append(to: &body)
    }
}
