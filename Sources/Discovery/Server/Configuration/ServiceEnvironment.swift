internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import Glibc

/// The file of variables that systemd gives the Debian package's node. `check-config` reads the
/// file too, so that it judges the package's configuration as the service would.
enum ServiceEnvironment {
    private static let configuration = "/etc/discovery/discovery.toml"
    private static let ofUnit = ["STATE_DIRECTORY": "/var/lib/discovery"]
    private static let bytesMax = 1 << 20

    /// The variables for a check of `file`, and a sentence if the service's variables are unknown.
    static func environment(forChecking file: String) -> (ConfigurationEnvironment, String?) {
        let own = ConfigurationEnvironment.current()
        let path = String(file.dropLast("discovery.toml".count)) + "environment"
        guard file.hasSuffix(configuration), unsafe access(path, F_OK) == 0 else {
            return (own, nil)
        }
        do {
            let service = variables(in: try TextFile.read(path, bytesMax: bytesMax))
                .merging(ofUnit) { given, _ in given }
            return (ConfigurationEnvironment(own.variables.merging(service) { $1 }), nil)
        } catch {
            return (own, "\(path) is left out: \(error)")
        }
    }

    /// Reads lines like `NAME=VALUE`, with or without quotes. A comment matches no variable.
    static func variables(in text: String) -> [String: String] {
        var variables: [String: String] = [:]
        for line in text.split(whereSeparator: \.isNewline) {
            guard let sign = line.firstIndex(of: "=") else { continue }
            var value = String(line[sign...].dropFirst()).trimmed
            if value.count > 1, value.first == value.last, value.first == "\"" || value.first == "'"
            {
                value = String(value.dropFirst().dropLast())
            }
            variables[String(line[..<sign]).trimmed] = value
        }
        return variables
    }
}
