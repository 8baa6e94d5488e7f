internal import DiscoveryWire

/// The node's store is of a cluster with another name, so the node does not start.
struct ForeignStore: Error, CustomStringConvertible {
    let folder: String
    let name: String
    let ownName: String

    var description: String {
        """
        the store in \(folder) belongs to the cluster \(Message.quote(name)), but cluster.name is \
        \(Message.quote(ownName)). To join without these records, delete the folder. \
        To keep them under the new name, run: discovery restore \(folder)/registry.db --store \
        \(folder)
        """
    }
}
