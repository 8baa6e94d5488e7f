/// Why a call has no reply.
package enum CallFailure: Error, Equatable, Sendable, CustomStringConvertible {
    case cannotResolve(reason: String)
    /// No address of the host accepted a connection; the reason is that of the last one tried.
    case unreachable(reason: String)
    /// `OutgoingCall.timeoutMilliseconds` or `stallMilliseconds` have passed.
    case timedOut
    /// The connection ended before the whole reply had come.
    case closed
    /// The reply's body is above `OutgoingCall.replyBytesMax`, or large while memory has run out.
    case replyTooLarge
    /// The other side sent no HTTP/1 reply, or one that can be read in two ways.
    case malformed(reason: String)
    /// The loop has ended.
    case stopped

    package var description: String {
        switch self {
        case .cannotResolve(let reason): "the host name cannot be resolved: \(reason)"
        case .unreachable(let reason): "cannot connect: \(reason)"
        case .timedOut: "no reply arrived in time"
        case .closed: "the connection ended before the whole reply arrived"
        case .replyTooLarge: "the reply is too large"
        case .malformed(let reason): "the reply is not valid HTTP: \(reason)"
        case .stopped: "the loop has stopped"
        }
    }
}
