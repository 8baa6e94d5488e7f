package import ArgumentParser
internal import DiscoveryWire

/// Finds the options that take one value and are given two. The parser drops the first value.
package enum RepeatedOptions {
    /// The options' names, each once. What follows `--` belongs to another program.
    package static func names(in arguments: [String], of root: (some ParsableCommand).Type)
        -> [String]
    {
        var (values, repeated): ([Substring: Substring], [Substring]) = ([:], [])
        let words = arguments.prefix { $0 != "--" }
        for (word, next) in zip(words, words.dropFirst() + [""]) where word.hasPrefix("--") {
            let name = word.dropFirst(2).prefix { $0 != "=" }
            let value = word.contains("=") ? word.dropFirst(name.count + 3) : next[...]
            if values.updateValue(value, forKey: name) ?? value != value { repeated.append(name) }
        }
        if repeated.isEmpty { return [] }
        return singleValued(of: root, words).filter { repeated.contains($0[...]) }
    }

    /// The options of the subcommand that the words name, from the parser's own description.
    private static func singleValued(
        of root: (some ParsableCommand).Type, _ words: ArraySlice<String>
    )
        -> [String]
    {
        var command = tree(of: Array(root._dumpHelp().utf8))["command"]
        for word in words {
            guard
                let next = command["subcommands"].items.first(where: {
                    $0["commandName"].text == word
                })
            else { break }
            command = next
        }
        return command["arguments"].items
            .filter { $0["kind"].text == "option" && $0["isRepeating"] == .boolean(false) }
            .flatMap { $0["names"].items.map { $0["name"].text } }
    }

    private static func tree(of description: [UInt8]) -> JSONTree {
        let text = description.span
        do throws(Rejection) {
            return try JSONTree.read(text, "the help")
        } catch {
            preconditionFailure("the parser describes the commands in JSON")
        }
    }
}
