/// Tells from the length of its name where a header can be in a head. Most searches are for a
/// header that is not there, and the others mostly end in their first line.
struct FieldIndex: Sendable {
    /// One bit for the length of each name, modulo 64.
    private var lengths: UInt64 = 0
    /// By the length of the name, modulo 16: where the first such line begins. 0 if it is too far.
    private var starts = InlineArray<16, UInt16>(repeating: 0)

    @inline(__always)
    mutating func add(_ field: FieldLine) {
        let length = field.name.count
        lengths |= 1 &<< length
        if starts[length & 15] == 0 {
            starts[length & 15] = UInt16(exactly: field.name.lowerBound) ?? 0
        }
    }

    /// The beginning of a line, before which no header has that name; nil if none has it at all.
    @inline(__always)
    func start(of name: StaticString) -> Int? {
        let length = name.utf8CodeUnitCount
        return lengths &>> length & 1 == 1 ? Int(starts[length & 15]) : nil
    }
}
