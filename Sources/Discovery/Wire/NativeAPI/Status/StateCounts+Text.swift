package import DiscoveryCore

extension StateCounts {
    /// Such as "8 failing, 2 drained".
    package var text: String {
        InstanceState.allCases.filter { self[$0] > 0 }.map { "\(self[$0]) \($0.name)" }
            .joined(separator: ", ")
    }
}
