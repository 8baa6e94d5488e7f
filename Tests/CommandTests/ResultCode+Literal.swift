import DiscoveryWire

/// Tests name a code by the number that clients see.
extension ResultCode: ExpressibleByIntegerLiteral {
    package init(integerLiteral value: Int) { self.init(value) }
}
