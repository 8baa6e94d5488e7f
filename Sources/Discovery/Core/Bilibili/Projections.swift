/// Puts projections into the records that leave a node, and takes them out of those that arrive.
extension Record.State {
    /// `hasOtherUp`: whether another instance of the app takes traffic.
    init(projecting instance: Instance, hasOtherUp: Bool) {
        let isOut = instance.projection.isOut
        self.init(
            content: isOut ? instance.shown : instance.content,
            status: isOut ? .waiting : instance.ownStatus, registered: instance.registered,
            upSince: instance.upSince)
        servingSince = instance.servingSince
        guard instance.isOutByOperator, hasOtherUp else { return }
        drainedContent = instance.isCritical ? content : instance.shown.removing(Health.markKey)
    }

    package var statusForBilibili: InstanceStatus { drainedContent == nil ? status : .waiting }
    package var contentForBilibili: InstanceContent { drainedContent ?? content }

    /// Restores what the client has said. Returns the state that the mark named, if there was one.
    mutating func removeHealthMark() -> Health.State? {
        guard let marked = content.markedState else { return nil }
        content = content.removing(Health.markKey)
        if marked == .critical { status = .up }
        return marked
    }

    /// A client may register what it has read.
    mutating func removeMarks() {
        _ = removeHealthMark()
        content = content.withoutDrainMark.withOwnWeight
    }
}

extension InstanceContent {
    var withoutDrainMark: InstanceContent { hasReservedKey ? removing(DrainMark.key) : self }
}

extension [InstanceContent.Entry] {
    var withoutHealthMark: Self { filter { !$0.key.elementsEqual(Health.markKey.utf8) } }
}

extension Record {
    /// The record as its client has written it.
    var unmarked: Record {
        guard state?.content.markedState != nil, var state else { return self }
        _ = state.removeHealthMark()
        var record = self
        record.kind = .instance(state)
        return record
    }
}

/// A record without the projection of health that it came with.
struct HealthDecoding {
    private(set) var record: Record
    private(set) var state: Record.State
    private let marked: Health.State?
    private let statusAsSent: InstanceStatus

    /// Nil if the record is only the echo of a critical instance that was evicted here: a bilibili
    /// node takes a registration for a renewal, so what it gives back is no sign of life.
    init?(_ record: Record, _ state: Record.State, held: Instance?, wasEvicted: Bool) {
        (self.record, self.state, statusAsSent) = (record, state, state.status)
        marked = self.state.removeHealthMark()
        if marked == .critical, state.health?.state != .critical, state.timeoutReport == nil {
            if let held, held.isCritical {
                (self.record.age, self.state.registered) = (Record.noHeartbeat, held.registered)
            } else if wasEvicted, Declarations(self.state.content).lifetime != .permanent {
                return nil
            }
        }
        self.record.kind = .instance(self.state)
    }

    /// Whether the sender shows the merged instance wrongly. A bilibili node takes the mark from
    /// any response.
    func needsReissue(of held: Instance) -> Bool {
        let isOut = marked == .critical && statusAsSent == .waiting
        let isRight = isOut ? held.isCritical : marked == nil && !held.projection.isOut
        return held.version == record.version && !isRight
    }
}

/// A record that a bilibili node has given back, without its `DrainMark`.
struct DrainDecoding {
    private(set) var record: Record
    private let mark: DrainMark
    /// Whether the record had status 2 because of the drain, and not by its client.
    private let isDrainsStatus: Bool

    init(_ record: Record, _ state: Record.State, _ mark: DrainMark, held: Instance?) {
        var state = state
        state.content = state.content.withoutDrainMark
        // An update at the bilibili node makes another version. Its status is the client's only if
        // that is all that it can have changed.
        let isSet =
            !record.version.isOfSameWrite(as: mark.version)
        isDrainsStatus = state.status == .waiting && !(isSet && held?.content == state.content)
        if isDrainsStatus { state.status = .up }
        (self.record, self.mark) = (record, mark)
        // A bilibili node takes a peer's registration for a renewal, and was sent overdue instances
        // too.
        if let held,
            record.version.isOfSameWrite(as: held.version)
        {
            (self.record.age, state.registered) = (Record.noHeartbeat, held.registered)
        }
        self.record.kind = .instance(state)
    }

    /// The drain that the mark tells of, for a node that has lost it. It begins a nanosecond early,
    /// so the operator's own record wins if that still exists.
    func lostDrain(origin: [UInt8], in step: borrowing Step) -> Record? {
        let age = max(.zero, step.wall - mark.begin.time)
        guard isDrainsStatus, !record.key.isOfNode, age < mark.length,
            mark.length <= OperatorRule.drainLengthMax, !step.isTooFarAhead(mark.begin)
        else { return nil }
        let drain = OperatorRule.drain(
            length: mark.length,
            lifetime: min(mark.length + OperatorRule.drainGrace, OperatorRule.drainLengthMax),
            reason: Array("restored from a Go node".utf8), author: [])
        return Record(
            key: record.key.drain, version: mark.begin.advanced(by: -1), kind: .rule(drain),
            origin: origin,
            age: age)
    }

    func needsReissue(of held: Instance) -> Bool {
        held.version == record.version && held.shown.drainMark != mark
    }
}
