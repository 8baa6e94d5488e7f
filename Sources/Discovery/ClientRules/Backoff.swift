/// How long to wait before the next attempt: each time twice as long, up to a maximum. Up to half
/// of the time is cut off at random, so that clients that failed together do not retry together.
package struct Backoff: Sendable {
    private static let shortest = Duration.milliseconds(100)
    private static let longest = Duration.seconds(10)

    private var next = Backoff.shortest

    package init() {}

    package mutating func pause(using random: inout some RandomNumberGenerator) -> Duration {
        defer { next = min(next * 2, Backoff.longest) }
        return next * Double.random(in: 0.5...1, using: &random)
    }

    package mutating func reset() { next = Backoff.shortest }
}
