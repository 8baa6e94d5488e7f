internal import DiscoveryWire

/// What `discovery forward` has to read in a request of Eureka's API.
package enum EurekaSubject {
    /// The ID in a registration; nil if a node would refuse the body. `app` is in lower case.
    package static func id(in body: Span<UInt8>, app: String) -> String? {
        do throws(Rejection) {
            let id = try EurekaRegistration(body: body, app: app).id
            return String(decoding: id, as: UTF8.self)
        } catch {
            return nil
        }
    }

    /// The type of the response to a request with this header `Accept`.
    package static func contentType(for accept: String) -> String {
        EurekaFormat(accept: accept).contentType
    }
}
