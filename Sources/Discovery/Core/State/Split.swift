/// The payload of a split: percentages of an app's requests for the values of one key. The
/// instances that have one value are a *subset*. All other instances form a last subset, which gets
/// the remainder.
package struct Split: Equatable, Sendable {
    package enum Key: Equatable, Sendable {
        case version
        case metadata([UInt8])

        private static let prefix = Array("meta.".utf8)

        /// Reads `version` or `meta.NAME`.
        package init?(text: [UInt8]) {
            if text.elementsEqual("version".utf8) {
                self = .version
            } else if text.starts(with: Self.prefix), text.count > Self.prefix.count {
                self = .metadata(Array(text[Self.prefix.count...]))
            } else {
                return nil
            }
        }

        package var text: [UInt8] {
            switch self {
            case .version: Array("version".utf8)
            case .metadata(let name): Self.prefix + name
            }
        }

        var name: String { String(decoding: text, as: UTF8.self) }
    }

    package struct Share: Equatable, Sendable {
        package let value: [UInt8]
        package let percent: Int64

        package init(value: [UInt8], percent: Int64) {
            (self.value, self.percent) = (value, percent)
        }
    }

    package static let sharesMax = 8

    package let key: Key
    /// Sorted by value.
    package let shares: [Share]
    /// The percentage of each subset: those of `shares`, then the remainder.
    package let percents: [Int64]

    /// Nil unless there are 1 to `sharesMax` different values, with at most 100 % in all.
    package init?(by key: Key, _ shares: [Share]) {
        guard (1...Self.sharesMax).contains(shares.count),
            Set(shares.map(\.value)).count == shares.count,
            shares.allSatisfy({ !$0.value.isEmpty && (0...100).contains($0.percent) }),
            case let remainder = shares.reduce(100, { $0 - $1.percent }), remainder >= 0
        else { return nil }
        (self.key, self.shares) = (key, shares.sorted { $0.value.precedes($1.value) })
        percents = self.shares.map(\.percent) + [remainder]
    }

    /// The instance's value of the key, trimmed; empty if it has none. Allocates nothing.
    package func value(of content: InstanceContent) -> ArraySlice<UInt8> {
        switch key {
        case .version: content.effectiveVersion
        case .metadata(let name): content.value(forKey: name.span)?.trimmed ?? []
        }
    }

    /// The index of the instance's subset in `percents`.
    package func subset(of content: InstanceContent) -> Int {
        subset(ofValue: value(of: content))
    }

    func subset(ofValue value: ArraySlice<UInt8>) -> Int {
        shares.firstIndex { $0.value[...].trimmed == value } ?? shares.count
    }

    func names(_ value: ArraySlice<UInt8>) -> Bool { subset(ofValue: value) < shares.count }

    /// Such as `version 2`.
    func name(ofSubset index: Int) -> String {
        index < shares.count
            ? "\(key.name) \(String(decoding: shares[index].value, as: UTF8.self))"
            : "another \(key.name)"
    }

    /// Such as `version 2=5`.
    package var text: String {
        let all = shares.map { "\(String(decoding: $0.value, as: UTF8.self))=\($0.percent)" }
        return "\(key.name) \(all.joined(separator: ","))"
    }

    var sizeEstimate: Int { shares.reduce(key.text.count) { $0 + $1.value.count + 8 } }
}
