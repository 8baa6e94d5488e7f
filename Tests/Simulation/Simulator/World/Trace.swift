import DiscoveryCore

/// What happened in a run: a number that differs if anything happened differently, and the last
/// lines if they are wanted.
struct Trace {
    private(set) var digest: UInt64 = 14_695_981_039_346_656_037
    private(set) var lines: [String] = []
    /// How many lines are kept. Lines are text and cost time, so only the second run of a seed that
    /// failed keeps any.
    let linesMax: Int

    static let legend = """
             time s  who      what      details
             (n0 n1: nodes of ours, g2: bilibili nodes, p3: providers, w4: watchers;
             v: version in seconds after the epoch of the run, -> sent, <- answer)
        """

    init(linesMax: Int) { self.linesMax = linesMax }

    mutating func fold(_ value: UInt64) {
        digest = (digest ^ value) &* 1_099_511_628_211
    }

    mutating func fold(_ value: Int64) { fold(UInt64(bitPattern: value)) }

    mutating func add(
        _ time: TimeSpan, _ who: @autoclosure () -> String, _ what: String,
        _ details: @autoclosure () -> String
    ) {
        guard linesMax > 0 else { return }
        let line =
            Trace.text(time).padded(to: 11, atEnd: false) + "  " + who().padded(to: 8) + " "
            + what.padded(to: 10) + details()
        lines.append(line)
        if lines.count > 2 * linesMax { lines.removeFirst(linesMax) }
    }

    var lastLines: ArraySlice<String> { lines.suffix(linesMax) }

    /// A time as seconds with milliseconds, computed in integers.
    static func text(_ time: TimeSpan) -> String {
        let thousandths = time / TimeSpan.millisecond
        let rest = String(abs(thousandths % 1_000))
        let sign = thousandths < 0 && thousandths > -1_000 ? "-" : ""
        return sign + "\(thousandths / 1_000)."
            + String(repeating: "0", count: 3 - rest.count) + rest
    }

    static func version(_ latest: Int64) -> String { version(RecordVersion(latest)) }

    /// A version as seconds since the epoch of the run, with nanoseconds.
    static func version(_ version: RecordVersion) -> String {
        let rest = String(abs((version.time - HostClock.epoch).nanoseconds % 1_000_000))
        return "v" + text(version.time - HostClock.epoch)
            + String(repeating: "0", count: 6 - rest.count) + rest
    }
}

extension String {
    func padded(to width: Int, atEnd: Bool = true) -> String {
        let padding = String(repeating: " ", count: max(0, width - count))
        return atEnd ? self + padding : padding + self
    }
}
