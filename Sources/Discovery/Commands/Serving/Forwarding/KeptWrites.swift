internal import DiscoveryHTTP
internal import DiscoveryWire

/// The registrations and deregistrations of Consul's clients that no node has taken yet, in their
/// order. An agent accepts them without a server, and many clients never send them again.
struct KeptWrites {
    static let (countMax, bytesMax) = (1_024, 16 << 20)

    private var calls: ArraySlice<OutgoingCall> = []
    private var byteCount = 0

    var first: OutgoingCall? { calls.first }

    static func covers(_ method: Method, path: String) -> Bool {
        method == .put
            && ["service", "check"].contains {
                path == "/v1/agent/\($0)/register" || path.hasPrefix("/v1/agent/\($0)/deregister/")
            }
    }

    /// Only for a service's registration does 503 mean that the node takes no write. The others get
    /// 503 for an unknown ID too, perhaps for hours, and must not hold up the writes behind them.
    static func isRegistration(_ call: OutgoingCall) -> Bool {
        call.target.prefix { $0 != "?" }.hasSuffix("/service/register")
    }

    /// Returns false if there is no room, or if no node could read the body.
    mutating func append(_ call: OutgoingCall) -> Bool {
        guard calls.count < Self.countMax, byteCount + Self.size(of: call) <= Self.bytesMax,
            call.target.contains("/deregister/") || Self.isObject(call.body)
        else { return false }
        calls.append(call)
        byteCount += Self.size(of: call)
        return true
    }

    mutating func removeFirst() { byteCount -= calls.popFirst().map(Self.size) ?? 0 }

    private static func size(of call: OutgoingCall) -> Int {
        call.headers.reduce(call.body.count + call.target.utf8.count) {
            $0 + $1.name.utf8.count + $1.value.utf8.count
        }
    }

    private static func isObject(_ body: [UInt8]) -> Bool {
        do throws(Rejection) {
            return try JSONTree.read(body.span, "the body").membersIfAny != nil
        } catch {
            return false
        }
    }
}
