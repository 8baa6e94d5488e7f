import DiscoveryCore

/// How the body of a POST is read, by its content type.
enum BodyType: Equatable {
    /// Any other content type, or none: clients send forms under all sorts of types.
    case form
    case json
    case refused(Rejection)

    /// Multipart and XML are refused, because no known client sends them, and each further parser
    /// is a risk.
    static func of(_ contentType: Span<UInt8>) -> BodyType {
        // Nearly every client sends exactly this.
        if contentType.holds("application/x-www-form-urlencoded") { return .form }
        if names(contentType, "application/json") { return .json }
        if names(contentType, "multipart/form-data") {
            return .refused(
                Rejection(
                    "multipart/form-data is not supported: send application/x-www-form-urlencoded"))
        }
        if names(contentType, "application/xml") || names(contentType, "text/xml") {
            return .refused(
                Rejection("XML is not supported: send application/x-www-form-urlencoded or JSON"))
        }
        return .form
    }

    /// Whether the content type is `type`, in upper or lower case and with any parameters.
    static func names(_ contentType: Span<UInt8>, _ type: String) -> Bool {
        var index = 0
        while index < contentType.count, contentType[index] == UInt8(ascii: " ") { index += 1 }
        for byte in type.utf8 {
            guard index < contentType.count, contentType[index].lowercased == byte else {
                return false
            }
            index += 1
        }
        if index == contentType.count { return true }
        return [UInt8(ascii: ";"), UInt8(ascii: " "), 0x09].contains(contentType[index])
    }
}
