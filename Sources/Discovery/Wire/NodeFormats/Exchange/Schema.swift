/// The field numbers of the replication protocol and of store format 2, except those in the `map`
/// of a `ProtobufMessage`.
///
/// Released nodes and their files depend on these numbers: add fields, but never change one or use
/// its number again. ../FORMAT.md has the types, and docs/internals/replication.md has the
/// rules for adding.
package enum Schema {
    /// The first byte of every message.
    package static let version: UInt8 = 2

    enum Request: UInt8, ProtobufField {
        case changes = 1
        case compare = 2
        case entries = 3
        case events = 4
        case checkRequests = 5
        case eventSync = 6
        case consumers = 7
        case zoneResults = 8
    }

    enum Response: UInt8, ProtobufField {
        case changes = 1
        case same = 2
        case digests = 3
        case differences = 4
        case later = 5
        case events = 6
        case checkResponses = 7
        case eventSync = 8
        case consumers = 9
        case groups = 10
        case zoneResults = 11
    }

    enum Changes: UInt8, ProtobufField {
        case isSameZone = 1
        case renewals = 2
        case records = 3
        case digestRenewals = 4
        // 5 was the lineage of the sender's store.
        case asksForPast = 6
        case endsCrashReports = 7
    }

    enum Renewal: UInt8, ProtobufField {
        case key = 1
        case version = 2
        case age = 3
    }

    enum Compare: UInt8, ProtobufField {
        case digest = 1
        case ruleDigest = 2
        case shaping = 3
        case groups = 4
    }

    enum Entries: UInt8, ProtobufField {
        case buckets = 1
        case entries = 2
        // 3 was the sender's zone, and 4 the lineage of its store.
        case tombstonesAfter = 5
    }

    enum Entry: UInt8, ProtobufField {
        case key = 1
        case kind = 2
        case version = 3
        case digest = 4
    }

    enum ChangesResponse: UInt8, ProtobufField {
        case wanted = 1
        case heard = 2
        case newer = 3
        case refused = 4
        case missed = 5
        case unreachableZones = 6
        case unsteady = 7
        case isStuttering = 8
        case backlogZones = 9
        // 10, 12 and 15 are in `RemovalHistory`. 11 and 14 described an unconfirmed store. Nodes of
        // 2.0 send a flag with the number 13, which is skipped.
    }

    /// `ChangesResponse` and `Differences` have these among their other fields.
    enum RemovalHistory: UInt8, ProtobufField {
        case forgottenUntil = 10
        case lacksHistory = 12
        case hasLostStore = 15
    }

    enum Heard: UInt8, ProtobufField {
        case renewal = 1
        case age = 2
    }

    /// The content of `Response.same`, `Response.groups` and `Compare.groups` too.
    enum Digests: UInt8, ProtobufField {
        case isComplete = 1
        case buckets = 2
        case selection = 3
    }

    enum Differences: UInt8, ProtobufField {
        case bucketCount = 1
        case wanted = 2
        case records = 3
    }

    /// A record has one of the fields from `instance` on, which is its kind.
    enum Record: UInt8, ProtobufField {
        case key = 1
        case version = 2
        case age = 3
        case origin = 4
        case instance = 5
        case cancelled = 6
        case evicted = 7
        case drain = 8
        case crash = 9
        case trafficRule = 10
        case isAgeEstimated = 11
        // Stores of release 1.2 may have a flag with the number 12, which is skipped.
    }

    /// Without a reason, the report ends a crash. A node of 2.0 reads and writes only the reason,
    /// and has observer and age in the `Record`.
    enum Crash: UInt8, ProtobufField {
        case reason = 1
        case version = 2
        case registered = 3
        case observer = 4
        case age = 5
    }

    enum Instance: UInt8, ProtobufField {
        case status = 1
        case registered = 2
        case upSince = 3
        case content = 4
        /// Where the registration came from, as an IPv6 address of 16 bytes. The `host:port` of the
        /// receiving node follows a loopback or link-local address.
        case source = 5
        case health = 6
        case checkHeaders = 7
        case healthAge = 8
        case timeoutReport = 9
        case amendment = 10
        case actions = 11
        case heartbeats = 12
        case openPort = 13
        case servingSince = 14
        case crash = 15
    }

    enum OpenPort: UInt8, ProtobufField {
        /// A position in the instance's list of addresses.
        case address = 1
        case source = 2
    }

    enum OperatorActions: UInt8, ProtobufField {
        case maintenance = 1
        case override = 2
        case isClientWaiting = 3
    }

    enum Heartbeats: UInt8, ProtobufField {
        case all = 1
        case checks = 2
    }

    enum Result: UInt8, ProtobufField {
        case state = 1
        case reason = 2
    }

    enum Amendment: UInt8, ProtobufField {
        case registerVersion = 1
        case hasStatus = 2
        case keys = 3
    }

    enum Timeout: UInt8, ProtobufField {
        case health = 1
        case check = 2
        case age = 3
        case isOfMassTimeout = 4
    }

    enum Evicted: UInt8, ProtobufField {
        case instance = 1
    }

    enum CheckHeader: UInt8, ProtobufField {
        case check = 1
        case name = 2
        case value = 3
    }

    enum Health: UInt8, ProtobufField {
        case state = 1
        case since = 2
        case reason = 3
        case observer = 4
        case results = 5
    }

    enum Cancelled: UInt8, ProtobufField {
        case isLasting = 1
    }

    enum Drain: UInt8, ProtobufField {
        case length = 1
        case remembered = 2
        case reason = 3
        case author = 4
    }

    enum Event: UInt8, ProtobufField {
        case kind = 1
        case key = 2
        case version = 3
        case time = 4
        case age = 5
        case origin = 6
        case author = 7
        case text = 8
        case principal = 9
        case protocolName = 10
    }
}
