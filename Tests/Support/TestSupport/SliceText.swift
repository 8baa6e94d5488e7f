/// EndpointSlices as an API server writes them.
package enum SliceText {
    package static let terminating = #""ready":false,"serving":true,"terminating":true"#

    package static func pod(
        _ name: String, _ ip: String = "10.0.0.1", _ conditions: String = #""ready":true"#,
        zone: String = "east-a"
    ) -> String {
        #"{"addresses":["\#(ip)"],"conditions":{\#(conditions)},"zone":"\#(zone)","#
            + #""nodeName":"worker-\#(name)","targetRef":{"kind":"Pod","name":"\#(name)"}}"#
    }

    /// Ports numbered from 1, the highest first.
    package static func ports(_ count: Int) -> String {
        let items = (1...count).reversed().map { #"{"name":"rtp-\#($0)","port":\#($0)}"# }
        return "[\(items.joined(separator: ","))]"
    }

    package static func slice(
        _ name: String, _ pods: [String], app: String = "demo.app",
        ports: String = #"[{"name":"http","port":80,"protocol":"TCP"}]"#, mainPort: String? = nil
    ) -> String {
        let endpoints = pods.isEmpty ? "null" : "[\(pods.joined(separator: ","))]"
        let main = mainPort.map { #""discovery.port":"\#($0)","# } ?? ""
        return #"{"metadata":{"name":"\#(name)","namespace":"shop","resourceVersion":"8","#
            + #""labels":{\#(main)"discovery.app":"\#(app)","#
            + #""kubernetes.io/service-name":"web"}},"#
            + #""endpoints":\#(endpoints),"ports":\#(ports)}"#
    }
}
