/// The version that `discovery --version` and `/metrics` show.
package enum Version {
    package static let number = "2.0.0"
    /// The earliest release whose nodes work beside this one.
    package static let oldestPeer = "2.0"

    /// False for a text that is no version, such as that of a peer which is not registered.
    package static func isTooOld(_ version: String) -> Bool {
        func numbers(_ text: String) -> [Int] { text.split(separator: ".").compactMap { Int($0) } }
        let parts = numbers(version)
        return parts.count >= 2 && parts.lexicographicallyPrecedes(numbers(oldestPeer))
    }
}
