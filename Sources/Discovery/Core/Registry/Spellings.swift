/// Finds the apps that have capital letters by their names in lower case, for protocols that ignore
/// case. Other apps cost nothing here.
struct Spellings {
    /// Further spellings of one name are found only as they are written.
    private static let variantsMax = 8

    /// Never walked.
    private var table: [[UInt8]: [AppIndex]] = [:]

    func apps(like folded: [UInt8]) -> [AppIndex] { table.isEmpty ? [] : table[folded] ?? [] }

    mutating func insert(_ app: AppIndex, _ key: AppKey) {
        guard let folded = key.folded, apps(like: folded).count < Self.variantsMax else { return }
        table[folded, default: []].append(app)
    }

    mutating func remove(_ app: AppIndex, _ key: AppKey) {
        guard !table.isEmpty, let folded = key.folded else { return }
        table[folded]?.removeAll { $0 == app }
        if table[folded]?.isEmpty == true { table[folded] = nil }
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
        func fitting(_ app: AppIndex?) -> AppKey? {
            guard let app, apps[Int(app)].instanceCount > 0 else { return nil }
            return admits(apps[Int(app)].key) ? apps[Int(app)].key : nil
        }
        if let exact = fitting(findApp(key.packed.span)) { return exact }
        let folded = key.folded
        if let folded, let lower = fitting(findApp(folded.span)) { return lower }
        for app in spellings.apps(like: folded ?? key.packed) {
            if let found = fitting(app) { return found }
        }
        return nil
    }
}
