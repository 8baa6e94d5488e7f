/// The table `[checks]`: whether the node connects to instances, and to which.
struct CheckSettings: Sendable, Equatable {
    var detectsCrashes = true
    /// Networks that may be called, besides the address that an instance's client calls from.
    var allow: [AddressRange] = []
    /// Whether checks of those networks may have a body, or a method like POST.
    var allowsUnsafeMethods = false

    /// Each address of a new instance is compared with all ranges.
    private static let allowMax = 256

    init() {}

    init(reading reader: inout SettingReader) {
        detectsCrashes = reader.boolean("checks.detect_crashes", default: detectsCrashes)
        allow = reader.addressRanges("checks.allow", countMax: Self.allowMax)
        allowsUnsafeMethods = reader.boolean("checks.unsafe_methods", default: allowsUnsafeMethods)
    }

    /// For the trial node, whose clients are on its own machine.
    mutating func allowLoopback() { allow += ["127.0.0.0/8", "::1"].compactMap(AddressRange.init) }
}
