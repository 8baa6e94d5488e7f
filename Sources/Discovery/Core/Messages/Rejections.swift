/// The rejections that several operations share.
extension Outcome {
    /// For an operator action that finds nothing, while an unreachable peer may have its subject.
    package static var mayBeElsewhere: Outcome {
        .refused(.notReady, "not known here, but this node cannot reach all others: try again")
    }

    static var stopping: Outcome { .refused(.stopping, "this node is about to stop") }

    /// Only a node itself writes its instance, because clients find the nodes by it.
    static var ownInstance: Outcome {
        .refused(
            .invalid,
            "hostname belongs to this node's own instance in infra.discovery, which only the "
                + "node itself may write")
    }

    static var noRoomInMetadata: Outcome {
        .refused(.invalid, "the metadata leaves no room for a maintenance or override")
    }

    static var changedMeanwhile: Outcome {
        .refused(.overloaded, "another request has changed the instance meanwhile: try again")
    }

    static func tooFarAhead(_ name: String) -> Outcome {
        .refused(.invalid, "\(name) is more than a day ahead of this node's clock")
    }
}
