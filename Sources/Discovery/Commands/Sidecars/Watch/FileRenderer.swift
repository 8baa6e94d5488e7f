internal import Dispatch
internal import Synchronization

/// Keeps a `RenderedFile` up to date on a thread of its own, so that the polls go on while the
/// file's command runs.
final class FileRenderer: Sendable {
    private struct Wishes {
        var apps: [AppFollower.App] = []
        var readsTemplate = false
    }

    /// Whether the file had content before this run.
    let hasExisted: Bool
    private let wishes = Mutex(Wishes())
    private let wished = DispatchSemaphore(value: 0)

    private static let retrySeconds = 2

    init(_ file: RenderedFile) {
        hasExisted = file.hasContent
        DispatchQueue(label: "discovery.watch").async { [self] in keep(file) }
    }

    func offer(_ apps: [AppFollower.App]) { wish { $0.apps = apps } }

    @Sendable func reload() { wish { $0.readsTemplate = true } }

    private func wish(_ change: (inout Wishes) -> Void) {
        wishes.withLock { change(&$0) }
        wished.signal()
    }

    private func keep(_ file: RenderedFile) {
        var file = file
        while true {
            let isWished = wished.wait(timeout: .now() + .seconds(Self.retrySeconds)) == .success
            while isWished, wished.wait(timeout: .now()) == .success {}
            let (apps, readsTemplate) = wishes.withLock {
                ($0.apps, exchange(&$0.readsTemplate, with: false))
            }
            if readsTemplate { file.readTemplateAgain() }
            guard isWished || file.isRetryDue else { continue }
            file.advance(apps) { [self] in
                wishes.withLock { $0.apps.map(\.revision) != apps.map(\.revision) }
            }
        }
    }
}
