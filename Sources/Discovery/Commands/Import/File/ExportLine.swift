internal import DiscoveryCore
internal import DiscoveryWire

/// One instance in the output of `discovery export`, which somebody may have edited.
enum ExportLine {
    private static let keys = [
        "env", "appid", "zone", "hostname", "addrs", "status", "region", "version", "metadata",
    ]

    static func read(_ line: JSONTree) throws(Rejection) -> API.Instance {
        if let problem = problem(of: line) { throw Rejection(problem) }
        // As a node reads metadata.
        let metadata = line["metadata"].members.map { member in
            let text = member.value == .null ? "" : member.value.textIfAny ?? member.value.json
            return JSONTree.Member(name: member.name, value: .text(text))
        }
        let own = line.members.filter {
            keys.contains($0.name) && $0.name != "metadata" && $0.value != .null
        }
        return try API.Instance(
            json: .object(own + [.init(name: "metadata", value: .object(metadata))]))
    }

    /// Why no node would take the instance from this command. Other protocols may have registered
    /// it.
    static func obstacle(toWriting instance: API.Instance) -> String? {
        if instance.addrs.isEmpty { return wrong("addrs", .null, mustBe: addressesRule) }
        return instance.content.flatMap { Declarations($0).problem }
    }

    private static let addressesRule = "a list like [\"http://10.0.0.1:80\"]"

    private static func problem(of instance: JSONTree) -> String? {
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
        if addresses.itemsIfAny == nil { return wrong("addrs", addresses, mustBe: addressesRule) }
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
        return nil
    }
}
