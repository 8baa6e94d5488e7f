/// Finds the apps that have capital letters by their names in lower case, for protocols that ignore
/// case. Other apps cost nothing here.
struct Spellings {
    /// Further spellings of one name are found only as they are written.
    private static let variantsMax = 8

    /// Never walked.
    private var apps: [[UInt8]: [UInt32]] = [:]

    func apps(like folded: [UInt8]) -> [UInt32] { apps.isEmpty ? [] : apps[folded] ?? [] }

    mutating func insert(_ app: UInt32, _ key: AppKey) {
        guard let folded = key.folded, apps(like: folded).count < Self.variantsMax else { return }
        apps[folded, default: []].append(app)
    }

    mutating func remove(_ app: UInt32, _ key: AppKey) {
        guard !apps.isEmpty, let folded = key.folded else { return }
        apps[folded]?.removeAll { $0 == app }
        if apps[folded]?.isEmpty == true { apps[folded] = nil }
    }
}

extension AppKey {
    /// The packed key with the ASCII letters of its appid in lower case; nil if that has no
    /// capital.
    fileprivate var folded: [UInt8]? {
        var folded = packed
        for index in appid.range where (0x41...0x5A).contains(packed[index]) {
            folded[index] |= 0x20
        }
        return folded == packed ? nil : folded
    }
}

extension Registry {
    /// The key of the app with instances that is spelled so, or else differs only in case.
    func spelling(of key: AppKey, admits: (AppKey) -> Bool) -> AppKey? {
        func fitting(_ app: UInt32?) -> AppKey? {
            guard let app, applications[Int(app)].instanceCount > 0 else { return nil }
            return admits(applications[Int(app)].key) ? applications[Int(app)].key : nil
        }
        if let exact = fitting(findApplication(key.packed.span)) { return exact }
        let folded = key.folded
        if let folded, let lower = fitting(findApplication(folded.span)) { return lower }
        for app in spellings.apps(like: folded ?? key.packed) {
            if let found = fitting(app) { return found }
        }
        return nil
    }
}
