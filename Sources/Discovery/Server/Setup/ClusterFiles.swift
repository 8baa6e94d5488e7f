internal import DiscoveryPlatform

/// The texts that `discovery init` writes for people and for other programs.
struct ClusterFiles {
    /// Absolute.
    let folder: String
    /// Not empty.
    let nodes: [ClusterSource.Node]

    /// Where the Debian package keeps the store.
    static let stateFolder = "/var/lib/discovery"

    static let acls = """
        # Callers without a token, which may only send heartbeats and find the nodes.
        [others]
        read = []

        """

    static func source(env: String) -> String {
        """
        # The configuration of all nodes, which takes every key of a node's file. After an edit, run
        # deploy.sh.
        # An address without a host gets each node's own. {config} is the node's folder.

        [zones]

        [env]
        DeployEnv = "\(env)"

        [httpServer]
        addr = ":7171"    # names the node, and stays closed

        [cluster]
        token_file = "{config}/cluster.token"

        [tls]
        listen = ":7443"
        certificate = "{config}/node.crt"
        key = "{config}/node.key"
        ca = "{config}/ca.crt"
        peers = true
        only = true
        # names = ["registry.example.com"]    # further names in every certificate

        [admin]
        listen = ":7172"
        tls = true
        auth = true

        [auth]
        mode = "enforce"
        file = "{config}/auth.toml"

        # install.sh turns {config}/state into /var/lib/discovery.
        [store]
        folder = "{config}/state"

        [audit]
        file = "{config}/state/audit.log"

        """
    }

    func operatorVariables(_ token: String) -> String {
        let variables = [
            ("DISCOVERY_NODES", nodes.map(\.url).joined(separator: ",")),
            ("DISCOVERY_ADMIN", nodes.compactMap(\.admin).map { "\($0)" }.joined(separator: ",")),
            ("DISCOVERY_CA", "\(folder)/ca.crt"), ("DISCOVERY_TOKEN", token), ("DEPLOY_ENV", env),
        ]
        return variables.map { "export \($0)='\($1.replacing("'", with: #"'\''"#))'\n" }.joined()
    }

    /// In the form that both systemd and a shell read.
    func clientVariables(in zone: String) -> String {
        let addresses = nodes.filter { $0.zone == zone }.map(\.url).joined(separator: ",")
        return """
            DISCOVERY_NODES=\(addresses)
            DISCOVERY_CA=/etc/discovery/ca.crt
            DEPLOY_ENV=\(env)
            ZONE=\(zone)
            # For the unit discovery-forward.
            NODES=\(addresses)

            """
    }

    var prometheusJobs: String {
        let ports = nodes.compactMap(\.admin)
        let targets = SettingReader.text(ports.map { ServerAddress(host: $0.host, port: $0.port) })
        let jobs = [("discovery", "/metrics"), ("discovery-apps", "/metrics/apps")].map {
            """
              - job_name: \($0)
                metrics_path: \($1)
                honor_labels: true
                scheme: \(ports.first?.isSecure == true ? "https" : "http")
                tls_config: { ca_file: ca.crt }
                authorization: { credentials_file: prometheus.token }
                static_configs:
                  - targets: \(targets)

            """
        }
        return "scrape_configs:\n" + jobs.joined()
    }

    var deployScript: String {
        #"""
        # Usage: sh deploy.sh [--force] [MACHINE...]
        # Runs discovery init, and installs each machine's folder over SSH, one machine at a time.
        cd "$(dirname "$0")" || exit
        if [ -z "$DISCOVERY_IS_DERIVED" ]; then
            discovery init . >/dev/null || exit
            # That run may have written this script anew, with other machines.
            DISCOVERY_IS_DERIVED=1 exec sh deploy.sh "$@"
        fi
        force=
        [ "$1" != --force ] || { force=$1; shift; }
        [ $# -gt 0 ] || set -- \#(nodes.map(\.host).joined(separator: " "))
        for machine; do
            [ -f "./$machine/install.sh" ] && continue
            echo "$machine is no machine of this folder: give [--force] [MACHINE...]" >&2
            exit 64
        done
        for machine; do
            tar -C "./$machine" --exclude state -c . | ssh -- "$machine" 'folder=$(mktemp -d) &&
                trap "rm -r $folder" EXIT && tar -C $folder -x &&
                sudo sh $folder/install.sh '"$force"
            case $? in
            0) echo "$machine: installed" ;;
            # A dead machine must not keep a revocation from the others.
            255) missed="$missed $machine" ;;
            *) echo "$machine: failed, so the remaining machines are left alone" >&2; exit 1 ;;
            esac
        done
        [ -z "$missed" ] || { echo "not reached:$missed" >&2; exit 1; }

        """#
    }

    static let installScript = #"""
        # Usage: sudo sh install.sh [--force]
        # Installs this folder for the Debian package, and puts it into effect.
        set -eu
        cd "$(dirname "$0")"
        discovery check-config discovery.toml >/dev/null
        to=/etc/discovery
        refuse() {
            echo "$@" "To replace this machine's files all the same: deploy.sh --force MACHINE" >&2
            exit 1
        }
        certificates() { tr -d ' \r\n' <"$1" | grep -o 'BEGINCERTIFICATE-----[^-]*'; }
        if [ "${1:-}" = --force ]; then
            :
        elif [ -s $to/history ]; then
            grep -qxF "$(tail -n 1 $to/history)" history || refuse \
                "This folder lacks a change that the machine has: deploy from the newest copy." \
                "If the folder is lost, see discovery init --rebuild."
        elif [ -e $to/node.crt ] && [ -e $to/ca.crt ]; then
            certificates $to/ca.crt | grep -qxF "$(certificates ca.crt)" || refuse \
                "This machine belongs to a cluster with another CA: deploy from its folder."
        fi
        # A node reads its files at any time, so each file is replaced at once.
        put() { install -g "$1" -m "$2" "$3" "$to/.new" && mv "$to/.new" "$to/$4"; }
        # The history comes first, so that an interruption lets no older copy in.
        put root 600 history history
        for name in ca.crt node.crt auth.toml; do put root 644 $name $name; done
        for name in node.key cluster.token; do put discovery-tls 640 $name $name; done
        installed() { sed 's|"{config}/state|"\#(stateFolder)|' discovery.toml; }
        settings() { grep -v -e '^#' -e '^nodes =' -e '^zones\.'; }
        # A reload is enough for new seeds. The mark outlasts an interruption.
        [ "$(installed | settings)" = "$(settings <$to/discovery.toml)" ] || touch $to/.restart
        installed | put root 644 /dev/stdin discovery.toml
        if [ -e $to/.restart ]; then
            systemctl restart discovery
            rm $to/.restart
        else
            systemctl reload-or-restart discovery
        fi

        """#

    private var env: String { nodes[0].configuration.identity.env }
}

extension ClusterSource.Node {
    /// Where clients call the node.
    fileprivate var url: String {
        let secure = configuration.tls.listen
        var address = ServerAddress(host: host, port: (secure ?? configuration.advertise).port)
        address.isSecure = secure != nil
        return address.description
    }

    fileprivate var admin: ServerAddress? {
        guard var address = configuration.admin else { return nil }
        (address.host, address.isSecure) = (host, configuration.adminAccess.usesTLS)
        return address
    }
}
