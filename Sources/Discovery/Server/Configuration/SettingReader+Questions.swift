internal import DiscoveryCore
internal import DiscoveryPlatform

/// One question per kind of value. Each notes the answer as the value in effect.
extension SettingReader {
    mutating func integer(
        _ key: String, default standard: Int, in range: ClosedRange<Int>,
        because reason: String = ""
    ) -> Int {
        let allowed = Rule.range(range) + (reason.isEmpty ? "" : " (\(reason))")
        let value = ask(key, default: standard, allowed: allowed) { value in
            guard case .integer(let number) = value, range.contains(number) else { return nil }
            return number
        }
        note(key, "\(value)")
        return value
    }

    mutating func integer(_ key: String, _ value: inout Int, in range: ClosedRange<Int>) {
        value = integer(key, default: value, in: range)
    }

    /// Reads whole seconds.
    mutating func seconds(_ key: String, _ value: inout TimeSpan, in range: ClosedRange<Int>) {
        let seconds = integer(key, default: Int(value / TimeSpan.second), in: range)
        value = Int64(seconds) * TimeSpan.second
    }

    /// Reads whole milliseconds.
    mutating func milliseconds(_ key: String, _ value: inout TimeSpan, in range: ClosedRange<Int>) {
        let milliseconds = integer(key, default: Int(value / TimeSpan.millisecond), in: range)
        value = Int64(milliseconds) * TimeSpan.millisecond
    }

    mutating func boolean(_ key: String, default standard: Bool) -> Bool {
        let value = ask(key, default: standard, allowed: Rule.boolean) { value in
            guard case .boolean(let flag) = value else { return nil }
            return flag
        }
        note(key, "\(value)")
        return value
    }

    /// A duration as Go reads it, such as `"1.5s"`. Returns milliseconds.
    mutating func duration(
        _ key: String, default standard: Int, in range: ClosedRange<Int>
    ) -> Int {
        let allowed =
            "\(Rule.duration), from \(DurationText.text(milliseconds: range.lowerBound)) to "
            + DurationText.text(milliseconds: range.upperBound)
        let value = ask(key, default: standard, allowed: allowed) { value in
            guard case .string(let text) = value,
                let nanoseconds = GoDuration.nanoseconds(text),
                case let milliseconds = Int(nanoseconds / 1_000_000), range.contains(milliseconds)
            else { return nil }
            return milliseconds
        }
        note(key, "\"\(DurationText.text(milliseconds: value))\"")
        return value
    }

    /// A day, without quotes; nil: none.
    mutating func day(_ key: String) -> CalendarDay? {
        let value = ask(key, default: CalendarDay?.none, allowed: Rule.day) { value in
            guard case .day(let day) = value else { return nil }
            return .some(day)
        }
        if let value { note(key, "\(value)") }
        return value
    }

    mutating func choice<Choice: RawRepresentable & CaseIterable>(
        _ key: String, default standard: Choice
    ) -> Choice where Choice.RawValue == String {
        let allowed = Rule.choice(Choice.allCases.map(\.rawValue))
        let value = ask(key, default: standard, allowed: allowed) { value in
            guard case .string(let text) = value else { return nil }
            return Choice(rawValue: text.lowercased())
        }
        note(key, "\"\(value.rawValue)\"")
        return value
    }

    /// Begins a path that is relative to the configuration file, and not to the working directory.
    static let besideFile = "{config}/"

    /// A place on disk, or "" for none.
    mutating func path(_ key: String, default standard: String = "") -> String {
        let folder = origin.lastIndex(of: "/").map { String(origin[...$0]) } ?? "./"
        let value = ask(key, default: standard, allowed: Rule.path) { value in
            guard case .string(let text) = value, !text.utf8.contains(0) else { return nil }
            guard text.hasPrefix(Self.besideFile) else { return text }
            return folder + text.dropFirst(Self.besideFile.count)
        }
        note(key, SettingValue.quoted(value))
        return value
    }

    /// A name of a zone, an environment or a host. An empty one counts as none.
    mutating func name(_ key: String, default standard: String) -> String {
        let value = ask(key, default: standard, allowed: Rule.name) { value in
            guard case .string(let text) = value, Self.isName(text) else { return nil }
            return text.isEmpty ? standard : text
        }
        note(key, "\"\(value)\"")
        return value
    }

    /// A required name. An empty one is noted as a problem.
    mutating func requiredName(
        _ key: String, default standard: String = "", elsewhere: String
    ) -> String {
        let problemsBefore = problems.count
        let value = name(key, default: standard)
        if value.isEmpty, problems.count == problemsBefore {
            noteMissing(key, elsewhere: elsewhere)
        }
        return value
    }

    mutating func endpoint(_ key: String, default standard: ServerAddress) -> ServerAddress {
        guard let value = endpointIfPresent(key) else {
            note(key, "\"\(standard)\"")
            return standard
        }
        return value
    }

    mutating func endpointIfPresent(_ key: String) -> ServerAddress? {
        let value = ask(key, default: ServerAddress?.none, allowed: Rule.address) { value in
            guard case .string(let text) = value, let endpoint = ServerAddress(text) else {
                return nil
            }
            return .some(endpoint)
        }
        if let value { note(key, "\"\(value)\"") }
        return value
    }

    /// An address, or "" for none.
    mutating func optionalEndpoint(_ key: String, default standard: ServerAddress?)
        -> ServerAddress?
    {
        let allowed = "\(Rule.address), or \"\" for none"
        let value = ask(key, default: standard, allowed: allowed) { value in
            guard case .string(let text) = value else { return nil }
            if text.isEmpty { return .some(nil) }
            return ServerAddress(text).map { .some($0) }
        }
        note(key, value.map { "\"\($0)\"" } ?? "\"\"")
        return value
    }

    mutating func endpoints(_ key: String, countMax: Int) -> [ServerAddress] {
        let allowed = "\(Rule.addresses), \(Rule.count(countMax, of: "of them"))"
        let value = ask(key, default: [], allowed: allowed) { value in
            Self.endpoints(value, countMax: countMax)
        }
        note(key, Self.text(value))
        return value
    }

    mutating func addressRanges(_ key: String, countMax: Int) -> [AddressRange] {
        list(key, countMax: countMax, allowed: Rule.addressRanges, reading: AddressRange.init)
    }

    /// A list of texts. It may be long, so each wrong item is a problem of its own.
    /// `mayHoldSecret`: problems do not quote what was found.
    mutating func list<Item: Equatable & CustomStringConvertible>(
        _ key: String, countMax: Int, allowed: String, mayHoldSecret: Bool = false,
        reading read: (String) -> Item?
    ) -> [Item] {
        let allowed = "\(allowed), \(Rule.count(countMax, of: "of them"))"
        func shown(_ value: SettingValue) -> String {
            mayHoldSecret ? Self.notShown : value.description
        }
        let whole = ask(key, default: SettingValue.list([]), allowed: allowed) { $0 }
        guard case .list(let values) = whole, values.count <= countMax else {
            reject(key, found: shown(whole), allowed: allowed)
            return []
        }
        var items: [Item] = []
        for value in values {
            guard case .string(let text) = value, let item = read(text) else {
                reject(key, found: shown(value), allowed: allowed)
                continue
            }
            if !items.contains(item) { items.append(item) }
        }
        note(key, "[" + items.map { "\"\($0)\"" }.joined(separator: ", ") + "]")
        return items
    }

    private static let notShown = "a value that is not shown"

    /// A secret that fits into a header. Never printed, not even in errors: `shown` is printed
    /// instead. The value `shown` itself is refused, because then somebody has copied what was
    /// printed.
    mutating func secret(_ key: String, bytesMax: Int, shown: String) -> String {
        let allowed =
            "a text of at most \(bytesMax) visible ASCII characters, other than \"\(shown)\""
        let value = ask(key, default: SettingValue.string(""), allowed: allowed) { $0 }
        guard case .string(let text) = value, text != shown, text.utf8.count <= bytesMax,
            text.utf8.allSatisfy({ $0 > UInt8(ascii: " ") && $0 < 0x7f })
        else {
            reject(key, found: Self.notShown, allowed: allowed)
            note(key, "\"\"")
            return ""
        }
        note(key, text.isEmpty ? "\"\"" : "\"\(shown)\"")
        return text
    }

    static func isName(_ text: String) -> Bool {
        text.utf8.count <= NodeIdentity.nameBytesMax
            && text.utf8.allSatisfy { $0 > UInt8(ascii: " ") && $0 != 0x7f }
    }

    static func endpoints(_ value: SettingValue, countMax: Int) -> [ServerAddress]? {
        guard case .list(let items) = value, items.count <= countMax else { return nil }
        var endpoints: [ServerAddress] = []
        for item in items {
            guard case .string(let text) = item, let endpoint = ServerAddress(text),
                !endpoint.isWildcard, endpoint.port != 0
            else { return nil }
            if !endpoints.contains(endpoint) { endpoints.append(endpoint) }
        }
        return endpoints
    }

    static func text(_ endpoints: [ServerAddress]) -> String {
        "[" + endpoints.map { "\"\($0)\"" }.joined(separator: ", ") + "]"
    }
}
