internal import Synchronization

/// The memory that clients can make the process use: instances, answers, and requests that have not
/// arrived completely. One budget for all threads.
///
/// The budget is charged by `Node.byteCount` for the instances, `BodyCache` for the views,
/// `SharedBody` for the answers, `Connection.countOwn` for unfinished requests and unsent copies,
/// and `CallConnection` for the replies of other nodes. A negative charge gives bytes back.
///
/// When memory runs out, the least valuable goes first: cached answers (`NodeQueue`), then clients
/// that read or send too slowly (`ConnectionMemory`). Meanwhile new requests for a large answer
/// are refused (`ResponseBody`). A renewal never is.
package final class MemoryBudget: Sendable {
    package let bytesMax: Int
    private let charged = Atomic(0)

    package init(bytesMax: Int) { self.bytesMax = bytesMax }

    package func charge(_ bytes: Int) { charged.wrappingAdd(bytes, ordering: .relaxed) }

    package var bytes: Int { charged.load(ordering: .relaxed) }

    /// Whether three quarters are used. Then cached answers go, which can be made again.
    package var isTight: Bool { bytes > bytesMax / 4 * 3 }
    package var isExhausted: Bool { bytes > bytesMax }
    /// Small answers may take a sixteenth more. Otherwise they would be refused whenever a greedy
    /// client has just exhausted the budget, until its connections are closed.
    package var isReserveExhausted: Bool { bytes - bytesMax / 16 > bytesMax }
}
