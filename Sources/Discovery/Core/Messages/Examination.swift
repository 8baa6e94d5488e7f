/// What a command asks about one app before it acts. An examination changes nothing.
package enum Examination: Sendable {
    /// All instances, also the unlisted ones. A name selects the hostnames `NAME` and `NAME@…`.
    case registered(AppKey, name: [UInt8] = [])
    /// The listed instances whose probes are not known to have passed since their registration.
    case unchecked(AppKey)
    /// What this registration would make of its instance as an edit.
    case edit(Registration)

    package enum Result: Sendable {
        /// In no particular order.
        case instances([Instance])
        case edit(InstanceKey, before: Declared, after: Declared)
    }

    /// What a client has said of its instance.
    package struct Declared: Equatable, Sendable {
        package let content: InstanceContent
        package let status: InstanceStatus
    }

    var app: AppKey {
        switch self {
        case .registered(let app, _), .unchecked(let app): app
        case .edit(let registration): registration.key.app
        }
    }
}
