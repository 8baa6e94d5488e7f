internal import DiscoveryCore
internal import DiscoveryHTTP

/// Writes the notes of a node to the log: actions of clients at debug level, and what an operator
/// has to know at the levels above.
struct NodeLog: Sendable {
    let logger: Logger
    var dialedPort = DialedPort()

    func tell(_ note: Note) {
        switch note {
        case .added(let instance): debug("instance registered", instance.key)
        case .replaced(let instance): debug("instance changed", instance.key)
        case .removed(let key): debug("instance cancelled", key)
        case .invalidWeight(let key, let weight):
            var fields = fields(of: key)
            fields["weight"] = "\(String(decoding: weight.prefix(64), as: UTF8.self))"
            logger.warning(
                "a weight is no whole number above 0, so clients use \(Balancing.weightUsual)",
                metadata: fields)
        case .padded(let key, let field):
            logger.warning(
                "a name or a version has white space at its ends: correct it at the provider",
                metadata: fields(of: key, and: ["field": "\(field)"]))
        case .survivedCancel(let instance):
            logger.info(
                """
                instance kept: it registered again after it was cancelled. The clock of the node \
                that cancelled it is ahead
                """, metadata: fields(of: instance.key))
        case .evicted(let key, _, uncounted: .some(.node)):
            logger.info(
                "a node is removed from infra.discovery: it has sent no heartbeat for a lease",
                metadata: fields(of: key))
        case .evicted(let key, let age, _), .evictedElsewhere(let key, let age):
            logger.info(
                "instance evicted: its lease ran out",
                metadata: fields(of: key, and: ["silent_seconds": "\(age / TimeSpan.second)"]))
        case .takenOver(let key, let new):
            logger.info(
                "instance replaced: it goes when its lease ends",
                metadata: fields(of: key, and: ["by": text(new.packed[new.hostname.range])]))
        case .critical(let key, let crash):
            logger.info(
                "instance critical: it takes no traffic",
                metadata: fields(
                    of: key,
                    and: ["reason": text(crash.reason.text), "seen_by": text(crash.observer)]))
        case .recovered(let key):
            logger.info("instance recovered: its client was heard again", metadata: fields(of: key))
        case .checksChanged(let key, let health):
            logger.info(
                "the checks of an instance have a new state",
                metadata: fields(
                    of: key,
                    and: [
                        "state": "\(health.state.name)", "reason": text(health.reason.text),
                        "seen_by": text(health.observer),
                    ]))
        case .livenessChanged(let key, let liveness):
            debug("instance is \(liveness.name)", key)
        case .unlisted(let key):
            logger.info(
                "instance unlisted: its checks have timed out for its remove_after",
                metadata: fields(of: key))
        case .reinstated(let instance):
            logger.info(
                "instance reinstated: another node had missed its last register",
                metadata: fields(of: instance.key))
        case .massTimeout(isOn: true, let timedOut, let hosts):
            logger.warning(
                "a mass time-out has begun: the checks of most machines in a zone time out",
                metadata: ["silent": "\(timedOut)", "hosts": "\(hosts)"])
        case .massTimeout(isOn: false, let timedOut, let hosts):
            logger.notice(
                "a mass time-out has ended",
                metadata: ["silent": "\(timedOut)", "hosts": "\(hosts)"])
        case .failingOpen(let app, isOn: true):
            logger.warning(
                """
                an app fails open: too few of its instances are known to be healthy, so its \
                unreachable instances stay listed
                """, metadata: fields(ofApp: app))
        case .failingOpen(let app, isOn: false):
            logger.notice("an app no longer fails open", metadata: fields(ofApp: app))
        case .protectionEntered(let scope, let overdue, let expected, let allowed):
            logger.warning(
                "evictions are paused: too many instances have stopped renewing at the same time",
                metadata: fields(scope, overdue, expected, allowed))
        case .protectionLeft(let scope, let overdue, let expected, let allowed):
            logger.notice(
                "evictions start again: enough instances are renewing",
                metadata: fields(scope, overdue, expected, allowed))
        case .ruleChanged(.drain(let key), let drain):
            var fields = fields(of: key)
            fields["reason"] = "\(String(decoding: drain.reason, as: UTF8.self))"
            fields["by"] = "\(String(decoding: drain.author, as: UTF8.self))"
            if !drain.isEnd { fields["seconds"] = "\(drain.length / TimeSpan.second)" }
            logger.notice(
                drain.isEnd ? "a drain has ended" : "a drain is in force", metadata: fields)
        case .ruleExpired(.drain(let key)):
            logger.notice(
                "a drain has expired: the instance takes traffic again",
                metadata: fields(of: key))
        case .ruleChanged(let subject, let rule):
            // The rule may be an old one, from a peer or a store.
            var fields = rule.fields(about: subject)
            fields["by"] = "\(String(decoding: rule.author, as: UTF8.self))"
            logger.notice(
                rule.isEnd ? "a traffic rule has ended" : "a traffic rule is in force",
                metadata: fields)
        case .ruleExpired(let subject):
            logger.notice("a traffic rule has expired", metadata: ["order": "\(subject.name)"])
        case .splitProblem(let app, let text):
            logger.warning(
                "a split does not do what it says",
                metadata: [
                    "order": "\(OperatorRule.Subject.split(app).name)", "problem": "\(text)",
                ])
        case .restored(let instances, let away):
            logger.notice(
                "restored this node's records from the store",
                metadata: [
                    "instances": "\(instances)", "away_seconds": "\(away / TimeSpan.second)",
                ])
        case .startupProtectionEnded:
            logger.notice("startup protection is over: this node answers reads now")
        case .limitReached(let sentence):
            LoopLog.limitReached("records are left out, because \(sentence)", by: nil)
        case .joined(let nodes, let of, let instances):
            logger.notice(
                "joined the cluster",
                metadata: [
                    "nodes_heard": "\(nodes)", "nodes_known": "\(of)",
                    "instances_told": "\(instances)",
                ])
        case .peerFound(let address, let zone):
            logger.notice("another node answers", metadata: fields(address, zone))
        case .peerLost(let address, let zone, let reason):
            var fields = fields(address, zone)
            fields["reason"] = "\(reason)"
            logger.warning("another node is unreachable: this node keeps trying", metadata: fields)
        case .peerRecovered(let address, let zone):
            logger.notice(
                "another node answers again and is sent the writes that it missed",
                metadata: fields(address, zone))
        case .notAdmitted(let address, let zone, let reason):
            var fields = fields(address, zone)
            fields["reason"] = "\(reason)"
            logger.error(
                """
                another node does not accept this node in its cluster. If it should: give both the \
                same env, cluster.name and cluster.token, or add this node's address to the seeds \
                or to cluster.allow there
                """, metadata: fields)
        case .notUnderstood(let address, let zone, let reason):
            var fields = fields(address, zone)
            fields["reason"] = "\(reason)"
            logger.error(
                """
                another node refuses every message and gets no writes: compare the releases of \
                both nodes, and check any proxy between them
                """, metadata: fields)
        case .peerForgotten(let address, let zone):
            logger.notice("another node has left the cluster", metadata: fields(address, zone))
        case .writeRefused(let key, let address, let reason):
            var fields = fields(of: key)
            fields["node"] = "\(dialedPort.address(of: address))"
            if !reason.isEmpty { fields["reason"] = "\(reason)" }
            logger.warning(
                """
                another node refuses an instance: compare the limits of both nodes, and read the \
                log of the other one
                """, metadata: fields)
        case .outboxOverflowed(let address, let countMax):
            logger.warning(
                """
                too many writes waited for another node and were dropped: the next comparison \
                sends what is missing there
                """,
                metadata: [
                    "node": "\(dialedPort.address(of: address))", "outbox_max": "\(countMax)",
                ])
        case .recordsSkipped(let address, let count):
            logger.warning(
                """
                some instances of another node are not copied to this node: they break a rule or \
                a limit here
                """,
                metadata: ["node": "\(dialedPort.address(of: address))", "instances": "\(count)"])
        case .bucketTooLarge(let bytes, let bytesMax):
            logger.warning(
                """
                some instances are not compared with other nodes: one part of the registry has \
                too many names, or too long ones
                """, metadata: ["bytes": "\(bytes)", "bytes_max": "\(bytesMax)"])
        case .clockCorrected(by: .zero):
            logger.notice("this machine's clock is right again")
        case .clockCorrected(let correction):
            logger.error(
                """
                this machine's clock differs from the other nodes' clocks by more than a day: \
                correct it. Until then this node uses their time
                """, metadata: ["seconds": "\(correction / TimeSpan.second)"])
        case .versionRefused(let key, let version):
            var fields = fields(of: key)
            fields["dirty_timestamp"] = "\(version)"
            logger.warning(
                """
                a write of another node is refused: its time is more than a day ahead of this \
                node's clock. Correct the wrong clock
                """, metadata: fields)
        case .nameContested(let key):
            logger.warning(
                """
                another node seems to have this node's hostname: give each node its own env.host. \
                Ignore this line if it appears only once after a restart
                """, metadata: fields(of: key))
        }
    }

    private func text(_ bytes: some Collection<UInt8>) -> String {
        String(decoding: bytes, as: UTF8.self)
    }

    private func fields(_ address: String, _ zone: String) -> Logger.Metadata {
        ["node": "\(dialedPort.address(of: address))", "zone": "\(zone)"]
    }

    private func debug(_ message: @autoclosure () -> String, _ key: InstanceKey) {
        logger.debug(message(), metadata: fields(of: key))
    }

    private func fields(of key: InstanceKey) -> Logger.Metadata {
        func text(_ range: ByteRange) -> String {
            String(decoding: key.packed[range.range], as: UTF8.self)
        }
        return [
            "env": text(key.env), "appid": text(key.appid), "zone": text(key.zone),
            "hostname": text(key.hostname),
        ]
    }

    private func fields(of key: InstanceKey, and others: Logger.Metadata) -> Logger.Metadata {
        fields(of: key).merging(others) { $1 }
    }

    private func fields(ofApp app: AppKey) -> Logger.Metadata {
        [
            "env": String(decoding: app.packed[app.env.range], as: UTF8.self),
            "appid": String(decoding: app.packed[app.appid.range], as: UTF8.self),
        ]
    }

    private func fields(
        _ scope: ProtectionScope, _ overdue: Int, _ expected: Int, _ allowed: Int
    ) -> Logger.Metadata {
        [
            "env": "\(scope.env)", "scope": "\(scope.zone.map { "zone \($0)" } ?? "all")",
            "silent": "\(overdue)", "expected": "\(expected)",
            "allowed": "\(allowed)",
        ]
    }
}
