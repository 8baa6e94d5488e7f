/// One registered provider: its spec, its conditions, and what follows from both. Immutable: a
/// change replaces the whole object, so any thread may read it.
///
/// The time of the last renewal lies beside the instance in the registry, because a renewal must
/// not allocate.
package final class Instance: Sendable {
    /// All that an instance is made from.
    struct Draft {
        let key: InstanceKey
        var spec: InstanceSpec
        var conditions = Conditions()
        var projection = Projection()
        var origin: UInt16 = 0
        var registered: WallTime
        var upSince: WallTime
        var servingSince: WallTime
        var version: RecordVersion
    }

    /// How conditions are expressed to bilibili nodes, which know only status and metadata.
    /// `Bilibili/` decides that.
    struct Projection: Equatable {
        /// Whether peers are sent `shown` and status 2 in place of the spec.
        var isOut = false
        /// A further entry of `shown`.
        var annotation: InstanceContent.Entry?
    }

    /// What most instances have none of, so that they stay small.
    private final class Details: Sendable {
        let spec: InstanceSpec
        let conditions: Conditions
        let projection: Projection

        init(_ draft: Draft) {
            (spec, conditions, projection) = (draft.spec, draft.conditions, draft.projection)
        }
    }

    package let key: InstanceKey
    /// What readers get: `content`, with the annotations of its conditions.
    package let shown: InstanceContent
    private let details: Details?
    /// The status in its record: that of the client, or 2 while operator actions keep the instance
    /// out.
    package let ownStatus: InstanceStatus
    /// The status of `availability`, which consumers see.
    package let status: InstanceStatus
    /// The node whose client made this version, as an index into the registry's `Origins`.
    let origin: UInt16
    /// The weight in `shown`, which lists need of every instance: 0 if the key is absent, and -1 if
    /// the value does not fit.
    let statedWeight: Int32
    /// When the instance was registered last.
    package let registered: WallTime
    /// When the instance was first registered, or last set to status 1 by `set`.
    package let upSince: WallTime
    /// When the instance's present process began to take traffic, which is where a warm-up starts.
    /// The time only grows. A bilibili node does not pass it on, so nodes may compute different
    /// weights until the warm-up ends.
    package let servingSince: WallTime
    /// Grows with every write. Clients know it as `dirty_timestamp`. The version
    /// of the program is in `content`.
    package let version: RecordVersion
    /// A hash of all that consumers see, but for the text of a failure's reason: two nodes may have
    /// seen the same crash.
    let contentHash: UInt64

    init(_ draft: Draft) {
        (key, ownStatus, origin) = (draft.key, draft.spec.status, draft.origin)
        (registered, upSince, version) = (draft.registered, draft.upSince, draft.version)
        servingSince = draft.servingSince
        statedWeight = draft.spec.content.statedWeight.map { Int32(exactly: $0) ?? -1 } ?? 0
        if draft.conditions.isEmpty, draft.spec.declaresNothing {
            (details, shown, status) = (nil, draft.spec.content, draft.spec.status)
            contentHash = Instance.hash(key, shown, status)
            return
        }
        details = Details(draft)
        status = Availability(draft.spec.status, draft.conditions, draft.spec.actions).status
        let health = draft.spec.status == .up ? draft.conditions.health : nil
        shown = [health?.mark, draft.projection.annotation].reduce(draft.spec.content) {
            content, entry in
            entry.flatMap { content.merging([$0], keepsOld: true) } ?? content
        }
        // Some protocols show the state of each check, also of an instance that waits.
        let states = draft.conditions.health.map { [$0.state] + $0.results.map(\.state) } ?? []
        let records = draft.conditions.machine?.records.map(\.contentHash) ?? []
        var hash = Instance.hash(key, draft.spec.content, status)
        if let weight = draft.conditions.weight {
            hash = ByteHash.join(hash, UInt64(weight.value) | UInt64(weight.reduced ?? 0) << 32)
        }
        contentHash = (states.map { UInt64($0.rawValue) } + records).reduce(hash, ByteHash.join)
    }

    package convenience init(
        key: InstanceKey, content: InstanceContent, status: InstanceStatus, registered: WallTime,
        upSince: WallTime, version: RecordVersion, conditions: Conditions = Conditions()
    ) {
        self.init(
            Draft(
                key: key, spec: InstanceSpec(reading: content, status, nil),
                conditions: conditions,
                registered: registered, upSince: upSince, servingSince: upSince, version: version))
    }

    var draft: Draft {
        Draft(
            key: key, spec: details?.spec ?? InstanceSpec(shown, ownStatus),
            conditions: conditions, projection: projection, origin: origin, registered: registered,
            upSince: upSince, servingSince: servingSince, version: version)
    }

    /// The instance without its conditions, as readers would see it if nothing kept it out.
    package var asRegistered: Instance {
        guard details != nil else { return self }
        var draft = draft
        (draft.conditions, draft.projection) = (Conditions(), Projection())
        return Instance(draft)
    }

    /// What the client has said of its instance.
    package var content: InstanceContent { details?.spec.content ?? shown }
    package var declared: Declarations { details?.spec.declared ?? Declarations() }
    package var conditions: Conditions { details?.conditions ?? Conditions() }
    package var availability: Availability { Availability(ownStatus, conditions, actions) }
    package var actions: OperatorActions { details?.spec.actions ?? OperatorActions() }
    package var clientStatus: InstanceStatus { actions.clientStatus(of: ownStatus) }
    var projection: Projection { details?.projection ?? Projection() }

    package var isDrained: Bool { details?.conditions.isDrained == true }
    package var exclusion: InstanceKey? { details?.conditions.exclusion }
    package var shapedWeight: ShapedWeight? { details?.conditions.weight }
    /// Whether a record beside the instance keeps it out, which bilibili nodes know nothing of.
    var isOutByOperator: Bool { isDrained || exclusion != nil }
    package var isSuperseded: Bool { details?.conditions.isSuperseded == true }
    /// Whether no list has the instance, not even with status 2: it has timed out for
    /// `remove_after`, or it is a superseded copy.
    package var isUnlisted: Bool { details?.conditions.isPastRemoveAfter == true || isSuperseded }
    package var health: Health.State { details?.conditions.health?.state ?? .passing }
    package var isCritical: Bool { health == .critical }
    package var liveness: Liveness { details?.conditions.liveness ?? .healthy }
    package var state: InstanceState {
        if details == nil { return status == .up ? .serving : .waiting }
        let failsOwnCheck = ownStatus == .waiting && content.reportsFailedCheck
        let fails = failsOwnCheck || details?.conditions.machine?.obstacle?.state == .failing
        return fails ? .failing : InstanceState(availability, liveness)
    }

    package var standing: Standing {
        if details == nil { return status == .up ? .healthy : .withdrawn }
        return Standing(status == .up ? [] : availability.causes, liveness)
    }

    /// Whether the instance is unreachable, and listed because its app fails open.
    package var isFailingOpen: Bool {
        status == .up && standing == .failingOpen && !key.isOfMachine
    }

    static func hash(
        _ key: InstanceKey, _ content: InstanceContent, _ status: InstanceStatus
    ) -> UInt64 {
        ByteHash.join(
            ByteHash.join(ByteHash.common.wide(key.packed.span), UInt64(status.rawValue)),
            ByteHash.common.wide(content.packed.span))
    }

    /// A hash of the record that other nodes are sent. Nodes that hold the same agree on it.
    package var digest: UInt64 {
        var hash = contentHash
        if let details {
            hash =
                details.projection.isOut
                ? Instance.hash(key, shown, .waiting) : Instance.hash(key, content, ownStatus)
        }
        return ByteHash.join(hash, UInt64(bitPattern: version.rawValue))
    }

    /// Roughly the memory that the instance takes in a registry: the bytes of its names and
    /// content, and a constant that was measured with a million small instances.
    package var byteCount: Int { key.packed.count + shown.packed.count + 280 }

    /// What `byteCount` leaves out, because conditions must not use up the limit for instances. An
    /// annotated instance holds its content twice.
    var detailBytes: Int {
        guard let content = details?.spec.content.packed else { return 0 }
        return 200 + (content.count == shown.packed.count ? 0 : content.count)
    }

    /// Whether a client has said the same of its instance.
    package func holdsSame(_ content: InstanceContent, _ status: InstanceStatus) -> Bool {
        ownStatus == status && self.content == content
    }

    /// Whether this instance loses against another write of the same version. Any fixed order would
    /// do, as long as every node uses the same one.
    package func loses(to content: InstanceContent, _ status: InstanceStatus) -> Bool {
        // Status 1 wins, because a bilibili node may give back the status 2 of a projection.
        if self.content == content { return ownStatus.rawValue > status.rawValue }
        return self.content.packed.precedes(content.packed)
    }
}
