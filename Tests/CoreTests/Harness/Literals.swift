@testable import DiscoveryCore

// Tests write times and slots as numbers.

extension Slot: ExpressibleByIntegerLiteral {
    public init(integerLiteral value: UInt32) { self.init(value) }
}
