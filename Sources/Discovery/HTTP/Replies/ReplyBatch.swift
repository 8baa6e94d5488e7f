/// Replies that are sent one after the other, for the same reason as in `ReadBatch`.
struct ReplyBatch {
    fileprivate enum Body {
        /// In `bytes`.
        case own(Range<Int>)
        case shared(SharedBody)
    }

    fileprivate(set) var isOpen = false
    fileprivate var bytes: [UInt8] = []
    fileprivate var replies: [(ticket: Ticket, head: ReplyHead, body: Body)] = []

    fileprivate var isFull: Bool { replies.count >= 32 || bytes.count >= 32 * 1024 }
}

extension EventLoop {
    /// Lets the small replies that `work` gives leave in groups, in order, and all by the end.
    package func batchingReplies(_ work: () -> Void) {
        preconditionOnLoop()
        replyBatch.isOpen = true
        work()
        sendReplies()
        replyBatch.isOpen = false
    }

    func batch(_ ticket: Ticket, _ head: ReplyHead, _ bytes: Span<UInt8>) {
        let start = replyBatch.bytes.count
        // With a capacity of 0, `append` writes to the storage that all empty arrays share.
        if !bytes.isEmpty {
            replyBatch.bytes.append(addingCapacity: bytes.count) { $0.write(bytes) }
        }
        batch(ticket, head, .own(start..<start + bytes.count))
    }

    func batch(_ ticket: Ticket, _ head: ReplyHead, _ body: SharedBody) {
        batch(ticket, head, .shared(body))
    }

    private func batch(_ ticket: Ticket, _ head: ReplyHead, _ body: ReplyBatch.Body) {
        replyBatch.replies.append((ticket, head, body))
        if replyBatch.isFull { sendReplies() }
    }

    private func sendReplies() {
        if replyBatch.replies.isEmpty { return }
        var batch = exchange(&replyBatch, with: ReplyBatch())
        for (ticket, head, body) in batch.replies {
            guard let connection = askingConnection(ticket) else { continue }
            switch body {
            case .own(let range): connection.reply(head, batch.bytes.span.extracting(range))
            case .shared(let body): connection.reply(head, body)
            }
        }
        batch.bytes.removeAll(keepingCapacity: true)
        batch.replies.removeAll(keepingCapacity: true)
        replyBatch = batch
    }
}
