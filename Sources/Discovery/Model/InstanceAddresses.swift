/// What a reader will do with an address.
package enum AddressUse: Hashable, Sendable {
    /// Unknown, so the reader gets the main address.
    case any
    /// HTTP/1.1 without TLS.
    case plainHTTP
    case grpc
    /// Only an address with this scheme, or of the port with this name. In lower case.
    case named(String)
}

/// The addresses of an instance, and the one rule by which the node's protocols and the Swift
/// library choose among them. The rule does not apply to an instance of Consul's or Eureka's API in
/// that same API, which shows the address and the port as they were registered.
package struct InstanceAddresses {
    package struct Address {
        private let bytes: ArraySlice<UInt8>
        /// In lower case; empty if the address has none.
        package let scheme: String
        /// Without brackets.
        package let host: String
        package let port: UInt16
        /// What the metadata calls the port, in lower case.
        let portNames: [String]

        package var url: String { String(decoding: bytes, as: UTF8.self) }

        /// Nil without a host and a port. Allocates nothing for a usual address, because an app's
        /// addresses are all read again when one of its instances changes.
        fileprivate init?(_ url: ArraySlice<UInt8>, portNames: [UInt16: [String]]) {
            let text = url.span
            let layout = URLParts.Layout(text)
            guard !layout.host.isEmpty, let port = layout.port(in: text) else { return nil }
            // `lowercased` looks each letter up in Unicode's tables.
            let hasCapital = (0..<layout.schemeEnd).contains {
                (0x41...0x5A).contains(text[$0]) || text[$0] >= 0x80
            }
            let scheme = text.extracting(..<layout.schemeEnd).decoded
            self.scheme = hasCapital ? scheme.lowercased() : scheme
            (bytes, host) = (url, text.extracting(layout.host).decoded)
            (self.port, self.portNames) = (port, portNames[port] ?? [])
        }
    }

    private static let portNamesMax = 2

    /// The addresses that have a host and a port, in their order.
    package private(set) var all: [Address] = []
    /// The name or the number of the port that the instance calls its main one.
    private let mainPort: String?
    private var portNames: [UInt16: [String]] = [:]

    /// `metadata`: sorted by key.
    package init(_ urls: [[UInt8]], metadata: [(key: String, value: String)]) {
        for (key, value) in metadata where key.hasPrefix(PortRole.namePrefix) {
            guard let port = UInt16(value), portNames[port]?.count ?? 0 < Self.portNamesMax else {
                continue
            }
            portNames[port, default: []].append(
                key.dropFirst(PortRole.namePrefix.count).lowercased())
        }
        mainPort = metadata.first { $0.key == PortRole.mainKey && !$0.value.isEmpty }?.value
            .lowercased()
        for url in urls { add(url[...]) }
    }

    /// Unpacks only the metadata that is about ports.
    package init(of content: InstanceContent) {
        let (prefix, mainKey) = (PortRole.namePrefix, PortRole.mainKey)
        let metadata = content.metadata { key in
            key.extracting(first: prefix.utf8.count).holdsSame(as: prefix.utf8.span)
                || key.holdsSame(as: mainKey.utf8.span)
        }
        self.init([], metadata: metadata)
        let packed = content.packed.span
        var reader = content.reader
        for _ in 0..<2 { _ = reader.field(of: packed) }
        let count = reader.count(in: packed)
        all.reserveCapacity(count)
        for _ in 0..<count { add(content.packed[reader.field(of: packed).range]) }
    }

    /// Whether `all` would have an address. Allocates nothing.
    package static func exist(in content: InstanceContent) -> Bool {
        content.hasAddress { url in
            let layout = URLParts.Layout(url)
            return !layout.host.isEmpty && layout.port(in: url) != nil
        }
    }

    private mutating func add(_ url: ArraySlice<UInt8>) {
        if let address = Address(url, portNames: portNames) { all.append(address) }
    }

    /// The best address for the use, and of equally good ones the first. `isUsable`: what else the
    /// reader needs, such as an IP address.
    package func best(for use: AddressUse, where isUsable: (Address) -> Bool = { _ in true })
        -> Address?
    {
        var best: (index: Int, rank: Rank)?
        for (index, address) in all.enumerated() {
            if case .named(let name) = use, address.scheme != name,
                !address.portNames.contains(name)
            {
                continue
            }
            if all.count == 1 { return isUsable(address) ? address : nil }
            let rank = rank(of: address, for: use)
            if best.map({ rank < $0.rank }) ?? true, isUsable(address) { best = (index, rank) }
        }
        return best.map { all[$0.index] }
    }

    /// The names for which `AddressUse.named` finds an address.
    package var names: Set<String> { Set(all.flatMap { $0.portNames + [$0.scheme] }) }

    /// Whether the instance's metadata names this address as its main one.
    package func isNamedMain(_ address: Address) -> Bool {
        mainPort.map { (address.portNames + [address.scheme, "\(address.port)"]).contains($0) }
            == true
    }

    /// Whether any address shows that the port takes gRPC, HTTP/2 or TLS.
    private func hasOtherProtocol(at port: UInt16) -> Bool {
        all.contains {
            $0.port == port && ["grpc", "grpcs", "https", "h2c"].contains($0.scheme)
        }
    }

    /// The lowest rank is the best.
    private typealias Rank = (Int, Int, PortRole, Int)

    private func rank(of address: Address, for use: AddressUse) -> Rank {
        let (scheme, names) = (address.scheme, address.portNames)
        let isMain = isNamedMain(address)
        let role =
            isMain ? .service : names.reduce(PortRole(name: scheme)) { max($0, PortRole(name: $1)) }
        let isGRPC = scheme == "grpc" || scheme == "grpcs"
        let fits =
            switch use {
            case .grpc: isGRPC || scheme == "h2c" && role < .metrics
            case .plainHTTP:
                role == .service && (scheme == "http" || scheme == "web")
                    || isMain && !hasOtherProtocol(at: address.port)
            case .any, .named: true
            }
        return (fits ? 0 : 1, isMain ? 0 : 1, role, use == .grpc && !isGRPC ? 1 : 0)
    }
}
