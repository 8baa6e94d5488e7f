import DiscoveryCore

/// Reads split and warm-up. Neither rule has an end, and both refuse what they do not know.
extension RequestReader {
    mutating func splitRequest() throws(Rejection) -> TrafficRequest {
        try refuse(allBut: [.by, .shares])
        var rule = try lastingRule()
        if !rule.isEnd { rule.split = try split() }
        return try request(.split(try app(in: array(try fields.required(.env, limits)))), rule)
    }

    mutating func splitUpdateRequest() throws(Rejection) -> TrafficRequest {
        var request = try splitRequest()
        guard let split = request.rule.split else {
            throw Rejection("revoke is no parameter of this route")
        }
        request.change = .update(by: fields.first(.by).isEmpty ? nil : split.key)
        return request
    }

    func warmUpRequest() throws(Rejection) -> TrafficRequest {
        try refuse(allBut: [.allApps, .seconds])
        var rule = try lastingRule()
        if !rule.isEnd { rule.window = try window() }
        let env = array(try fields.required(.env, limits))
        guard try strictFlag(.allApps) else { return try request(.warmUp(try app(in: env)), rule) }
        guard fields.first(.appid).isEmpty else {
            throw Rejection("give either appid or all_apps")
        }
        return try request(.envWarmUp(env), rule)
    }

    private func refuse(allBut own: [FieldName]) throws(Rejection) {
        let known = own + [.env, .appid, .reason, .revoke, .dryRun, .force]
        guard let other = fields.pairs.first(where: { !known.contains($0.name) }) else { return }
        throw Rejection("\(other.name.text) is no parameter of this route")
    }

    private func window() throws(Rejection) -> TimeSpan {
        if fields.first(.seconds).isEmpty {
            throw Rejection("seconds is required: say how long a new instance warms up")
        }
        let (seconds, windows) = (try fields.number(.seconds), OperatorRule.windows)
        let range = windows.lowerBound / TimeSpan.second...windows.upperBound / TimeSpan.second
        guard seconds == 0 || range.contains(seconds) else {
            throw Rejection(
                "seconds must be from \(range.lowerBound) to \(range.upperBound), or 0 for no "
                    + "warm-up, got \(seconds)")
        }
        return seconds * TimeSpan.second
    }

    /// `shares` has `VALUE=PERCENT`, joined by commas or repeated.
    private mutating func split() throws(Rejection) -> Split {
        let name = array(try fields.optional(.by, limits))
        guard let key = name.isEmpty ? .version : Split.Key(text: name) else {
            throw Rejection(
                "by must be version or like meta.track, got \(Message.quote(name.span))")
        }
        try fields.list(.shares, into: &items, countMax: Split.sharesMax)
        var shares: [Split.Share] = []
        for item in items {
            let share = try share(array(item))
            if shares.contains(where: { $0.value == share.value }) {
                throw Rejection("the shares name \(Message.quote(share.value.span)) twice")
            }
            shares.append(share)
        }
        if shares.isEmpty { throw Rejection("shares is required, like 2=5 for 5 % to version 2") }
        guard let split = Split(by: key, shares) else {
            let sum = shares.reduce(0) { $0 + $1.percent }
            throw Rejection("the shares add up to \(sum) %, which is more than 100")
        }
        return split
    }

    private func share(_ text: [UInt8]) throws(Rejection) -> Split.Share {
        let mark = text.lastIndex(of: UInt8(ascii: "=")) ?? 0
        let value = Array(text[..<mark].trimmed)
        var number = Array(text[mark...].dropFirst().trimmed)
        if number.last == UInt8(ascii: "%") { number = Array(number.dropLast().trimmed) }
        guard value.count <= KeyField.bytesMax, KeyField.isSound(value.span), !number.isEmpty,
            case .value(let percent) = WholeNumber.read(number.span), (0...100).contains(percent)
        else {
            throw Rejection(
                "a share must be like 2=5, with a whole percentage from 0 to 100, got "
                    + Message.quote(text.span))
        }
        return Split.Share(value: value, percent: percent)
    }
}
