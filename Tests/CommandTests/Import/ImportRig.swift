import DiscoveryCore
import DiscoveryWire
import TestSupport

@testable import DiscoveryCommands

/// A reconciler, and a registry that refuses too many addresses and the app `forbidden`.
final class ImportRig {
    var registry: [ImportKey: WantedInstance] = [:]
    var reconciler = Reconciler<EndpointSlice.Member>(allowsMassCancel: false)
    var addressesMax = 64
    private var now: Instant = 0

    static func slice(_ text: String) throws -> EndpointSlice {
        EndpointSlice(try JSONTree.read(text.utf8.span, "a slice"), PodNaming(cluster: "east"))
    }

    func apply(_ texts: String...) throws {
        for text in texts { reconciler.apply(try Self.slice(text).part, at: now) }
    }

    func list(_ texts: [String], nodeGivesLists: Bool = true) throws {
        reconciler.endRound()
        reconciler.beginRound(from: nodeGivesLists ? registry : nil)
        for text in texts { try apply(text) }
        reconciler.finishList(at: now)
    }

    /// Returns the number of registrations and deregistrations.
    @discardableResult
    func write(after time: TimeSpan = Reconciler<EndpointSlice.Member>.grace) -> Int {
        now += time
        let writes = reconciler.takeWrites(at: now)
        for first in writes {
            var next = Optional(first)
            while let write = next {
                let isDone =
                    write.result?.addresses.count ?? 0 <= addressesMax
                    && write.key.app != "forbidden"
                if isDone { registry[write.key] = write.result }
                next = reconciler.note(write, isDone: isDone)
            }
        }
        return writes.isEmpty ? 0 : writes.count + write(after: 0)
    }

    func backfill(for held: [ImportKey: WantedInstance]) -> [ImportWrite] {
        reconciler.backfill(for: held)
    }

    func count(of app: String) -> Int { registry.keys.count { $0.app == app } }
}
