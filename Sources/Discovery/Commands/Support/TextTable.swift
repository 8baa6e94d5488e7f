internal import DiscoveryWire

/// A table for people, with columns as wide as their content. Values from the registry may hold
/// anything, so characters that are not printable are replaced.
package struct TextTable {
    private var rows: [[String]]

    package init(_ head: String...) { self.init(head) }

    init(_ head: [String]) { rows = [head] }

    package mutating func add(_ row: String...) { add(row) }

    mutating func add(_ row: [String]) { rows.append(row.map { Message.shown($0) }) }

    package var lines: [String] {
        var widths = [Int](repeating: 0, count: rows[0].count)
        for row in rows {
            for (column, cell) in row.enumerated() {
                widths[column] = max(widths[column], cell.count)
            }
        }
        return rows.map { row in
            var line = ""
            for (column, cell) in row.enumerated() {
                line += cell
                if column < row.count - 1 {
                    line += String(repeating: " ", count: widths[column] - cell.count + 2)
                }
            }
            return line
        }
    }

    func show() throws(CommandFailure) { try CommandOutput.show(lines) }
}

extension String {
    var orDash: String { isEmpty ? "-" : self }
}
