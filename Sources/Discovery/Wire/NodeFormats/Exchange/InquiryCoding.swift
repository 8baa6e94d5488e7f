import DiscoveryCore

/// Writes and reads inquiries and testimonies, which only exchange version 2 has.
enum InquiryCoding {
    static func append(_ inquiries: [Inquiry], to out: inout [UInt8]) {
        typealias Field = Schema.Inquiry
        for inquiry in inquiries {
            out.append(Schema.List.items) { out in
                out.append(Field.key, bytes: inquiry.key.packed)
                out.append(Field.signature, fixed64: inquiry.signature)
                if let age = inquiry.ageMax {
                    out.append(Field.ageMax, varint: age)
                }
                if inquiry.isSuspected { out.append(Field.isSuspected, flag: true) }
                if inquiry.hasNews { out.append(Field.hasNews, flag: true) }
            }
        }
    }

    static func append(_ testimonies: [Testimony], to out: inout [UInt8]) {
        for one in testimonies { out.append(Schema.List.items) { append(one, to: &$0) } }
    }

    static func append(_ testimony: Testimony, to out: inout [UInt8]) {
        typealias Field = Schema.Testimony
        out.append(Field.inquiry, varint: UInt64(testimony.inquiry))
        out.append(Field.findings, bytes: testimony.findings.map(\.rawValue))
        out.append(Field.isRecent, flag: testimony.isRecent)
        out.append(Field.reason, text: testimony.reason.text)
        if let age = testimony.outFor { out.append(Field.outFor, varint: age) }
        if testimony.isOfMassTimeout { out.append(Field.isOfMassTimeout, flag: true) }
    }

    static func inquiries(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> [Inquiry] {
        var (message, inquiries) = (message, [Inquiry]())
        while let (_, item) = try message.next(Schema.List.self, bytes) {
            inquiries.append(try inquiry(item.reader(), bytes))
        }
        return inquiries
    }

    static func testimonies(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> [Testimony] {
        var (message, testimonies) = (message, [Testimony]())
        while let (_, item) = try message.next(Schema.List.self, bytes) {
            testimonies.append(try testimony(item.reader(), bytes))
        }
        return testimonies
    }

    private static func inquiry(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Inquiry {
        var (message, key, signature) = (message, 0..<0, 0 as UInt64)
        var (ageMax, isSuspected, hasNews): (TimeSpan?, _, _) = (nil, false, false)
        while let (field, value) = try message.next(Schema.Inquiry.self, bytes) {
            switch field {
            case .key: key = try value.range()
            case .signature: signature = try value.fixed64(UInt64.self)
            case .ageMax: ageMax = try value.duration()
            case .isSuspected: isSuspected = try value.flag()
            case .hasNews: hasNews = try value.flag()
            }
        }
        var inquiry = Inquiry(key: try RecordReader.key(key, bytes), signature: signature)
        (inquiry.ageMax, inquiry.isSuspected, inquiry.hasNews) = (ageMax, isSuspected, hasNews)
        return inquiry
    }

    /// A finding that a later release has added decides nothing here.
    static func testimony(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Testimony {
        var (message, testimony) = (message, Testimony(isRecent: false))
        while let (field, value) = try message.next(Schema.Testimony.self, bytes) {
            switch field {
            case .inquiry: testimony.inquiry = try value.varint(UInt32.self)
            case .findings:
                testimony.findings = try bytes.copy(value.range().prefix(Declarations.checksMax))
                    .map { Finding(rawValue: $0) ?? .unable }
            case .outFor: testimony.outFor = try value.duration()
            case .isOfMassTimeout: testimony.isOfMassTimeout = try value.flag()
            case .isRecent: testimony.isRecent = try value.flag()
            case .reason:
                testimony.reason = Reason(text: try RecordReader.text(value.range(), bytes))
            }
        }
        return testimony
    }
}
