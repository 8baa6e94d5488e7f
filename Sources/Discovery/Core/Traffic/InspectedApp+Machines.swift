extension InspectedApp {
    /// The first `countMax` instances that have exactly this hostname or IP address.
    package func first(_ countMax: Int, onMachine machine: [UInt8]) -> [Instance] {
        let wanted = EvacuationIndex.hash(of: machine)
        return first(countMax) { $0.isOnMachine(wanted) }
    }
}
