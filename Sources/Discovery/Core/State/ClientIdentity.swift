/// The sender of a request, as the receiving node knows it. An unknown part is empty.
package struct ClientIdentity: Hashable, Sendable {
    /// An IP literal.
    package var address: String
    /// The name of a table in the ACL file.
    package var principal: String
    /// Such as `consul`.
    package var protocolName: String

    package init(address: String = "", principal: String = "", protocolName: String = "") {
        (self.address, self.principal, self.protocolName) = (address, principal, protocolName)
    }
}
