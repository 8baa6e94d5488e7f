import DiscoveryCore

// The messages of indirect checks and of zone results. `Schema` has the rules for field numbers.

extension IndirectCheckRequest: ProtobufMessage {
    static var blank: Self { Self(key: .missing, signature: 0) }

    mutating func map(_ field: inout ProtobufFields) {
        field(1, &key, .key)
        field(2, &signature, .fixed64)
        field(3, &ageMax, .optional(.duration, from: .zero))
        field(4, &isSuspected, .flag.unless(false))
        field(5, &hasNews, .flag.unless(false))
    }

    func validate() throws(Rejection) { try key.checkPresent() }
}

extension IndirectCheckResponse: ProtobufMessage {
    static var blank: Self { Self(isRecent: false) }

    mutating func map(_ field: inout ProtobufFields) {
        field(1, &request, .varint)
        field(2, &statuses, Self.statusCoding)
        field(3, &isRecent, .flag)
        field(4, &reason, FieldCoding.text.converted(\.text, from: []) { Reason(text: $0) })
        field(5, &outFor, .optional(.duration, from: .zero))
        field(6, &isOfMassTimeout, .flag.unless(false))
    }

    /// A status that a later release has added decides nothing here.
    private static var statusCoding: FieldCoding<[CheckStatus]> {
        FieldCoding.bytes.converted({ $0.map(\.rawValue) }, from: []) {
            $0.prefix(Declarations.checksMax).map { CheckStatus(rawValue: $0) ?? .unable }
        }
    }
}

extension ZoneResultQuery: ProtobufMessage {
    static var blank: Self { Self(sender: NodeID(0)) }

    mutating func map(_ field: inout ProtobufFields) {
        field(1, &sender, FieldCoding<UInt64>.fixed64.converted(\.rawValue, from: 0) { NodeID($0) })
        field(2, &after, .optional(.message, from: .blank))
        field(3, &bytesMax, .count)
    }
}

extension ZoneResultPage: ProtobufMessage {
    static var blank: Self { Self() }

    mutating func map(_ field: inout ProtobufFields) {
        field(1, &zoneResults, .messages())
        field(2, &end, .message)
        field(3, &hasMore, .flag)
        field(4, &panel, .fixed64)
    }
}

extension ZoneResult: ProtobufMessage {
    static var blank: Self { Self(key: .missing) }

    mutating func map(_ field: inout ProtobufFields) {
        field(1, &key, .key)
        field(2, &signature, .fixed64)
        field(3, &isDown, .flag)
        field(4, &response, .optional(.message, from: .blank))
    }

    func validate() throws(Rejection) { try key.checkPresent() }
}

extension ZoneResultPosition: ProtobufMessage {
    static var blank: Self { Self() }

    mutating func map(_ field: inout ProtobufFields) {
        field(1, &epoch, .fixed64)
        field(2, &count, .count)
    }
}

/// A message that is nothing but a list.
extension Array: ProtobufMessage where Element: ProtobufMessage {
    static var blank: Self { [] }

    mutating func map(_ field: inout ProtobufFields) { field(1, &self, .messages()) }
}

extension InstanceKey {
    /// No reader takes a key with empty names, so this one stands for a field that was left out.
    fileprivate static let missing = InstanceKey(packed: [0, 0, 0, 0])

    fileprivate func checkPresent() throws(Rejection) {
        if self == .missing { throw Rejection("a part of the message has no key") }
    }
}
