import DiscoveryCore

/// Reads why. env and appid are required. hostname narrows the answer to one instance, and since to
/// what happened after that time.
extension RequestReader {
    func eventQuery() throws(Rejection) -> EventQuery {
        let env = try fields.required(.env, limits)
        let appid = try fields.required(.appid, limits)
        let hostname = try fields.optional(.hostname, limits)
        guard let app = AppKey(env: array(env), appid: array(appid)) else {
            throw Rejection("the names are too long")
        }
        return EventQuery(
            app: app, hostname: array(hostname), since: WallTime(try fields.number(.since)))
    }
}
