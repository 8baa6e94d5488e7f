/// A node's progress in taking its store back.
struct Restoration {
    /// A store on which the node asks its seeds.
    struct Judgement {
        let store: Transaction
        let deadline: Instant
        /// A clock that was wrong at boot can be corrected at any time.
        var nextLook = Instant.min
    }

    var judgement: Judgement?
    /// From `Effect.waiting` until `Effect.joined`.
    var isWaiting = false
    /// Whether the store had history, or the node has found its cluster new.
    var hasOwnHistory = false
    /// See `Transaction.isCaughtUp`.
    var isCaughtUp = false
    /// How many instances it has taken.
    var instanceCount = 0
    /// The env that the node had before, until no instance is stranded there.
    var formerEnv: String?
    /// See `Transaction.Label.hasKnownPeer`.
    var hasKnownPeer = false
    /// See `Input.storeLost`.
    var isStoreLost = false
}
