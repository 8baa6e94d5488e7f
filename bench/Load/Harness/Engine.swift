/// A value of the node's `httpServer.engine`.
enum Engine: String, CaseIterable {
    case evhttp, direct
}

extension Bench {
    /// The rows that `measure` makes with each engine, or only with that of `--engine`.
    func withEachEngine(_ measure: (Bench) throws -> [Row]) rethrows -> [Row] {
        try (options.engine.map { [$0] } ?? Engine.allCases).flatMap { engine in
            // A copy, because a new launcher would find only the core that the generator is on.
            var chosen = self
            chosen.launcher.options.engine = engine
            return try measure(chosen).map { row in
                var row = row
                row.what = "\(engine.rawValue): \(row.what)"
                return row
            }
        }
    }

    /// The goal for the engine under test.
    func goal(evhttp: Double, direct: Double) -> Double {
        options.engine == .direct ? direct : evhttp
    }
}
