internal import Glibc

extension timeval {
    /// A time to wait. libevent 2.1.12 measures it on CLOCK_MONOTONIC_COARSE (evutil_time.c), which
    /// is behind by up to one tick of the kernel: a timer may fire that much too early.
    init(nanoseconds: UInt64) {
        let microseconds = Int(clamping: nanoseconds / 1000)
        self.init(tv_sec: microseconds / 1_000_000, tv_usec: microseconds % 1_000_000)
    }
}

/// The clock of deadlines. Unlike CLOCK_MONOTONIC it goes on while the machine sleeps, so a node
/// notices that it was suspended.
package let steadyClock = CLOCK_BOOTTIME

func nanoseconds(of clock: clockid_t) -> UInt64 {
    var time = timespec()
    unsafe clock_gettime(clock, &time)
    return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
}
