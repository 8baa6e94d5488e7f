/// Why an instance does not pass, as the sentence that nodes exchange and store.
///
/// Released nodes compare and parse these sentences, so they are a wire format. This file alone
/// makes and reads them.
package struct Reason: Equatable, Sendable {
    /// The most that a sentence may have: texts in records have at most 255 bytes.
    static let bytesMax = 250

    package let text: [UInt8]

    package init(text: [UInt8]) { self.text = text }

    private init(_ sentence: String) { text = Array(sentence.utf8.prefix(Self.bytesMax)) }

    package static let none = Reason(text: [])
    /// The instance starts critical, and no result has come yet.
    package static let awaitingFirstPass = Reason("its checks have not passed yet")

    package static func portRefuses(_ port: UInt16) -> Reason {
        Reason("port \(port) refuses connections")
    }

    /// `problem`: continues the name of the check, as in "refuses connections".
    package static func check(_ check: Check, _ problem: String) -> Reason {
        Reason("\(check.subject) \(problem)")
    }

    package static func check(_ check: Check, status: Int) -> Reason {
        .check(check, "answers \(status)")
    }

    package static func skipped(_ check: Check, because obstacle: String) -> Reason {
        .check(check, "is not checked: \(obstacle)")
    }

    package static func expired(_ ttl: Check) -> Reason {
        let length = DurationText.text(milliseconds: Int(ttl.interval / TimeSpan.millisecond))
        return .check(ttl, "of \(length) has run out")
    }

    /// For a check that times out besides the check that the indirect checks have described.
    static func timedOut(_ check: Check) -> Reason {
        check.kind == .ttl ? .expired(check) : .check(check, "does not answer")
    }

    /// The same time-out, while the instance stays listed.
    package var failingOpen: Reason {
        let rest = ", but this may be the network, so it stays listed"
        return Reason(text: Array((text + rest.utf8).prefix(Self.bytesMax)))
    }

    /// Whether a service has answered 429, and so has asked for less traffic itself.
    package var isOverload: Bool { text.reversed().starts(with: " answers 429".utf8.reversed()) }
}
