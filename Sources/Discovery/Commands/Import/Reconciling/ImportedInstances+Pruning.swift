internal import DiscoveryWire

extension ImportedInstances {
    /// Asks every node, because an instance that only one side of a partition has would return for
    /// good. `seesAllChosen`: the token is known to see every app with a chosen instance.
    static func prune(
        _ all: [ImportedInstances], seesAllChosen: Bool = false,
        where isChosen: (ImportKey) -> Bool = { _ in true }
    ) throws(CommandFailure) {
        var (found, cancelled) = (Set<ImportKey>(), Set<ImportKey>())
        var (failure, coverage) = (CommandFailure?.none, Coverage.whole)
        for (target, node) in all.flatMap({ target in target.registry.nodes.map { (target, $0) } })
        {
            do throws(CommandFailure) {
                let there = try target.at(node)
                guard let list = try there.readWithCoverage() else {
                    throw .refused(
                        code: .notReady, message: "the node has just started; try again in a minute"
                    )
                }
                let held = list.held.filter { isChosen($0) && target.owns(copyOf: $1.sourceURL) }
                    .keys
                found.formUnion(held)
                if !seesAllChosen { coverage = max(coverage, list.coverage) }
                var refusals: [ImportWrite.Refusal] = []
                try there.write(held.map(ImportWrite.cancel)) { write, refusal in
                    if let refusal { refusals.append(refusal) } else { cancelled.insert(write.key) }
                }
                if let refusal = refusals.first { throw refusal.failure }
            } catch {
                // The last failure is told as the command ends.
                failure?.tell()
                failure = error
                if case .refused(let code, let message) = error {
                    failure = .refused(code: code, message: "\(message) (at \(node))")
                }
            }
        }
        if !found.isEmpty {
            try CommandOutput.write(
                line: "deregistered \(cancelled.count) of \(found.count) instances")
        }
        if let failure { throw failure }
        try coverage.require("instances of \(all[0].source)")
        if found.isEmpty {
            let envs = all.map(\.env).joined(separator: " or ")
            throw .negative("env \(envs) has no instance of \(all[0].source)")
        }
    }
}
