package import DiscoveryCore
internal import DiscoveryWire

/// What `discovery forward` has to read in a request of Eureka's API.
package struct EurekaSubject {
    package let id: String
    package let lease: TimeSpan
    package let addresses: [[UInt8]]

    /// Nil if a node would refuse the registration. `app` is in lower case.
    package init?(_ body: Span<UInt8>, app: String) {
        do throws(Rejection) {
            let registration = try EurekaRegistration(body: body, app: app)
            id = String(decoding: registration.id, as: UTF8.self)
            lease = Int64(registration.leaseSeconds) * TimeSpan.second
            addresses = try registration.parts(caller: nil).addrs
        } catch {
            return nil
        }
    }

    /// The type of the response to a request with this header `Accept`.
    package static func contentType(for accept: String) -> String {
        EurekaFormat(accept: accept).contentType
    }
}
