import DiscoveryCore

/// Writes and reads the requests and responses of indirect checks.
enum IndirectCheckCoding {
    static func append(_ checkRequests: [IndirectCheckRequest], to out: inout [UInt8]) {
        typealias Field = Schema.IndirectCheckRequest
        for request in checkRequests {
            out.append(Schema.List.items) { out in
                out.append(Field.key, bytes: request.key.packed)
                out.append(Field.signature, fixed64: request.signature)
                if let age = request.ageMax {
                    out.append(Field.ageMax, varint: age)
                }
                if request.isSuspected { out.append(Field.isSuspected, flag: true) }
                if request.hasNews { out.append(Field.hasNews, flag: true) }
            }
        }
    }

    static func append(_ checkResponses: [IndirectCheckResponse], to out: inout [UInt8]) {
        for one in checkResponses { out.append(Schema.List.items) { append(one, to: &$0) } }
    }

    static func append(_ response: IndirectCheckResponse, to out: inout [UInt8]) {
        typealias Field = Schema.IndirectCheckResponse
        out.append(Field.request, varint: UInt64(response.request))
        out.append(Field.statuses, bytes: response.statuses.map(\.rawValue))
        out.append(Field.isRecent, flag: response.isRecent)
        out.append(Field.reason, text: response.reason.text)
        if let age = response.outFor { out.append(Field.outFor, varint: age) }
        if response.isOfMassTimeout { out.append(Field.isOfMassTimeout, flag: true) }
    }

    static func checkRequests(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> [IndirectCheckRequest] {
        var (message, checkRequests) = (message, [IndirectCheckRequest]())
        while let (_, item) = try message.next(Schema.List.self, bytes) {
            checkRequests.append(try request(item.reader(), bytes))
        }
        return checkRequests
    }

    static func checkResponses(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> [IndirectCheckResponse] {
        var (message, checkResponses) = (message, [IndirectCheckResponse]())
        while let (_, item) = try message.next(Schema.List.self, bytes) {
            checkResponses.append(try response(item.reader(), bytes))
        }
        return checkResponses
    }

    private static func request(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> IndirectCheckRequest {
        var (message, key, signature) = (message, 0..<0, 0 as UInt64)
        var (ageMax, isSuspected, hasNews): (TimeSpan?, _, _) = (nil, false, false)
        while let (field, value) = try message.next(Schema.IndirectCheckRequest.self, bytes) {
            switch field {
            case .key: key = try value.range()
            case .signature: signature = try value.fixed64(UInt64.self)
            case .ageMax: ageMax = try value.duration()
            case .isSuspected: isSuspected = try value.flag()
            case .hasNews: hasNews = try value.flag()
            }
        }
        var request = IndirectCheckRequest(
            key: try RecordReader.key(key, bytes), signature: signature)
        (request.ageMax, request.isSuspected, request.hasNews) = (ageMax, isSuspected, hasNews)
        return request
    }

    /// A check status that a later release has added decides nothing here.
    static func response(
        _ message: ProtobufReader, _ bytes: Span<UInt8>
    ) throws(Rejection) -> IndirectCheckResponse {
        var (message, response) = (message, IndirectCheckResponse(isRecent: false))
        while let (field, value) = try message.next(Schema.IndirectCheckResponse.self, bytes) {
            switch field {
            case .request: response.request = try value.varint(UInt32.self)
            case .statuses:
                response.statuses = try bytes.copy(value.range().prefix(Declarations.checksMax))
                    .map { CheckStatus(rawValue: $0) ?? .unable }
            case .outFor: response.outFor = try value.duration()
            case .isOfMassTimeout: response.isOfMassTimeout = try value.flag()
            case .isRecent: response.isRecent = try value.flag()
            case .reason:
                response.reason = Reason(text: try RecordReader.text(value.range(), bytes))
            }
        }
        return response
    }
}
