import Testing

@testable import DiscoveryCore

@Suite struct ReadinessTests {
    struct Row {
        let phase: Readiness.Phase
        let list: Readiness.List
        /// For a consumer, a consumer with an earlier list, a resolver and a provider.
        let causes: [WithheldLists.Cause?]

        init(_ phase: Readiness.Phase, _ list: Readiness.List, _ causes: [WithheldLists.Cause?]) {
            (self.phase, self.list, self.causes) = (phase, list, causes)
        }
    }

    private static let served: [WithheldLists.Cause?] = [nil, nil, nil, nil]
    private static let lists: [Readiness.List] = [
        .other, .short(isEmpty: false), .short(isEmpty: true),
    ]

    static let table =
        [
            Row(.refilling, .other, [nil, .earlierList, nil, nil]),
            Row(.refilling, .short(isEmpty: false), [.shortApp, .shortApp, nil, nil]),
            Row(.refilling, .short(isEmpty: true), [.shortApp, .shortApp, .shortApp, nil]),
        ]
        + lists.flatMap { list in
            [
                Row(.serving, list, served),
                Row(.protected, list, [.protection, .protection, .protection, nil]),
                Row(.refusedBySeeds, list, Array(repeating: .refusedBySeeds, count: 3) + [nil]),
            ]
        } + Readiness.Phase.allCases.map { Row($0, .nodes, served) }

    @Test(arguments: table) func `the phase, the list and the reader decide`(row: Row) {
        let causes = Query.Reader.allCases.map { Readiness.cause(in: row.phase, row.list, for: $0) }
        #expect(causes == row.causes)
    }
}
