internal import Glibc

/// Tells systemd how the process is doing, if systemd has started it with `Type=notify`.
///
/// One datagram for each message, as sd_notify(3) describes. Does nothing without `NOTIFY_SOCKET`.
/// Callable from any thread.
package struct ServiceManager: Sendable {
    private let socketPath: [UInt8]
    /// The unit's `RuntimeDirectory`.
    private let runtimeFolder: String?
    /// How often systemd is to get a sign of life; nil if it has no watchdog (`WatchdogSec`).
    package let watchdogMilliseconds: Int?

    package init() {
        func variable(_ name: String) -> String? {
            unsafe getenv(name).map { unsafe String(cString: $0) }
        }
        socketPath = Array((variable("NOTIFY_SOCKET") ?? "").utf8)
        runtimeFolder = variable("RUNTIME_DIRECTORY")
        // Two of three signs may be late.
        watchdogMilliseconds = variable("WATCHDOG_USEC").flatMap { Int($0) }.map {
            min(1_000, max(10, $0 / 3_000))
        }
    }

    /// Asks for time to start, beyond `TimeoutStartSec`. It never shortens that.
    package func askForTime(seconds: Int64) { send("EXTEND_TIMEOUT_USEC=\(seconds * 1_000_000)") }

    /// The process serves requests.
    package func tellReady() { send("READY=1\nSTATUS=serving") }

    /// The wait has no limit, so it must not count as a start that hangs.
    package func tellWaiting() {
        send("READY=1\nSTATUS=waiting for its seeds, because its store is old")
    }

    package func tellStopping() { send("STOPPING=1\nSTATUS=stopping") }

    /// A signal has no result, so the unit's `ExecReload` waits for this link. A link appears
    /// together with its text.
    package func tellReloaded(hasFailed: Bool) {
        guard let runtimeFolder else { return }
        _ = unsafe symlink(hasFailed ? "failed" : "ok", "\(runtimeFolder)/reload")
    }

    /// Call this only after all loops and the node's queue have done something.
    package func tellAlive() { send("WATCHDOG=1") }

    private func send(_ message: String) {
        var address = sockaddr_un()
        guard !socketPath.isEmpty,
            socketPath.count < MemoryLayout.size(ofValue: address.sun_path)
        else { return }
        address.sun_family = sa_family_t(AF_UNIX)
        unsafe withUnsafeMutableBytes(of: &address.sun_path) {
            unsafe $0.copyBytes(from: socketPath)
        }
        // A name that begins with @ is abstract: it has a zero byte there.
        if socketPath[0] == UInt8(ascii: "@") { address.sun_path.0 = 0 }
        let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue) | O_CLOEXEC, 0)
        if descriptor < 0 { return }
        defer { close(descriptor) }
        let length = MemoryLayout<sa_family_t>.size + socketPath.count
        let bytes = Array(message.utf8)
        _ = unsafe withUnsafeBytes(of: &address) { place in
            unsafe sendto(
                descriptor, bytes, bytes.count, Int32(MSG_DONTWAIT),
                place.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t(length))
        }
    }
}
