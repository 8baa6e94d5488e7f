/// A regular expression in the syntax of RE2, as a Thompson automaton.
///
/// All threads advance together, and each instruction runs at most once at each position of the
/// text. Only whether there is a match is asked, so groups capture nothing and greed has no effect.
///
/// A filter's budget needs the steps that a match really takes. The library RE2 neither counts
/// steps nor stops at a limit. Charging the worst case instead would refuse ordinary patterns,
/// such as a pattern for host names on a list of 40 instances.
struct Pattern: Sendable {
    /// Targets are relative, so that a part of a program can be copied. Running off the end is the
    /// match.
    enum Instruction: Sendable, Equatable {
        /// The index of a class.
        case character(Int)
        case assert(Assertion)
        case jump(Int)
        /// Goes on both at the next instruction and at the target.
        case split(Int)
    }

    enum Assertion: Sendable {
        case textStart, textEnd, lineStart, lineEnd, wordBoundary, noWordBoundary

        fileprivate func holds(between before: Unicode.Scalar?, _ after: Unicode.Scalar?) -> Bool {
            func isWord(_ scalar: Unicode.Scalar?) -> Bool {
                scalar.map { $0.isASCII && UInt8($0.value).isWord } ?? false
            }
            return switch self {
            case .textStart: before == nil
            case .textEnd: after == nil
            case .lineStart: before == nil || before == "\n"
            case .lineEnd: after == nil || after == "\n"
            case .wordBoundary: isWord(before) != isWord(after)
            case .noWordBoundary: isWord(before) == isWord(after)
            }
        }
    }

    private let program: [Instruction]
    private let classes: [CharacterClass]
    private let ignoresCase: Bool

    init(_ text: String, instructionsMax: Int) throws(PatternError) {
        var compiler = PatternCompiler(text, instructionsMax: instructionsMax)
        program = try compiler.program()
        classes = compiler.classes
        ignoresCase = classes.contains(where: \.ignoresCase)
    }

    var size: Int { program.count }

    /// Roughly its memory. A class has an array of its own, and an array may be half empty.
    var byteCount: Int { 2 * MemoryLayout<Instruction>.stride * size + 160 * classes.count }

    func occurs(in text: String, steps: inout Int, stepsMax: Int = .max) -> Bool {
        let isAnchored = program.first == .assert(.textStart)
        var visitedAt = [Int](repeating: -1, count: program.count)
        var threads = [0]
        var advanced: [Int] = []
        var scalars = text.unicodeScalars.makeIterator()
        var before: Unicode.Scalar?
        var position = 0
        while !threads.isEmpty, steps <= stepsMax {
            let scalar = scalars.next()
            var cases: [UInt32] = []
            if ignoresCase, let scalar, !scalar.isASCII { cases = CaseFolding.cases(of: scalar) }
            while let counter = threads.popLast() {
                steps += 1
                if counter == program.count { return true }
                guard visitedAt[counter] != position else { continue }
                visitedAt[counter] = position
                switch program[counter] {
                case .character(let index):
                    if let scalar, classes[index].contains(scalar, cases: cases) {
                        advanced.append(counter + 1)
                    }
                case .assert(let assertion):
                    if assertion.holds(between: before, scalar) { threads.append(counter + 1) }
                case .jump(let distance): threads.append(counter + distance)
                case .split(let distance):
                    threads.append(counter + 1)
                    threads.append(counter + distance)
                }
            }
            if scalar != nil, !isAnchored { advanced.append(0) }
            swap(&threads, &advanced)
            before = scalar
            position += 1
        }
        return false
    }
}

struct PatternError: Error {
    /// In Unicode scalars, from 0.
    let offset: Int
    let sentence: String
}
