/// A message with one form for both directions. `map` names each field once, in the order in which
/// the fields are written. Records and heartbeats are too frequent for this, and have a `Schema`.
protocol ProtobufMessage {
    /// The value of a message without fields.
    static var blank: Self { get }

    mutating func map(_ field: inout ProtobufFields)
    /// Called when all fields are read.
    func validate() throws(Rejection)
}

extension ProtobufMessage {
    func validate() throws(Rejection) {}

    init(_ range: Range<Int>, of bytes: [UInt8]) throws(Rejection) {
        self = .blank
        var (reader, fields) = (ProtobufReader(range), ProtobufFields(bytes: bytes))
        while let (number, value) = try reader.next(FieldNumber.self, bytes.span) {
            fields.incoming = (number.rawValue, value)
            map(&fields)
            if let rejection = fields.rejection { throw rejection }
        }
        try validate()
    }

    func append(to out: inout [UInt8]) {
        var (message, fields) = (self, ProtobufFields(bytes: exchange(&out, with: [])))
        message.map(&fields)
        out = fields.bytes
    }
}

extension ProtobufValue {
    func message<Message: ProtobufMessage>(_ bytes: Span<UInt8>) throws(Rejection) -> Message {
        let own = bytes.copy(try range())
        return try Message(own.indices, of: own)
    }
}

struct FieldNumber: ProtobufField {
    let rawValue: UInt8
}

/// Reads one field into a message, or writes all fields of a message.
struct ProtobufFields {
    /// What is read, or what has been written.
    fileprivate var bytes: [UInt8]
    /// Nil while the fields are written.
    fileprivate var incoming: (number: UInt8, value: ProtobufValue)?
    fileprivate var rejection: Rejection?

    fileprivate init(bytes: [UInt8]) { self.bytes = bytes }

    mutating func callAsFunction<Value>(
        _ number: UInt8, _ value: inout Value, _ coding: @autoclosure () -> FieldCoding<Value>
    ) {
        guard let incoming else {
            return coding().write(FieldNumber(rawValue: number), value, &bytes)
        }
        guard incoming.number == number else { return }
        do throws(Rejection) {
            try coding().read(incoming.value, bytes, &value)
        } catch {
            rejection = error
        }
    }
}
