internal import DiscoveryCore

/// The conditions of the apps of one env.
struct AppConditions {
    /// By appid. Also has the apps that list no instance.
    private(set) var all: [String: AppCondition] = [:]

    init(_ census: AppCensus, env: [UInt8]) {
        let consumers = census.activeConsumers()
        for figures in census.apps {
            let key = figures.app.packed
            guard key[figures.app.env.range].elementsEqual(env), !Node.isNodesApp(key.span) else {
                continue
            }
            let id = String(decoding: key[figures.app.appid.range], as: UTF8.self)
            all[id] = figures.condition(hasConsumers: consumers[figures.app] != nil)
        }
    }

    func apps(_ condition: AppCondition) -> [String] {
        all.filter { $0.value == condition }.keys.sorted()
    }
}
