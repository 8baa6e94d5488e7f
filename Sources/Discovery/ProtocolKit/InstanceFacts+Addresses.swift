internal import DiscoveryShared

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

/// The one rule by which all protocols choose among the addresses of an instance.
extension InstanceFacts {
    /// The best address for the use, and of equally good ones the first. `isUsable`: what else the
    /// reader needs, such as an IP address.
    package func address(for use: AddressUse, where isUsable: (Address) -> Bool = { _ in true })
        -> Address?
    {
        let usable = addresses.filter { address in
            guard case .named(let name) = use else { return isUsable(address) }
            return (address.scheme == name || address.portNames.contains(name)) && isUsable(address)
        }
        if usable.count < 2 { return usable.first }
        return usable.map { ($0, rank(of: $0, for: use)) }.min { $0.1 < $1.1 }?.0
    }

    /// The names for which `AddressUse.named` finds an address.
    package var addressNames: Set<String> { Set(addresses.flatMap { $0.portNames + [$0.scheme] }) }

    /// Whether any address shows that the port takes gRPC, HTTP/2 or TLS.
    private func hasOtherProtocol(at port: UInt16) -> Bool {
        addresses.contains {
            $0.port == port && ["grpc", "grpcs", "https", "h2c"].contains($0.scheme)
        }
    }

    /// The lowest rank is the best.
    private func rank(of address: Address, for use: AddressUse) -> (Int, Int, PortRole, Int) {
        let (scheme, names) = (address.scheme, address.portNames)
        let isMain = mainPort.map { (names + [scheme, "\(address.port)"]).contains($0) } == true
        let role = isMain ? .service : (names + [scheme]).map(PortRole.init).max() ?? .service
        let isGRPC = ["grpc", "grpcs"].contains(scheme)
        let fits =
            switch use {
            case .grpc: isGRPC || scheme == "h2c" && role < .metrics
            case .plainHTTP:
                role == .service && ["http", "web"].contains(scheme)
                    || isMain && !hasOtherProtocol(at: address.port)
            case .any, .named: true
            }
        return (fits ? 0 : 1, isMain ? 0 : 1, role, use == .grpc && !isGRPC ? 1 : 0)
    }
}
