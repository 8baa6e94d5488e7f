import DiscoveryCommandLine
import Testing

@Suite struct HelpTests {
    @Test(arguments: [["send", "--help"], ["send", "-h", "--typo"], ["help", "send"]])
    func `the help shows each declaration`(words: [String]) {
        let expected = """
            OVERVIEW: Sends files.

            .so it's a-b \\ …

            USAGE: tool send <target> [<files> ...] [--as <as>] [--tag <a-very-long-name> ...] \
            [--speed <speed>] [--retries <retries>] [--dry-run] [--verify/--no-verify]

            ARGUMENTS:
              <target>                Receiver.
              <files>

            OPTIONS:
              --as <as>
              --tag <a-very-long-name>
                                      A label.
              --speed <speed>         Pace. (values: slow, fast; default: slow)
              --retries <retries>     How often a file is sent again after the first
                                      attempt has failed. (default: 3)
              --dry-run
              --verify/--no-verify    Compare. (default: --verify)
              --version               Show the version.
              -h, --help              Show help information.

            """
        #expect(Tool.ending(words)?.output == expected)
    }

    @Test(arguments: [1, 26, 27, 50, Int.max])
    func `no width loses a word`(columns: Int) {
        let words = Send.helpMessage(columns: columns).split(whereSeparator: \.isWhitespace)
        #expect(words == Send.helpMessage().split(whereSeparator: \.isWhitespace))
    }

    @Test func `no text becomes markup in the man page`() throws {
        let page = try #require(Tool.ending(["--generate-manual"])?.output)
        #expect(page.split(separator: "\n").contains(#"\&.so it\(aqs a\-b \e \[u2026]"#))
    }
}
