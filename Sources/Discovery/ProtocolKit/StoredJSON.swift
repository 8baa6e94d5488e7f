package import DiscoveryCore
internal import FoundationEssentials

/// A protocol keeps what only it knows of an instance as JSON in the metadata, where every node
/// replicates and stores it. Any client can write there, so what cannot be read counts as absent.
extension InstanceContent {
    package func decoded<Value: Decodable>(_ type: Value.Type, for key: String) -> Value? {
        guard let bytes = value(for: key) else { return nil }
        do {
            return try JSONDecoder().decode(type, from: Data(bytes))
        } catch {
            return nil
        }
    }
}

extension InstanceContent.Entry {
    package init(_ key: String, json value: some Encodable) {
        self.init(key: Array(key.utf8), value: ResponseBody.json(value))
    }
}
