internal import DiscoveryCommandLine
internal import DiscoveryWire

/// What a mirror copies, and where to.
struct MirrorOptions: ParsableArguments {
    @Option("name", "Copy only this service, like web or shop-*. May be repeated. Default: all.")
    var service: [String] = []

    @Option(
        "name",
        """
        Name of the source. A mirror with this flag takes over all copies under the name, \
        whichever URL they are from. Default: Consul's data centre, or eureka.
        """)
    var name: String?

    @Option(
        "name",
        """
        Zone of the copies. Default: the zone with the name of Consul's data centre, else the \
        environment variable ZONE, else the only zone of the copies or of the cluster. A \
        Eureka instance whose metadata names a zone of the cluster joins that zone.
        """)
    var zone: String?

    @Option(
        "time",
        """
        How long to keep a copy that the source lacks but has not reported as removed, as \
        after a restart. Only time in which the source lists other instances counts.
        """)
    var keepMissing = TimeArgument(milliseconds: 300_000)

    @Option("host:port", "Address to serve metrics on.") var metrics: String?

    @Flag("Change nothing, print the differences, and exit with 1 if there are any.")
    var dryRun = false

    @Flag("Deregister the copies of this source, and exit.") var prune = false

    @Flag("With --prune, also deregister the copies that take traffic.") var force = false

    @OptionGroup var env: EnvOptions

    @OptionGroup var nodes: NodeOptions

    var isFollowing: Bool { !dryRun && !prune }

    var selection: [String] {
        service.flatMap { $0.split(separator: ",") }
            .map { $0.split(whereSeparator: \.isWhitespace).joined(separator: " ").lowercased() }
    }

    func validate() throws {
        if dryRun, prune { throw ValidationError("Give --dry-run or --prune, but not both.") }
        if force, !prune { throw ValidationError("--force needs --prune.") }
        try Self.check(name: name, of: "--name")
        // An unset variable of a script must not select all services.
        if selection.count < service.count
            || selection.contains(where: { $0.isEmpty || $0.dropLast().contains("*") })
        {
            throw ValidationError("--service must be a name, or its beginning and a star.")
        }
        if zone == "" { throw ValidationError("--zone must not be empty.") }
        try NameArgument.check([("--env", env.env), ("--zone", zone)])
        try keepMissing.check("--keep-missing", in: 1_000...604_800_000)
    }

    /// Whether the text can become part of hostnames.
    private static func isName(_ text: String) -> Bool {
        (1...63).contains(text.count)
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) }
    }

    static func check(name: String?, of flag: String) throws {
        guard let name, !isName(name) else { return }
        throw ValidationError(
            Message.wrong(
                flag, JSONTree.text(name).found, mustBe: "1 to 63 letters, digits, - and _."))
    }
}
