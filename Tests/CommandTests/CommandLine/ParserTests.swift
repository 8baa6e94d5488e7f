import DiscoveryCommandLine
import DiscoveryCore
import TestSupport
import Testing

@Suite struct ParserTests {
    private let seed = Seed("COMMAND_LINE_SEED")

    private func text(of pieces: [String], _ random: inout SplitMix64) -> String {
        (0..<Int.random(in: 0...3, using: &random))
            .compactMap { _ in pieces.randomElement(using: &random) }.joined()
    }

    @Test func `any values come back, however they are spelled and ordered`() throws {
        var random = seed.generator
        let pieces = ["a", "-", "--", "=", " ", "ä", "\n", "send", "help", "--help", "-h", "--as"]
        for _ in 0..<2_000 {
            var (words, positional, users, tags) = (["send"], [String](), [String](), [String]())
            var (retries, verify, dryRun) = (3, true, false)
            func give(_ option: String, _ value: String) {
                let joins = value.hasPrefix("-") || !value.isEmpty && .random(using: &random)
                words += joins ? ["\(option)=\(value)"] : [option, value]
            }
            for _ in 0..<Int.random(in: 0...8, using: &random) {
                let value = text(of: pieces, &random)
                switch Int.random(in: 0..<6, using: &random) {
                case 0:
                    users.append(value)
                    give("--as", value)
                case 1:
                    tags.append(value)
                    give("--tag", value)
                case 2:
                    retries = .random(in: -99...99, using: &random)
                    give("--retries", "\(retries)")
                case 3:
                    verify = .random(using: &random)
                    words.append(verify ? "--verify" : "--no-verify")
                case 4 where value == "-" || !value.hasPrefix("-"):
                    positional.append(value)
                    words.append(value)
                default:
                    dryRun = true
                    words.append("--dry-run")
                }
            }
            if positional.isEmpty || .random(using: &random) {
                let last = [text(of: pieces, &random), text(of: pieces, &random)]
                positional += last
                words += ["--"] + last
            }
            var warnings: [String] = []
            let parsed = try Tool.parseAsRoot(words) { warnings.append($0) }
            let send = try #require(parsed as? Send)
            let note: Comment = "\(seed): \(words)"
            try #require([send.target] + send.files == positional, note)
            try #require(send.user == users.last && send.tag == tags, note)
            try #require(send.limits.retries == retries, note)
            try #require(send.verify == verify && send.dryRun == dryRun, note)
            try #require(
                warnings.contains { $0.hasPrefix("--as ") } == (Set(users).count > 1), note)
        }
    }

    @Test func `any words give a command, a text, or wrong usage with a hint`() throws {
        var random = seed.generator
        let pieces = [
            "-", "--", "=", "h", "1", "--tag", "--speed", "--verify", "\u{301}", "\u{1b}",
        ]
        var codes: Set<Int32?> = []
        for round in 0..<2_000 {
            let words =
                [["send"], ["help"], []][round % 3]
                + (0...round % 4).map { _ in
                    text(of: pieces, &random)
                }
            let ending = Tool.ending(words)
            codes.insert(ending?.code.rawValue)
            guard let error = ending?.error else { continue }
            try #require(error.hasSuffix(" --help' for more information."), "\(seed): \(words)")
            try #require(!error.unicodeScalars.contains("\u{1b}"), "\(seed): \(words)")
        }
        #expect(codes == [nil, 0, 64])
    }

    @Test(arguments: [
        ("sned a --tag b", "Unexpected argument 'sned'. Did you mean 'send'?"),
        ("send --dry", "Unknown option '--dry'. Did you mean '--dry-run'?"),
        ("send a -tag b", "Unknown option '-tag'. Did you mean '--tag'?"),
        ("send a --retrys=1", "Unknown option '--retrys'. Did you mean '--retries'?"),
        ("send a --nonsense", "Unknown option '--nonsense'"),
        ("send", "Missing expected argument '<target>'\nHelp:  <target>  Receiver."),
        ("send a --retries -1", "Missing value for '--retries <retries>'"),
        ("send a --as -- b", "Missing value for '--as <as>'"),
        ("send a --speed x --speed fast", "The value 'x' is invalid for '--speed <speed>'"),
        ("send a --verify=no", "The flag '--verify' takes no value, but is given 'no'"),
        ("send a --retries 100", "Too many retries."),
    ])
    func `wrong usage names its cause`(line: String, cause: String) throws {
        let ending = try #require(Tool.ending(line.split(separator: " ").map(String.init)))
        #expect(ending.code == .validationFailure && ending.output == nil)
        #expect(try #require(ending.error).hasPrefix("Error: \(cause)\n"))
    }

    @Test func `another error of a command is a failure`() {
        let ending = Tool.ending(of: ["send"], after: Failure("the disk is full"))
        #expect(ending.code == .failure && ending.error == "Error: the disk is full")
    }
}
