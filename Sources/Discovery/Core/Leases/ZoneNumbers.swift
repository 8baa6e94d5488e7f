/// Gives each zone a small number, which is used again once the zone is gone.
struct ZoneNumbers {
    /// A vacant number has no name.
    private var names: [[UInt8]] = []
    private var vacant: [UInt16] = []
    /// Only looked up, never walked: its order differs from run to run.
    private var numbers: [[UInt8]: UInt16] = [:]
    /// The zone that was looked up last, which is mostly the next one too.
    private var last: UInt16 = 0

    /// Clients choose the names of zones, and each check may have to look at all of them. With more
    /// names than any company has zones, the rest counts as one zone.
    static let countMax = 1_000
    private static let otherZones = Array("(other zones)".utf8)

    subscript(number: Int) -> [UInt8] { names[number] }

    mutating func number(of name: Span<UInt8>) -> UInt16 {
        if !name.isEmpty, Int(last) < names.count, names[Int(last)].holdsSame(as: name) {
            return last
        }
        var bytes = name.copied
        if numbers[bytes] == nil, numbers.count >= Self.countMax { bytes = Self.otherZones }
        if let number = numbers[bytes] {
            last = number
            return number
        }
        let number = vacant.popLast() ?? UInt16(names.count)
        if number == names.count { names.append(bytes) } else { names[Int(number)] = bytes }
        numbers[bytes] = number
        return number
    }

    mutating func free(_ number: Int) {
        numbers[names[number]] = nil
        names[number] = []
        vacant.append(UInt16(number))
    }
}
