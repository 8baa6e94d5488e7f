/// The scalars that one position of a pattern accepts.
struct CharacterClass: Sendable {
    typealias Ranges = [ClosedRange<UInt32>]

    static let scalarMax: UInt32 = 0x10_FFFF

    let ignoresCase: Bool
    private let isNegated: Bool
    /// Sorted and disjoint.
    private let ranges: Ranges
    /// One bit for each ASCII scalar, with case and negation applied.
    private let ascii: UInt128

    init(_ ranges: Ranges, isNegated: Bool = false, ignoresCase: Bool = false) {
        self.ignoresCase = ignoresCase
        self.isNegated = isNegated
        self.ranges = Self.merged(ranges)
        var bits: UInt128 = 0
        for range in ignoresCase ? Self.withASCIICases(self.ranges) : self.ranges {
            bits |= (.max << range.lowerBound) & ~(.max << (range.upperBound + 1))
        }
        ascii = isNegated ? ~bits : bits
    }

    /// `cases`: those of a scalar outside ASCII, found once for all classes.
    func contains(_ scalar: Unicode.Scalar, cases: [UInt32]) -> Bool {
        if scalar.isASCII { return (ascii &>> UInt128(scalar.value)) & 1 == 1 }
        return (ignoresCase ? cases.contains(where: lists) : lists(scalar.value)) != isNegated
    }

    private func lists(_ value: UInt32) -> Bool {
        var (low, high) = (0, ranges.count)
        while low < high {
            let middle = (low + high) / 2
            if ranges[middle].upperBound < value { low = middle + 1 } else { high = middle }
        }
        return low < ranges.count && ranges[low].lowerBound <= value
    }

    // MARK: Named classes

    /// A POSIX class, or with `d`, `s` or `w` one of Perl. Case is folded before the negation, so
    /// that `(?i)[[:^lower:]]` has no letter.
    static func named(_ name: String, isNegated: Bool, ignoresCase: Bool) -> Ranges? {
        guard let ranges = (ignoresCase ? foldedNames : names)[name] else { return nil }
        guard isNegated else { return ranges }
        var gaps: Ranges = []
        var next: UInt32 = 0
        for range in ranges {
            if next < range.lowerBound { gaps.append(next...range.lowerBound - 1) }
            next = range.upperBound + 1
        }
        return gaps + [next...scalarMax]
    }

    private static let foldedNames = names.mapValues { merged(withASCIICases($0)) }

    private static let names: [String: Ranges] = ends.mapValues {
        let ends = $0.unicodeScalars.map(\.value)
        return stride(from: 0, to: ends.count, by: 2).map { ends[$0]...ends[$0 + 1] }
    }

    /// The first and the last scalar of each range, in rising order.
    private static let ends = [
        "d": "09", "s": "\t\n\u{C}\r  ", "w": "09AZ__az",
        "[:alnum:]": "09AZaz", "[:alpha:]": "AZaz", "[:ascii:]": "\0\u{7F}", "[:blank:]": "\t\t  ",
        "[:cntrl:]": "\0\u{1F}\u{7F}\u{7F}", "[:digit:]": "09", "[:graph:]": "!~",
        "[:lower:]": "az", "[:print:]": " ~", "[:punct:]": "!/:@[`{~", "[:space:]": "\t\r  ",
        "[:upper:]": "AZ", "[:word:]": "09AZ__az", "[:xdigit:]": "09AFaf",
    ]

    // MARK: Ranges

    private static let letters = (UInt8(ascii: "a")...UInt8(ascii: "z")).map {
        CaseFolding.cases(of: Unicode.Scalar($0))
    }

    /// Adds all cases of each ASCII letter of which the ranges have one case.
    private static func withASCIICases(_ ranges: Ranges) -> Ranges {
        let present = letters.filter { cases in
            ranges.contains { range in cases.contains(where: range.contains) }
        }
        return ranges + present.joined().map { $0...$0 }
    }

    private static func merged(_ ranges: Ranges) -> Ranges {
        var merged: Ranges = []
        for range in ranges.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if let last = merged.last, range.lowerBound <= last.upperBound + 1 {
                merged[merged.count - 1] = last.lowerBound...max(last.upperBound, range.upperBound)
            } else {
                merged.append(range)
            }
        }
        return merged
    }
}
