import DiscoveryCore

/// Writes the response to consumers, which bilibili nodes do not have.
enum ConsumerWriter {
    static func append(_ report: ConsumerReport, among view: RegistryView, to out: inout [UInt8]) {
        let (rows, isTruncated) = report.rows(among: view)
        out.append(ResponseWriter.dataHead + #"{"consumers":["#)
        for (index, row) in rows.enumerated() {
            if index > 0 { out.append(",") }
            append(row, to: &out)
        }
        let isComplete =
            report.unheard.isEmpty && !isTruncated && !rows.contains(where: \.consumer.readsAllApps)
            && report.time - report.watchedSince >= ConsumerReport.lifetime - .hour
        out.append(#"],"complete":\#(isComplete),"truncated":\#(isTruncated),"watched_since":"#)
        out.append(number: report.watchedSince)
        out.append(#","unheard":"#)
        out.append(list: report.unheard.map { Array($0.utf8) })
        out.append("}}")
    }

    private static func append(_ row: ConsumerReport.Row, to out: inout [UInt8]) {
        let (consumer, app) = (row.consumer, row.consumer.app)
        out.append(#"{"all_apps":\#(consumer.readsAllApps)"#)
        out.append(member: "env", Array(app.packed[app.env.range]))
        out.append(member: "appid", Array(app.packed[app.appid.range]))
        out.append(member: "caller", row.caller.map { Array($0.packed[$0.appid.range]) } ?? [])
        for (name, text) in [
            ("host", consumer.host), ("address", consumer.client.address),
            ("protocol", consumer.client.protocolName), ("principal", consumer.client.principal),
            ("node", row.node), ("weights", row.weightUse.name),
        ] {
            out.append(member: name, Array(text.utf8))
        }
        out.append(#","last_read":"#)
        out.append(number: row.lastRead)
        out.append("}")
    }
}
