/// A snapshot of all instances. There are many, so another queue sorts and encodes them.
package final class RegistryView: Sendable {
    package struct Row: Sendable {
        package let instance: Instance
        package let renewed: WallTime

        package init(instance: Instance, renewed: WallTime) {
            self.instance = instance
            self.renewed = renewed
        }
    }

    /// In no particular order. An instance that registered anew while the snapshot was made may be
    /// there twice.
    package let rows: [Row]
    /// Registered, but in no list for consumers.
    package let unlisted: [Row]
    /// Each snapshot has a greater number than the one before.
    package let number: Int
    package let attachment: (any ViewAttachment)?

    package init(
        rows: [Row], unlisted: [Row] = [], number: Int = 0, attachment: (any ViewAttachment)? = nil
    ) {
        self.rows = rows
        self.unlisted = unlisted
        self.number = number
        self.attachment = attachment
    }
}
