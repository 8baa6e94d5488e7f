internal import DiscoveryJSONAndForms

/// One request to a node of the registry.
package struct RegistryRequest: Sendable, Equatable {
    package enum Method: Sendable, Equatable { case get, post }

    package let method: Method
    /// The part of the path behind `/discovery/`.
    package let route: String
    /// The query of a GET, the form of a POST.
    package let fields: [(name: String, value: String)]
    /// How many milliseconds the node may hold a poll before it answers.
    package var holdMilliseconds: Int?

    package static func == (left: RegistryRequest, right: RegistryRequest) -> Bool {
        left.method == right.method && left.route == right.route
            && left.holdMilliseconds == right.holdMilliseconds
            && left.fields.elementsEqual(right.fields) { $0 == $1 }
    }

    /// The fields as `application/x-www-form-urlencoded`.
    package var form: String { FormText.join(fields.map { ($0.name, $0.value) }) }
}

/// Sends requests to nodes. Tests replace it.
package protocol Transport: Sendable {
    /// Returns the body of the answer. Throws `BadStatus` if its HTTP status is not 200, and
    /// another error if no answer comes in time.
    func send(
        _ request: RegistryRequest, to node: String, within time: Duration
    ) async throws -> [UInt8]

    /// The same transport, which sends no token.
    var anonymous: any Transport { get }
}

/// A transport that sends a token.
protocol TokenTransport: Transport {
    var token: String { get set }
}

extension TokenTransport {
    var anonymous: any Transport {
        var transport = self
        transport.token = ""
        return transport
    }
}

#if Integrations
extension AsyncHTTPTransport: TokenTransport {}
#endif

/// An HTTP status other than 200. The registry itself answers with 200, whatever the outcome.
struct BadStatus: Error, CustomStringConvertible {
    let status: UInt

    var description: String { "HTTP status \(status)" }
}
