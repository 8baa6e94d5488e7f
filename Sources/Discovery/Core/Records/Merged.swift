/// What has become of a record from a peer or from the store.
enum Merged {
    /// The record was newer, and is stored now.
    case taken
    case same
    /// This node holds something newer: this record.
    case stale(Record)
    case refused(Outcome)
}
