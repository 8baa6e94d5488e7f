import DiscoveryBilibiliNodes
import DiscoveryCore
import DiscoveryWire

/// Worlds with several releases. Only there do exchanges pass through their bytes, which is slow.
extension World {
    /// Each start may be an upgrade or a step back.
    func chooseRelease(of host: Host) {
        guard options.faults.contains(.releases) else { return }
        var random = SplitMix64(
            seed: options.seed, stream: UInt64(1_000 + host.incarnation * 100 + host.index))
        host.release =
            options.releases?(host.index, host.incarnation)
            ?? Release.allCases[random.number(0...Release.allCases.count - 1)]
    }

    /// The request as the host reads it; nil if the host has refused it.
    func decode(_ message: Message, at host: Host) -> Message? {
        guard options.faults.contains(.releases),
            case .peer(.exchange(let exchange)) = message.content
        else { return message }
        do {
            var message = message
            message.content = .peer(
                .exchange(
                    try host.release.read(exchange, in: message.version, from: message.release)))
            return message
        } catch {
            if host.release != .earlier { fail("world", "a request is refused: \(error.message)") }
            reply(
                to: message.sender, from: host, PeerAnswer(outcome: .refused(error.message)),
                .failed)
            return nil
        }
    }

    /// The response of the host as other nodes read it.
    func decode(_ answer: Outcome, from host: Host) -> Outcome {
        guard options.faults.contains(.releases), case .exchanged(let reply, let version) = answer
        else { return answer }
        do {
            return .exchanged(try host.release.respond(reply, in: version), version)
        } catch {
            fail("world", "a response is refused: \(error.message)")
            return answer
        }
    }
}
