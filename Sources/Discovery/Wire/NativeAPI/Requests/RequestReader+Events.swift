import DiscoveryCore

/// Reads events and consumers.
extension RequestReader {
    mutating func feedQuery(hold: TimeSpan) throws(Rejection) -> FeedQuery {
        let appid = try fields.optional(.appid, limits)
        let env = try appid.isEmpty ? fields.optional(.env, limits) : fields.required(.env, limits)
        var kinds: Set<Event.Kind> = []
        try fields.expandArrays(of: .kind)
        for pair in fields.pairs where pair.name == .kind {
            for name in text(pair.value).split(separator: ",") {
                kinds.formUnion(try Event.Kind.named(String(name)))
            }
        }
        let filter = EventFilter(
            env: array(env), appid: array(appid), kinds: Event.Kind.allCases.filter(kinds.contains))
        if case let cursor = text(fields.first(.cursor)), !cursor.isEmpty {
            return FeedQuery(filter, from: .cursor(try FeedCursor(text: cursor), hold: hold))
        }
        let since = text(fields.first(.since))
        if since.isEmpty { return FeedQuery(filter, from: .end) }
        if let time = Int64(since) { return FeedQuery(filter, from: .since(WallTime(time))) }
        // A node counts the length back from its own clock, so the client's does not matter.
        if let length = DurationText.length(since) { return FeedQuery(filter, from: .ago(length)) }
        throw Rejection(
            Message.wrong(
                "since", Message.quote(since),
                mustBe: "a length like 10m or 1h, or nanoseconds since 1970"))
    }

    func consumerQuery() throws(Rejection) -> ConsumerQuery {
        let (env, caller) = (try fields.required(.env, limits), try fields.optional(.of, limits))
        guard caller.isEmpty || fields.first(.appid).isEmpty else {
            throw Rejection("give appid or of, not both")
        }
        let appid = caller.isEmpty ? try fields.required(.appid, limits) : caller
        guard let app = AppKey(env: array(env), appid: array(appid)) else {
            throw Rejection("the names are too long")
        }
        return ConsumerQuery(caller.isEmpty ? .consumers : .dependencies, of: app)
    }

    private func text(_ range: ByteRange) -> String {
        String(decoding: array(range), as: UTF8.self)
    }
}
