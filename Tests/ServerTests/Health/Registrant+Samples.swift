import DiscoveryCore

@testable import DiscoveryServer

extension Registrant {
    static func at(_ source: Int, app: Int = 0) -> Registrant {
        Registrant(app: AppKey(packed: [0, 1, UInt8(app)]), source: [UInt8(source)])
    }
}
