package import DiscoveryCore

/// A time, a duration or a version. Every format carries these as a number of nanoseconds.
package protocol NanosecondCoded {
    var nanoseconds: Int64 { get }
}

extension TimeSpan: NanosecondCoded {}
extension WallTime: NanosecondCoded {}
extension RecordVersion: NanosecondCoded {
    package var nanoseconds: Int64 { rawValue }
}

extension [UInt8] {
    mutating func append(_ field: some ProtobufField, fixed64 value: some NanosecondCoded) {
        append(field, fixed64: value.nanoseconds)
    }

    /// A negative duration is written as zero.
    mutating func append(_ field: some ProtobufField, varint duration: TimeSpan) {
        append(field, varint: UInt64(clamping: duration.nanoseconds))
    }
}

extension ProtobufValue {
    func version() throws(Rejection) -> RecordVersion { RecordVersion(try fixed64(Int64.self)) }
    func wallTime() throws(Rejection) -> WallTime { WallTime(try fixed64(Int64.self)) }
    func duration() throws(Rejection) -> TimeSpan { TimeSpan(nanoseconds: try varint(Int64.self)) }
}
