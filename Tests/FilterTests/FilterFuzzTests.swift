import DiscoveryCore
import DiscoveryFilter
import TestSupport
import Testing

/// Random filters, each made together with its meaning as a plain closure.
@Suite struct FilterFuzzTests {
    private let seed = Seed("FILTER_FUZZ_SEED")

    @Test func `patterns find what an exhaustive search finds`() throws {
        var maker = Maker(random: seed.generator)
        for _ in 0..<500 {
            let (text, ends) = maker.pattern(depth: 3)
            let filter = try Filter("ID matches `\(text)`", for: Sample.type)
            for _ in 0..<6 {
                let word = maker.word(0...6)
                let expected = (0...word.count).contains { !ends(Array(word), $0).isEmpty }
                let found = filter.matches(.record(["ID": .text(word)]))
                try #require(found == expected, "\(seed): \(text) on \(word)")
            }
        }
    }

    @Test func `filters give what their plain reading gives`() throws {
        var maker = Maker(random: seed.generator)
        for _ in 0..<500 {
            let (text, holds) = maker.filter(depth: 4, loops: 0)
            let filter = try Filter(text, for: Sample.type)
            for _ in 0..<6 {
                let checks = (0..<maker.number(0...3)).map { _ in
                    (0..<maker.number(0...3)).map { _ in maker.word(0...2) }
                }
                let state = State(id: maker.word(0...9), checks: checks)
                let value = FilterValue.record([
                    "ID": .text(state.id),
                    "Checks": .list(checks.map { .record(["Tags": Sample.texts($0)]) }),
                ])
                try #require(filter.matches(value) == holds(state), "\(seed): \(text) on \(state)")
            }
        }
    }
}

/// The data, and the elements that the loops have bound.
private struct State {
    var id: String
    var checks: [[String]]
    var check: [String] = []
    var tag = ""
}

private struct Maker {
    /// The positions at which a match can end, given its start.
    typealias Ends = ([Character], Int) -> Set<Int>

    var random: SplitMix64

    mutating func number(_ range: ClosedRange<Int>) -> Int { .random(in: range, using: &random) }

    mutating func word(_ length: ClosedRange<Int>) -> String {
        String((0..<number(length)).map { _ in number(0...2) == 0 ? "b" : "a" })
    }

    mutating func pattern(depth: Int) -> (String, Ends) {
        let kind = number(0...(depth == 0 ? 4 : 14))
        switch kind {
        case 0: return number(0...1) == 0 ? ("^", { $1 == 0 ? [0] : [] }) : ("()", { [$1] })
        case 1: return ("$", { $1 == $0.count ? [$1] : [] })
        case 2...4:
            let (text, members) = [("a", "a"), ("[^a]", "b"), (".", "ab")][kind - 2]
            return (text, { $1 < $0.count && members.contains($0[$1]) ? [$1 + 1] : [] })
        case 5...10:
            let (left, right) = (pattern(depth: depth - 1), pattern(depth: depth - 1))
            if kind < 7 {
                return ("(\(left.0)|\(right.0))", { left.1($0, $1).union(right.1($0, $1)) })
            }
            return (
                left.0 + right.0,
                { text, at in Set(left.1(text, at).flatMap { right.1(text, $0) }) }
            )
        default:
            let (text, ends) = pattern(depth: depth - 1)
            // No word is longer than 6, so 8 rounds stand for any number.
            let counts = [
                ("*", 0...8), ("+?", 1...8), ("?", 0...1), ("{2}", 2...2), ("{1,3}", 1...3),
                ("{2,}", 2...8),
            ]
            let (suffix, rounds) = counts[number(0...5)]
            let repeated: Ends = { word, start in
                var (reached, all): (Set, Set<Int>) = ([start], [])
                for round in 0...rounds.upperBound {
                    if rounds.contains(round) { all.formUnion(reached) }
                    reached = Set(reached.flatMap { ends(word, $0) })
                }
                return all
            }
            return ("(\(text))\(suffix)", repeated)
        }
    }

    /// `loops`: 1 within a loop over the checks, 2 within one over the tags of a check.
    mutating func filter(depth: Int, loops: Int) -> (String, (State) -> Bool) {
        let kind = depth == 0 ? 0 : number(0...6)
        if kind == 0 { return comparison(loops: loops) }
        if kind >= 4, loops < 2 {
            let (text, body) = filter(depth: depth - 1, loops: loops + 1)
            let isAny = number(0...1) == 0
            let head = (isAny ? "any " : "all ") + (loops == 0 ? "Checks as c" : "c.Tags as t")
            let holds: (State) -> Bool = { state in
                let states =
                    loops == 0
                    ? state.checks.map { State(id: state.id, checks: state.checks, check: $0) }
                    : state.check.map {
                        State(id: state.id, checks: state.checks, check: state.check, tag: $0)
                    }
                return isAny ? states.contains(where: body) : states.allSatisfy(body)
            }
            return ("\(head) { \(text) }", holds)
        }
        let left = filter(depth: depth - 1, loops: loops)
        if kind == 1 { return ("not \(left.0)", { !left.1($0) }) }
        let right = filter(depth: depth - 1, loops: loops)
        return kind.isMultiple(of: 2)
            ? ("(\(left.0) and \(right.0))", { left.1($0) && right.1($0) })
            : ("(\(left.0) or \(right.0))", { left.1($0) || right.1($0) })
    }

    private mutating func comparison(loops: Int) -> (String, (State) -> Bool) {
        let (short, long) = (word(1...2), word(1...5))
        switch number(0...loops + 1) {
        case 0: return ("\(long) in ID", { $0.id.contains(long) })
        case 1:
            return ("\(short) not in Checks.Tags", { $0.checks.contains { !$0.contains(short) } })
        case 2: return ("c.Tags contains \(short)", { $0.check.contains(short) })
        default: return ("t != \(short)", { $0.tag != short })
        }
    }
}
