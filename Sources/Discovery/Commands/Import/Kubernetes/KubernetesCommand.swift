internal import DiscoveryCommandLine

struct KubernetesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kubernetes", abstract: "Import the pods of a Kubernetes cluster.",
        subcommands: [KubernetesImportCommand.self])
}
