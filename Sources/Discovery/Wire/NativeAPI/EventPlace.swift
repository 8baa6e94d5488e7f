package import DiscoveryCore

/// The names that an event is about. A traffic rule has only some of them.
package struct EventPlace {
    package private(set) var env: [UInt8] = []
    package private(set) var appid: [UInt8] = []
    package private(set) var zone: [UInt8] = []
    package private(set) var hostname: [UInt8] = []

    package init(_ event: Event) {
        let key = event.key
        func field(_ range: ByteRange) -> [UInt8] { Array(key.packed[range.range]) }
        if event.app != nil { (env, appid) = (field(key.env), field(key.appid)) }
        if !event.kind.isOfRule, !event.kind.isOfExemption {
            (zone, hostname) = (field(key.zone), field(key.hostname))
        }
        guard let subject = event.subject else { return }
        zone = subject.evacuatedZone ?? []
        if let name = subject.env { env = name }
    }
}
