import DiscoveryCore

/// Reads drain and undrain. env, appid and hostname are required, and for a drain its length and
/// the reason too. The zone is needed only if it does not follow from the hostname.
extension RequestReader {
    func drainRequest() throws(Rejection) -> DrainRequest {
        var request = try undrainRequest()
        let range = fields.first(.seconds)
        if range.isEmpty { throw Rejection("seconds is required: say how long the drain lasts") }
        request.length = try length()
        let reason = fields.first(.reason)
        if reason.isEmpty { throw Rejection("reason is required: say why you drain it") }
        try fields.check(.reason, reason, bytesMax: OperatorRule.reasonBytesMax)
        request.reason = array(reason)
        request.isForced = fields.flag(.force)
        return request
    }

    /// `seconds`, in nanoseconds.
    func length() throws(Rejection) -> TimeSpan {
        let seconds = try fields.number(.seconds)
        let secondsMax = OperatorRule.drainLengthMax / TimeSpan.second
        guard (1...secondsMax).contains(seconds) else {
            throw Rejection("seconds must be from 1 to \(secondsMax) (7 days), got \(seconds)")
        }
        return seconds * TimeSpan.second
    }

    func undrainRequest() throws(Rejection) -> DrainRequest {
        let env = try fields.required(.env, limits)
        let appid = try fields.required(.appid, limits)
        let hostname = try fields.required(.hostname, limits)
        let zone = try fields.optional(.zone, limits)
        return DrainRequest(
            env: array(env), appid: array(appid), zone: array(zone), hostname: array(hostname),
            length: nil)
    }
}
