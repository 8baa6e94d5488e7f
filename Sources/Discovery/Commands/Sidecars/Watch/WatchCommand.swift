internal import DiscoveryCommandLine
internal import DiscoveryPlatform
internal import DiscoveryWire
import Glibc

/// `discovery watch APPID…`: every change, printed or put into a file.
struct WatchCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "watch",
        abstract: "Print each change of the instances of apps, or write them to a file.",
        discussion: """
            Use this command to see changes as they happen. Each line has the time, then + for a \
            new instance, - for a removed instance, or ~ for a changed instance. Press Ctrl-C to \
            stop. While the registry does not respond, watch tries again and keeps the last known \
            instances.

            With --template and --output, the instances are written to a file instead. Use this \
            for a program that reads its backends from a file, such as nginx. The file is replaced \
            atomically, and only if its content changed. Then the --exec command runs, and is \
            retried if it fails. It is ended after 60 s if a newer list is waiting. An app \
            without a usable instance gets one row with the address 127.0.0.1:1, which refuses \
            connections. SIGHUP makes watch read the template again.

            TEMPLATE
              upstream demo {
              {{each demo.hello}}
                server {{host}}:{{port}} weight={{weight}};
              {{end}}
              }

            The lines between {{each APPID}} and {{end}} are repeated for each instance of the \
            app. There you can use {{appid}} {{zone}} {{hostname}} {{version}} {{scheme}} {{host}} \
            {{port}} {{weight}}, {{meta KEY}}, and {{index}}, which counts from 1. Host and port \
            come from the instance's first address with the scheme of --scheme. The weight is the \
            effective weight for a caller in --zone.

            Providers choose these values, so they are checked. An instance is left out if a value \
            that the template uses is empty, or has characters other than letters, digits and \
            ._:/@+%=,-[]. It is also left out while its {{host}} is a name that does not resolve. \
            Names are looked up every 30 s. The flag --raw turns these checks off.

            EXAMPLE
              $ discovery watch demo.hello
              $ discovery watch demo.hello --zone sh001 --template demo.in \\
                  --output /etc/nginx/conf.d/demo.conf --exec 'nginx -s reload'

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var apps: AppsOptions

    @OptionGroup var env: EnvOptions

    @Option(
        "name",
        """
        Write only the instances that a caller in this zone uses. Default: the environment \
        variable ZONE, else all instances are written.
        """)
    var zone: String?

    @Option("name", "Scheme of the addresses to write. Default: http.") var scheme: String?

    @Option("file", "Template for the file of --output.") var template: String?

    @Option("file", "File to write and keep up to date. Default: none, changes are printed.")
    var output: String?

    @Option(
        "command",
        "Shell command to run after each replacement, and once at the start. Default: none.")
    var exec: String?

    @Option(
        "time",
        """
        Shortest time between two replacements of the file, like 500ms, 2s or 1m. Many \
        changes in that time cause only one replacement. Default: 500ms.
        """)
    var pause: TimeArgument?

    @Option("number", "Scale an app's weights down to this maximum. Default: 256, HAProxy's limit.")
    var weightMax: Int32?

    @Flag("Write values to the file without checking them.") var raw = false

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func validate() throws {
        if (template == nil) != (output == nil) {
            throw ValidationError("Give --template and --output together.")
        }
        if exec != nil, output == nil { throw ValidationError("--exec works only with --output.") }
        if output == nil, zone != nil || scheme != nil || pause != nil || raw || weightMax != nil {
            throw ValidationError(
                "--zone, --scheme, --pause, --weight-max and --raw work only with --output.")
        }
        if let weightMax, weightMax < 1 { throw ValidationError("--weight-max must be 1 or more.") }
        if output != nil, format.json {
            throw ValidationError("Give --json or --output, not both.")
        }
        try NameArgument.check(
            [("--zone", zone), ("--env", env.env)] + apps.appIDs.map { ("the appid", $0) })
        try pause?.check("--pause", in: 0...60_000)
    }

    func carryOut() throws(CommandFailure) {
        let file = try RenderedFile(self, zone ?? Environment["ZONE"]).map(FileRenderer.init)
        Termination.begin(onHangUp: file?.reload ?? CommandCredentials.ignoreHangUp)
        let registry = try RegistryConnection(try nodes.addresses, isSidecar: true)
        // A template names its apps as they were given.
        let (env, appIDs) =
            file == nil
            ? try API.AppName.all(apps.appIDs, env: env.env, at: registry)
            : (try env.value(at: registry), apps.appIDs)
        var follower = AppFollower(env: env, apps: appIDs)
        if file == nil {
            let names = appIDs.joined(separator: ", ")
            CommandOutput.note("watching \(names) in \(follower.env); Ctrl-C ends it")
        }
        for name in apps.appIDs where name.contains("*") {
            let advice =
                "\(name) is taken as a name, not a pattern; discovery events --follow shows "
            CommandOutput.note(advice + "the changes of all apps")
        }
        var changes = ListChanges()
        while true {
            if let file {
                follower.confirm(at: registry, hasFile: file.hasExisted)
                file.offer(follower.apps)
            }
            guard let data = try follower.next(registry), file == nil else { continue }
            if format.json {
                try format.show(data.tree)
            } else {
                let time = LocalTime.text(time(nil))
                for line in changes.lines(data.lists) {
                    try CommandOutput.write(line: "\(time) \(line)")
                }
            }
        }
    }
}
