internal import DiscoveryCore
internal import DiscoveryWire

/// One instance in the output of `discovery export`, which somebody may have edited.
enum ExportLine {
    private static let keys = [
        "env", "appid", "zone", "hostname", "addrs", "status", "region", "version", "metadata",
    ]

    /// Why every node would refuse the instance whatever its limits are, or a part would be lost.
    static func problem(of instance: JSONTree) -> String? {
        guard let names = instance.membersIfAny?.map(\.name) else {
            return Message.wrong("the line", instance.found, mustBe: "an object for one instance")
        }
        let absent = keys.filter { !names.contains($0) }
        for name in names where !absent.isEmpty && !keys.contains(name) {
            guard let meant = Spelling.nearest(to: name, among: absent) else { continue }
            return "the key \(Message.quote(name)) must be spelt \(meant)"
        }
        return problem(withValuesOf: instance) ?? problem(withMetadataOf: instance)
    }

    private static func wrong(_ path: String, _ value: JSONTree, mustBe rule: String) -> String {
        Message.wrong(path, value == .null ? "missing" : value.found, mustBe: rule)
    }

    private static func problem(withValuesOf instance: JSONTree) -> String? {
        let addresses = instance["addrs"]
        if addresses.items.isEmpty {
            let found = addresses == .list([]) ? JSONTree.null : addresses
            return wrong("addrs", found, mustBe: "a list like [\"http://10.0.0.1:80\"]")
        }
        for (index, address) in addresses.items.enumerated() where address.text.isEmpty {
            return wrong("addrs[\(index)]", address, mustBe: "an address as a string")
        }
        for name in ["env", "appid", "zone", "hostname"] {
            let (text, limit) = (instance[name].text, KeyField.bytesMax)
            if KeyField.isSound(text.utf8.span), text.utf8.count <= limit { continue }
            return wrong(
                name, instance[name],
                mustBe: "a string of 1 to \(limit) bytes without control characters")
        }
        for name in ["region", "version"]
        where instance[name] != .null && instance[name].textIfAny == nil {
            return wrong(name, instance[name], mustBe: "a string")
        }
        if instance["appid"].text == "infra.discovery" {
            return "appid is infra.discovery, but nodes register themselves"
        }
        if [1, 2].contains(instance["status"].integer) { return nil }
        return wrong("status", instance["status"], mustBe: "the number 1 or 2")
    }

    private static func problem(withMetadataOf instance: JSONTree) -> String? {
        let metadata = instance["metadata"]
        if metadata != .null, metadata.membersIfAny == nil {
            return wrong("metadata", metadata, mustBe: "an object")
        }
        for member in metadata.members
        where member.value.membersIfAny != nil || member.value.itemsIfAny != nil {
            return wrong("metadata.\(Message.quote(member.name))", member.value, mustBe: "a string")
        }
        return Declarations(
            metadata: metadata.members.map {
                InstanceContent.Entry(key: Array($0.name.utf8), value: Array($0.value.text.utf8))
            },
            addresses: instance["addrs"].items.map { Array($0.text.utf8) }
        ).problem
    }
}
