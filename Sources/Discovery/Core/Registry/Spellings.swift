/// Finds the apps that have capital letters by their names in lower case, for protocols that ignore
/// case. Other apps cost nothing here.
struct Spellings {
    /// Further spellings of one name are found only as they are written.
    private static let variantsMax = 8

    /// Never walked.
    private var table: [[UInt8]: [AppIndex]] = [:]

    var isEmpty: Bool { table.isEmpty }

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

extension Registry {
    /// The key of the app with instances that is spelled so, or else differs only in case. That may
    /// be in the env, unless `admits` forbids it.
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

    /// All apps with instances whose keys differ from this one at most in case, sorted. Empty
    /// unless there are several.
    func allSpellings(of key: AppKey, admits: (AppKey) -> Bool) -> [AppKey] {
        if spellings.isEmpty { return [] }
        let folded = key.folded ?? key.packed
        let found = spellings.apps(like: folded) + [findApp(folded.span)].compactMap(\.self)
        let keys = found.map { apps[Int($0)] }.filter { $0.instanceCount > 0 }.map(\.key).filter(
            admits)
        return keys.count > 1 ? keys.sorted { $0.precedes(before: $1) } : []
    }
}
