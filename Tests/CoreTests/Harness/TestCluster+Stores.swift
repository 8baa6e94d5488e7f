import DiscoveryCore

/// The stores that the nodes of a cluster may start from.
extension TestCluster {
    func ago(days: Int) -> WallTime { now.wall - days * TimeSpan.day }

    func instance(_ host: String, days: Int = 50) -> Transaction.Row {
        let record = CoreTests.record(
            host, version: RecordVersion(at: ago(days: days)),
            content: content(metadata: Self.permanent)
        )
        return Transaction.Row(key: record.key, record: record, heard: nil)
    }

    func tombstone(_ host: String, days: Int) -> Transaction.Row {
        let time = ago(days: days)
        var record = Record(key: key(host), version: RecordVersion(at: time), kind: .cancelled)
        record.isLasting = true
        return Transaction.Row(key: record.key, record: record, heard: time)
    }

    func store(days: Int, _ rows: [Transaction.Row], of name: String = "prod")
        -> Transaction
    {
        var stored = Transaction(time: ago(days: days), rows: rows)
        stored.label = .init(cluster: name, env: "dev", forgottenUntil: .zero)
        return stored
    }

    static let permanent = [(Declarations.leaseKey, Declarations.permanent)]
}
