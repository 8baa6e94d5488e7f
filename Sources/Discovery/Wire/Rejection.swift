package import DiscoveryCore

/// Why a request, or other input, is refused.
package struct Rejection: Error, Equatable, Sendable {
    package var refusal: Refusal
    /// A sentence that names the parameter and says what is wrong with it.
    package var message: String

    package init(_ message: String, refusal: Refusal = .invalid) {
        self.refusal = refusal
        self.message = message
    }

    package var outcome: Outcome { .refused(refusal, message) }
}
