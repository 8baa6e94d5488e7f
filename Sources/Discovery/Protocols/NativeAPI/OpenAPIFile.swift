internal import CDiscoveryOpenAPI
internal import DiscoveryCore
internal import DiscoveryHTTP
package import DiscoveryProtocolKit
internal import DiscoveryWire

/// Serves `Files/openapi.json` with the limits of this node.
package enum OpenAPIFile {
    package static func route(at path: String, in context: ProtocolContext) -> HTTPRoute {
        var response: Response?
        return HTTPRoute("openapi", [.get], path, .query, encoder: AnyEncoder(StatusEncoder())) {
            _, _, _ in
            let file = response ?? make(with: context.wire.limits)
            response = file
            return .response(file)
        }
    }

    /// In the file, each limit has its default, and `x-limit` directly behind it.
    private static func make(with limits: WireLimits) -> Response {
        let named: [(name: String, limit: KeyPath<WireLimits, Int>)] = [
            ("apps", \.appsMax), ("addresses", \.addrsMax), ("hosts", \.hostsMax),
            ("name", \.keyBytesMax), ("field", \.fieldBytesMax), ("metadata", \.metadataBytesMax),
        ]
        var text = Array(unsafe String(cString: openapi_json()).utf8)
        for (name, path) in named where limits[keyPath: path] != WireLimits()[keyPath: path] {
            func marked(_ limits: WireLimits) -> [UInt8] {
                Array(#": \#(limits[keyPath: path]), "x-limit": "\#(name)""#.utf8)
            }
            text.replace(marked(WireLimits()), with: marked(limits))
        }
        let head = ResponseHead(status: 200, contentType: ResponseHead.json)
        return Response(head, SharedBody(text))
    }
}
