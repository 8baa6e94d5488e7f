/// The `code` of a response of the native API, which is 0 or negative. A positive value is the HTTP
/// status of a request that has not reached the registry.
package struct ResultCode: Hashable, Sendable, CustomStringConvertible {
    package let rawValue: Int

    package init(_ rawValue: Int) { self.rawValue = rawValue }

    package static let success = ResultCode(0)
    package static let unchanged = ResultCode(-304)
    package static let invalid = ResultCode(-400)
    package static let forbidden = ResultCode(-403)
    package static let notFound = ResultCode(-404)
    package static let notReady = ResultCode(-500)
    /// A limit is reached, or the node is stopping.
    package static let unavailable = ResultCode(-503)

    package static let malformed = ResultCode(400)
    package static let unauthorized = ResultCode(401)
    package static let noRoute = ResultCode(404)

    package var description: String { "\(rawValue)" }

    /// Whether every node would respond with this code: the request has worked, or is wrong. Any
    /// other code concerns only the node that gives it, including those of a bilibili node's
    /// time-out and rate limit.
    package var isFinal: Bool {
        [.success, .unchanged, .invalid, .forbidden, .notFound].contains(self)
    }

    /// Whether the cause is the load or the state of a node or a proxy, and not the request.
    package var isTemporary: Bool { rawValue <= -500 || rawValue == 408 || rawValue == 429 }

    /// Whether HTTP blames the size of the request, whatever the state of other nodes.
    package var isTooLarge: Bool { [413, 414, 431].contains(rawValue) }
}
