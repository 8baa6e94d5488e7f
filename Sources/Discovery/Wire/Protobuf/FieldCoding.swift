import DiscoveryCore

/// How one field of a `ProtobufMessage` stands on the wire.
struct FieldCoding<Value> {
    let write: (FieldNumber, Value, inout [UInt8]) -> Void
    let read: (ProtobufValue, [UInt8], inout Value) throws(Rejection) -> Void

    /// The same field, for a value that `encode` turns into this one.
    func converted<Other>(
        _ encode: @escaping (Other) -> Value, from blank: Value,
        _ decode: @escaping (Value) throws(Rejection) -> Other
    ) -> FieldCoding<Other> {
        FieldCoding<Other>(write: { write($0, encode($1), &$2) }) {
            field, bytes, other throws(Rejection) in
            var value = blank
            try read(field, bytes, &value)
            other = try decode(value)
        }
    }

    /// Left out while the value is nil.
    static func optional<Wrapped>(_ coding: FieldCoding<Wrapped>, from blank: Wrapped) -> Self
    where Value == Wrapped? {
        Self(
            write: { if let value = $1 { coding.write($0, value, &$2) } },
            read: coding.converted({ $0 ?? blank }, from: blank) { $0 }.read)
    }

    /// One field for each item. A reader skips an item that `coding` leaves nil.
    static func list<Item>(_ coding: FieldCoding<Item?>, countMax: Int = .max) -> Self
    where Value == [Item] {
        Self(write: { for item in $1 { coding.write($0, item, &$2) } }) {
            field, bytes, items throws(Rejection) in
            guard items.count < countMax else {
                throw Rejection("a list in the message has more than \(countMax) items")
            }
            var item: Item?
            try coding.read(field, bytes, &item)
            if let item { items.append(item) }
        }
    }

    static func messages<Message: ProtobufMessage>(countMax: Int = .max) -> Self
    where Value == [Message] {
        .list(.optional(.message, from: .blank), countMax: countMax)
    }
}

extension FieldCoding where Value: ProtobufMessage {
    static var message: Self {
        Self(write: { $2.append($0, $1.append) }) { field, bytes, message throws(Rejection) in
            message = try Value(field.range(), of: bytes)
        }
    }
}

extension FieldCoding where Value: Equatable {
    /// Left out while the field has this value.
    func unless(_ usual: Value) -> Self {
        Self(write: { if $1 != usual { write($0, $1, &$2) } }, read: read)
    }
}

extension FieldCoding where Value: FixedWidthInteger {
    static var varint: Self {
        Self(write: { $2.append($0, varint: UInt64(clamping: $1)) }) {
            field, _, number throws(Rejection) in
            number = try field.varint(Value.self)
        }
    }

    static var fixed64: Self {
        Self(write: { $2.append($0, fixed64: $1) }) { field, _, number throws(Rejection) in
            number = try field.fixed64(Value.self)
        }
    }
}

extension FieldCoding<[UInt8]> {
    static var bytes: Self {
        Self(write: { $2.append($0, bytes: $1) }) { field, bytes, value throws(Rejection) in
            value = Array(bytes[try field.range()])
        }
    }

    /// At most 255 bytes of printable UTF-8.
    static var text: Self {
        bytes.converted({ Array($0.shortText) }, from: []) { text throws(Rejection) in
            try RecordReader.text(text.indices, text.span)
        }
    }
}

extension FieldCoding<String> {
    static var string: Self {
        FieldCoding<[UInt8]>.text.converted(Event.text, from: []) {
            String(decoding: $0, as: UTF8.self)
        }
    }
}

extension FieldCoding<Bool> {
    static var flag: Self {
        FieldCoding<UInt64>.varint.converted({ $0 ? 1 : 0 }, from: 0) { $0 != 0 }
    }
}

extension FieldCoding<Int> {
    /// A number that arithmetic cannot overflow with.
    static var count: Self {
        FieldCoding<UInt32>.varint.converted(UInt32.init(clamping:), from: 0) { Int($0) }
    }
}

extension FieldCoding<TimeSpan> {
    static var duration: Self {
        FieldCoding<Int64>.varint.converted(\.nanoseconds, from: 0) { TimeSpan(nanoseconds: $0) }
    }
}

extension FieldCoding<WallTime> {
    static var time: Self {
        FieldCoding<Int64>.fixed64.converted(\.nanoseconds, from: 0) { WallTime($0) }
    }
}

extension FieldCoding<InstanceKey> {
    static var key: Self {
        FieldCoding<[UInt8]>.bytes.converted(\.packed, from: []) { packed throws(Rejection) in
            try RecordReader.key(packed.indices, packed.span)
        }
    }
}

extension FieldCoding<AppKey> {
    static var app: Self {
        FieldCoding<[UInt8]>.bytes.converted(\.packed, from: []) { packed throws(Rejection) in
            try RecordReader.checkKey(packed.indices, fields: 2, packed.span)
            return AppKey(packed: packed)
        }
    }
}
