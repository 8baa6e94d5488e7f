internal import DiscoveryWire

/// The service and the checks that a registration names, for `discovery forward`.
package struct ConsulSubject {
    package let service: String?
    package let namespace: String?
    package let checks: [String]
    package private(set) var addresses: [[UInt8]] = []

    /// Whether a node would take the body of `check/update`.
    package static func isReport(_ body: Span<UInt8>) -> Bool {
        do throws(Rejection) {
            let status = try ConsulObject(try ConsulObject.tree(body), at: "").text("Status")
            return ConsulCheck.state(named: status ?? "") != nil
        } catch {
            return false
        }
    }

    /// Nil if a node would refuse the body.
    package init?(_ body: Span<UInt8>, isOfCheck: Bool) {
        do throws(Rejection) {
            let object = try ConsulObject(try ConsulObject.tree(body), at: "")
            if isOfCheck {
                let id = try object.name(object.has("ID") ? "ID" : "CheckID")
                guard let name = try object.name("Name") else { return nil }
                (service, namespace) = (try object.name("ServiceID"), nil)
                checks = [try ConsulCheck(object, id: id ?? name).id]
            } else {
                let anyMachine = ConsulNode(name: "127.0.0.1", address: "127.0.0.1")
                let read = try ConsulService(object, from: anyMachine)
                (service, namespace) = (read.record.id, read.namespace)
                checks = read.checks.map(\.id)
                addresses = read.parts.addrs
            }
        } catch {
            return nil
        }
    }
}
