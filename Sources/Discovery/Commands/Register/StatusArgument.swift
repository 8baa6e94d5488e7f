internal import DiscoveryCommandLine

enum StatusArgument: String, ExpressibleByArgument, CaseIterable {
    case up, waiting

    var value: String { self == .up ? "1" : "2" }
}
