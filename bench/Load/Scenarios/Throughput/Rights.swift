/// What it costs to enforce rights: a node with `[auth]` against one without. The clients send a
/// token to both.
extension Bench {
    private static let token = "abc"
    /// The SHA-256 of the token.
    private static let digest =
        "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"

    func rights() throws -> [Row] {
        let file = try TemporaryFile(
            Array(
                """
                [team]
                write = ["dev/*"]
                tokens = ["sha256:\(Self.digest)"]

                """.utf8))
        let settings = """
            [cluster]
            token = "0123456789abcdef"
            [auth]
            mode = "enforce"
            file = "\(file.path)"
            """
        defer { withExtendedLifetime(file) {} }
        let fleet = Fleet(app: "rights", host: "host", perApp: 20, token: Self.token)
        let numbers = Numbers(count: options.instances, stride: Numbers.scattered)
        let loads: [(String, Double, (Server) throws -> Side)] = [
            ("renew", 0.99, { try side($0, fleet.renew, numbers) }),
            ("register", 0.97, { try registering(at: $0, fleet, holds: fleet.perApp) }),
        ]
        return try loads.flatMap { name, goal, load in
            try selected("\(name), with rights enforced against without") {
                try compare {
                    let (guarded, open) = try (launcher.node(settings: settings), launcher.node())
                    for node in [guarded, open] { try fill(node, fleet, count: options.instances) }
                    return try (load(guarded), load(open))
                }.row($0, ("with rights", "open"), atLeast: goal)
            }
        }
    }
}
