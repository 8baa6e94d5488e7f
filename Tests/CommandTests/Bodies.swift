import DiscoveryWire

extension JSONRecord {
    /// A blank record with the members of this JSON object.
    init(partial text: String) throws {
        let members = try JSONTree.read(Array(text.utf8).span, "the text").members
        try self.init(
            json: Self().tree.adding(Dictionary(members.map { ($0.name, $0.value) }) { $1 }))
    }
}

/// Gives each instance in the JSON text the names that it lacks.
func withNames(_ text: String) -> String {
    text.replacing(#"{"hostname""#, with: #"{"env":"dev","appid":"a","zone":"z","hostname""#)
}
