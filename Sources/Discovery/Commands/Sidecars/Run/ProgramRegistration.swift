internal import DiscoveryClientRules
internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire

/// What the `Registrar`'s thread knows of the program's registration, with the requests.
struct ProgramRegistration {
    /// Tells this program's registration from that of another one with the same name.
    struct Owner {
        static let key = Declarations.runKey
        let id = String(UInt64.random(in: .min ... .max), radix: 16)
        let addresses: [String]

        /// A bilibili node's update replaces all metadata, so without an id the addresses decide.
        func owns(_ instance: API.Instance) -> Bool {
            let found = instance.metadata[Self.key] ?? ""
            let others = instance.addrs.joined(separator: ",")
            return found.isEmpty
                ? others.isEmpty || others == addresses.joined(separator: ",") : found == id
        }
    }

    let caller: RegistryConnection
    /// Nil if the zone or the env has to come from the registry, and no node has responded yet.
    private(set) var key: API.Key?
    let callSeconds: Int
    let owner: Owner
    var isRegistered = false
    /// Whether another program has registered under this name since.
    private(set) var isDisplaced = false
    /// Whether the last response has shown the instance. Until then `forward` may only have kept
    /// the registration, which can still lose against a predecessor's deregistration.
    private(set) var isConfirmed = false
    var pace = HeartbeatPace()
    var port = PortWatch()
    var listeners = Listeners()
    var status: String { port.isClosed ? "2" : "1" }
    /// The status that the registry has taken last.
    var sentStatus: String?
    /// Whether a registration was sent. The registry may have it even if the response was lost.
    private(set) var mayBeRegistered = false
    private var complaint = ""

    init(caller: RegistryConnection, key: API.Key?, callSeconds: Int, owner: Owner) {
        self.owner = owner
        self.caller = caller
        self.key = key
        self.callSeconds = callSeconds
    }

    /// Asks the registry for the zone and the env that are not set. Returns whether the
    /// instance has its whole name.
    mutating func complete(_ instance: InstanceOptions) -> Bool {
        if key != nil { return true }
        do throws(CommandFailure) {
            key = try instance.key(at: caller, seconds: callSeconds, addresses: owner.addresses)
            return true
        } catch {
            note("\(error)", of: .register)
            return false
        }
    }

    /// The instances that have this name now; nil if no node says.
    func holders() -> [API.Instance]? {
        guard let key else { return nil }
        let fields = key.fields.filter { $0.0 != "hostname" } + [("status", "3")]
        do throws(CommandFailure) {
            let response = try caller.ask(.fetch, fields, seconds: callSeconds)
            if response.code == .notFound { return [] }
            return try response.data(API.App.self).instances.filter { $0.key == key }
        } catch {
            return nil
        }
    }

    /// Sends a change, unless the registration has become another program's. The response to a
    /// renewal shows that. Returns whether the change was made.
    mutating func change(_ route: Route, _ fields: [(String, String)] = []) -> Bool {
        mayBeRegistered && !isDisplaced && send(.renew) == .success && !isDisplaced
            && send(route, fields) == .success
    }

    /// The code of the response, or nil if no node responds.
    mutating func send(_ route: Route, _ fields: [(String, String)] = []) -> ResultCode? {
        if route == .register { (mayBeRegistered, isDisplaced) = (true, false) }
        var failure = ""
        var code: ResultCode?
        do throws(CommandFailure) {
            let response = try caller.ask(route, (key?.fields ?? []) + fields, seconds: callSeconds)
            code = response.code
            let held = route == .renew && code == .success ? API.Instance(response.rawData) : nil
            isConfirmed = held != nil
            if let held, !owner.owns(held) {
                (isDisplaced, isRegistered) = (true, false)
                StandardStream.error.write(
                    line: "discovery run: another program has registered under this name; this "
                        + "program is registered again if the other program leaves")
            }
            if response.code != .success, response.code != .notFound {
                failure = "the registry answered \(response.code): \(response.message)"
            }
        } catch {
            failure = "\(error)"
        }
        if code == .success, !complaint.isEmpty {
            StandardStream.error.write(line: "discovery run: \(route.name) has succeeded")
            complaint = ""
        }
        note(failure, of: route)
        return code
    }

    /// Prints a failure, unless it is the same as the last one. Empty: there was none.
    private mutating func note(_ failure: String, of route: Route) {
        if failure.isEmpty || failure == complaint { return }
        StandardStream.error.write(
            line: "discovery run: \(route.name) failed: "
                + Message.shown(failure.replacing("\n", with: "; ")))
        complaint = failure
    }
}
