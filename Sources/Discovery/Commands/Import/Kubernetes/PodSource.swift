internal import DiscoveryCore
internal import DiscoveryWire

/// The pods of one env. Kubernetes has the last word: a pod that is in no EndpointSlice is
/// deregistered, however many are.
struct PodSource: InstanceSource {
    typealias Claim = EndpointSlice.Member

    static let gauges: ImportMetrics.Gauges = [
        ("age_seconds", "Time since the registry was last in step with the API server."),
        ("pods", "Pods of Services with the label, once for each app."),
        ("pods_spared", "Pods that are kept because no labelled Service was found."),
        ("pods_refused", "Pods whose last write the nodes have refused."),
    ]

    let adviceOnConflicts =
        "make sure that no other importer has this --cluster for the same namespaces"
    private let api: KubernetesAPI
    private let naming: PodNaming
    private let env: String
    private var review = ImportReview()
    private var problems: [String] = []
    private var watch: KubernetesAPI.Watch?

    init(api: KubernetesAPI, naming: PodNaming, env: String) {
        (self.api, self.naming, self.env) = (api, naming, env)
    }

    mutating func list(heldApps: Set<String>, _ take: (Part) -> Void) throws(CommandFailure) {
        (review, watch, problems) = (ImportReview(), nil, [])
        let version = try api.list { take(part(of: $0, isDeleted: false)) }
        if env == naming.otherEnv { problems += review.unusedFlags(naming) }
        watch = try api.watch(from: version)
    }

    mutating func follow(within time: TimeSpan, _ take: (Part) -> Void) throws(CommandFailure)
        -> SourceNews
    {
        guard var present = watch.take() else { return .needsList }
        let news = try present.read(within: time) { take(part(of: $0, isDeleted: $1)) }
        watch = present
        return news
    }

    func covers(_ app: String) -> Bool { true }

    mutating func takeProblems() -> [String] { exchange(&problems, with: []) }

    func explanation(ofKept count: Int) -> String {
        "no Service has the label \(EndpointSlice.label), so \(count) pods stay registered. Check "
            + "the cluster and the namespace, or give --allow-mass-cancel"
    }

    private mutating func part(of object: JSONTree, isDeleted: Bool) -> Part {
        var slice = EndpointSlice(object, naming)
        if isDeleted { slice.members = [] }
        if let problem = review.add(slice, naming, env: env) { problems.append(problem) }
        if naming.env(for: slice.namespace) != env {
            slice.members = []
        } else if let problem = slice.problem {
            problems.append(problem)
        }
        return slice.part
    }
}
