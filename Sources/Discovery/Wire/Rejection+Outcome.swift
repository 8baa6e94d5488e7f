package import DiscoveryCore

extension Rejection {
    package var outcome: Outcome { .refused(refusal, message) }
}
