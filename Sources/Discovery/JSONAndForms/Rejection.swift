package import DiscoveryModel

/// Why a request, or other input, is refused.
package struct Rejection: Error, Equatable, Sendable {
    package var refusal: Refusal
    /// A sentence that names the parameter and says what is wrong with it.
    package var message: String
    package private(set) var isUnsupported = false

    package init(_ message: String, refusal: Refusal = .invalid) {
        self.refusal = refusal
        self.message = message
    }

    /// For a request that the protocol's own server would take.
    package static func unsupported(_ message: String) -> Rejection {
        var rejection = Rejection(message)
        rejection.isUnsupported = true
        return rejection
    }
}
