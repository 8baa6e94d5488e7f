internal import DiscoveryCore
internal import DiscoveryWire

/// An app of a load test, and the lists that its consumers may get.
///
/// Instances have serial numbers. Odd changes register the next number, and even changes
/// deregister the lowest, so the number of changes is a version that determines the list.
struct ImitatedApp {
    static let sizeMax = 20

    let size: Int
    var consumerCount = 0
    /// When each change was due.
    var changes: [Instant] = []
    /// The changes that have been sent. The next waits for the response to the last.
    var sentCount = 0
    var isChanging = false

    /// The instances whose registration has been sent, but not their deregistration.
    var serials: Range<Int> { sentCount / 2..<size + (sentCount + 1) / 2 }

    /// The instance that holds one of the app's `size` places. Its registration has succeeded.
    func serial(at place: Int) -> Int {
        place + (serials.lowerBound + size - 1 - place) / size * size
    }

    /// The serial numbers in a list of the native API, sorted; -1 for a foreign instance.
    static func serials(in list: JSONTree) -> [Int] {
        list["instances"].members.flatMap(\.value.items).map { instance in
            let name = instance["hostname"].text
            return name.hasPrefix("host-") ? Int(name.dropFirst(5)) ?? -1 : -1
        }.sorted()
    }

    /// The version up to which a list has all changes. Negative if the list lacks one of the first
    /// instances, or has an instance twice or one that was never registered.
    func version(of listed: [Int]) -> Int {
        var (previous, missing) = (-1, serials.lowerBound)
        for serial in listed {
            guard serial > previous, serial < serials.upperBound else { return -1 }
            if serial == missing { missing += 1 }
            previous = serial
        }
        return min(sentCount, 2 * (listed.first ?? missing) + 1, 2 * (missing - size))
    }
}
