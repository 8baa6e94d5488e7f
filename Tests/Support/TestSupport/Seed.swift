package import DiscoveryCore
internal import Glibc

/// The seed of a random test: from the environment, or else 1, so that every run of a commit tries
/// the same cases. Printed with every failure.
package struct Seed: CustomStringConvertible {
    package let value: UInt64
    package let variable: String

    package init(_ variable: String) {
        self.variable = variable
        if let text = unsafe getenv(variable), let value = unsafe UInt64(String(cString: text)) {
            self.value = value
        } else {
            value = 1
        }
    }

    package var generator: SplitMix64 { SplitMix64(seed: value) }
    package var description: String { "\(variable)=\(value)" }
}
