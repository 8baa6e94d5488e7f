internal import DiscoveryWire
import Glibc

/// Reports the labelled Services that give no instances. Kubernetes copies the labels of a Service
/// to its EndpointSlices only if it has a selector, so the importer never sees the others.
struct ServiceReview {
    let api: KubernetesAPI
    var log = ImportLog()

    private static let intervalSeconds: UInt32 = 60

    mutating func run() -> Never {
        while true {
            do {
                var problems: [String] = []
                _ = try api.list(.services) {
                    if let found = Self.problem(of: $0) { problems.append(found) }
                }
                for problem in problems { log.reportOnce(problem) }
            } catch {
                log.reportOnce("Services without a selector cannot be reported: \(error)")
            }
            sleep(Self.intervalSeconds)
        }
    }

    static func problem(of service: JSONTree) -> String? {
        let (metadata, spec) = (service["metadata"], service["spec"])
        let name = "Service \(metadata["namespace"].text)/\(metadata["name"].text)"
        if spec["type"].text == "ExternalName" {
            return "\(name) is not imported: it is an ExternalName, and has no pods"
        }
        guard spec["selector"].members.isEmpty else { return nil }
        return "\(name) has no selector, so its label \(EndpointSlice.label) has no effect: "
            + "put the label on its Endpoints or EndpointSlices"
    }
}
