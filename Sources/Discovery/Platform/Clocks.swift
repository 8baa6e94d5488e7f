package import DiscoveryCore
internal import DiscoveryHTTP
internal import Glibc

package enum Clocks {
    /// Nanoseconds of the clock that deadlines are kept by.
    package static var monotonic: UInt64 { nanoseconds(steadyClock) }
    package static var wall: UInt64 { nanoseconds(CLOCK_REALTIME) }
    package static var now: Moment {
        Moment(
            wall: WallTime(Int64(clamping: wall)), monotonic: Instant(Int64(clamping: monotonic)))
    }

    package static var processorTimeOfProcess: Int64 {
        Int64(clamping: nanoseconds(CLOCK_PROCESS_CPUTIME_ID))
    }
    package static var processorTimeOfThread: Int64 {
        Int64(clamping: nanoseconds(CLOCK_THREAD_CPUTIME_ID))
    }

    /// Blocks the thread, for at most an hour. A time of zero or less returns at once.
    package static func sleep(for time: TimeSpan) {
        if time > .zero { usleep(UInt32(min(time, .hour).nanoseconds / 1_000)) }
    }

    private static func nanoseconds(_ clock: clockid_t) -> UInt64 {
        var time = timespec()
        unsafe clock_gettime(clock, &time)
        return UInt64(clamping: time.tv_sec) &* 1_000_000_000 &+ UInt64(clamping: time.tv_nsec)
    }
}
