import CLibevent  // The Glibc module lacks mallinfo2.
import DiscoveryFilter
import Testing

/// Work is judged by counted steps, which a slow machine does not change.
@Suite struct CostTests {
    private func times(_ count: Int, _ text: String) -> String {
        String(repeating: text, count: count)
    }

    /// The steps of a filter that does not match.
    private func steps(_ text: String, _ fields: [String: FilterValue]) throws -> Int {
        var steps = 0
        let matches = try Filter(text, for: Sample.type).matches(.record(fields), steps: &steps)
        #expect(!matches)
        return steps
    }

    private func check(limit: Int, _ words: String, _ filter: (Int) -> String) {
        #expect(Sample.refusal(filter(limit)) == nil)
        #expect(Sample.refusal(filter(limit + 1))?.contains(words) == true)
    }

    @Test func `each limit admits its number and no more`() {
        check(limit: Filter.bytesMax, "4096 bytes") { "ID == " + times($0 - 6, "a") }
        check(limit: Filter.termsMax, "128 terms") { times($0 - 1, "ID == a or ") + "ID == a" }
        check(limit: Filter.depthMax, "32 levels") { times($0, "(") + "ID == a" + times($0, ")") }
        check(limit: Filter.depthMax, "32 levels") {
            times($0, "any Tags as t {") + "t == a" + times($0, "}")
        }
        check(limit: Filter.depthMax, "32 levels") {
            let pattern = times($0, "(") + times($0, ")")
            return times(32, "(") + "ID matches `\(pattern)`" + times(32, ")")
        }
        check(limit: Filter.instructionsMax, "512 instructions") {
            "ID matches `a{\($0 - 100)}` or ID matches `b{100}`"
        }
    }

    @Test func `repetitions are refused before they are written out`() {
        #expect(Sample.refusal("ID matches `((a{500}){1000}){1000}`")?.contains("512") == true)
        #expect(Sample.refusal("ID matches `(((){1000}){1000}){1000}`") == nil)
        #expect(Sample.refusal(#"ID matches `^[a-z\d-]{1,63}(\.[a-z\d-]{1,63})*$`"#) == nil)
    }

    // In a process of its own, because it measures all that the process has allocated.
    @Test func `a filter's size includes its compiled patterns`() async {
        await #expect(processExitsWith: .success) {
            let word = String(repeating: "a", count: 500)
            for pattern in [".{512}", word, String(repeating: "(\(word)){0}", count: 8)] {
                let before = Int(mallinfo2().uordblks)
                let filters = try (0..<20).map { _ in
                    try Filter("ID matches `\(pattern)`", for: Sample.type)
                }
                let allocated = Int(mallinfo2().uordblks) - before
                #expect(allocated <= filters.map(\.byteCount).reduce(0, +))
            }
        }
    }

    @Test func `a chain of not takes no depth`() throws {
        #expect(try Sample.matches(times(1_001, "not ") + "ID == a"))
    }

    @Test(arguments: ["(a*)*b", "(a|aa)+b", "^(a+)+$", "(a?){30}a{30}b", "(.*){20}b", "(()*|a)*b"])
    func `patterns that make a backtracker explode take linear time`(_ pattern: String) throws {
        let counts = try [200, 400, 600].map {
            try steps("ID matches `\(pattern)`", ["ID": .text(times($0, "a") + "!")])
        }
        #expect(counts[2] - counts[1] == counts[1] - counts[0])
        #expect(counts[2] < 600 * 200)
    }

    @Test func `the largest pattern takes two steps for each instruction and character`() throws {
        let count = try steps("ID matches `(.?){255}bb`", ["ID": .text(times(200, "a"))])
        #expect(count < 2 * Filter.instructionsMax * 201)
    }

    @Test func `an anchored pattern stops at the first difference`() throws {
        #expect(try steps("ID matches `^ab`", ["ID": .text(times(10_000, "a"))]) < 10)
    }

    @Test func `a large pattern costs only the steps that it takes`() throws {
        let filter = #"ID matches `^[a-z\d-]{1,63}(\.[a-z\d-]{1,63})*$`"#
        let host = "orders-7f9c6d5b8-x2k4q.prod.svc!"
        #expect(try steps(filter, ["ID": .text(host)]) < 10 * host.count)
    }

    @Test func `a substring is found in linear time`() throws {
        let count = try steps("\(times(2_000, "a"))b in ID", ["ID": .text(times(10_000, "a"))])
        #expect(count < 2 * 10_000)
    }

    @Test func `a loop does not repeat a term that ignores its variable`() throws {
        let fields = [
            "ID": .text(times(1_000, "a")), "Tags": Sample.texts((0..<100).map { "\($0)" }),
        ]
        #expect(try steps("any Tags as t { t == b or b in ID }", fields) < 2_000)
        let nested = times(20, "any Tags as t { t == b or ") + "t == c" + times(20, "}")
        #expect(try steps(nested, fields) < 20 * 100 * 10)
    }

    @Test(arguments: [
        "any Tags as t { any Meta as k { k == a and t == b } }",
        "any Checks as c { any Tags as t { any c.Tags as u { u == a } } }",
        "any Checks as c { any c.Tags as t { any c.Tags as u { t == a } } }",
    ])
    func `a product of two collections is refused`(_ text: String) {
        #expect(Sample.refusal(text)?.contains("unrelated collection") == true)
    }
}
