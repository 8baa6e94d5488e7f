/// What a split costs: an app with one against the same app without. Half of its instances have
/// version 2.
extension Bench {
    func splits() throws -> [Row] {
        try (options.smoke ? [20] : [20, 200]).flatMap { count in
            let fleet = Fleet(app: "split", host: "host", perApp: count)
            let reads = [("poll", fleet.polls(since: 0)), ("fetch", fleet.fetch)]
            return try reads.flatMap { name, read in
                try selected("\(name) of \(count) instances, with a split against without") {
                    try compare(sameBytes: false) {
                        let nodes = try (split: launcher.node(), plain: launcher.node())
                        for node in [nodes.split, nodes.plain] {
                            try fill(node, fleet, count: count)
                            try sendAll(
                                fleet.register(version: "2"), Numbers(count: count / 2), to: node)
                        }
                        _ = try Control(port: nodes.split.port).succeed(fleet.split)
                        let numbers = Numbers(count: 1)
                        return try (
                            side(nodes.split, read, numbers), side(nodes.plain, read, numbers)
                        )
                    }.row($0, ("with a split", "without"), atLeast: 0.95)
                }
            }
        }
    }
}
