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

    /// The request as any node reads it.
    func decode(_ message: Message) -> Message {
        guard options.faults.contains(.releases),
            case .peer(.exchange(let exchange)) = message.content
        else { return message }
        var message = message
        do {
            message.content = .peer(.exchange(try message.release.send(exchange)))
        } catch {
            fail("world", "a request is refused: \(error.message)")
        }
        return message
    }

    /// The response of the host as other nodes read it.
    func decode(_ answer: Outcome, from host: Host) -> Outcome {
        guard options.faults.contains(.releases), case .exchanged(let reply) = answer
        else { return answer }
        do {
            return .exchanged(try host.release.respond(reply))
        } catch {
            fail("world", "a response is refused: \(error.message)")
            return answer
        }
    }
}
