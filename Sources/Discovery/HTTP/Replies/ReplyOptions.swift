/// How a request wants to be answered.
struct ReplyOptions: OptionSet {
    let rawValue: UInt8
    static let onlyHead = ReplyOptions(rawValue: 1)
    static let http10 = ReplyOptions(rawValue: 2)
    static let close = ReplyOptions(rawValue: 4)

    init(rawValue: UInt8) { self.rawValue = rawValue }

    init(_ request: MessageHead) {
        self = request.isHEAD ? .onlyHead : []
        if !request.isHTTP11 { insert(.http10) }
        if !request.keepsOpen { insert(.close) }
    }
}
