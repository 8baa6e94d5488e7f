internal import CLibevent
internal import Glibc

/// Owns one `event_base`. Loop thread only.
@safe final class EventBase {
    let pointer: OpaquePointer

    /// Without epoll, a change of the watched sockets costs no system call, but each wait takes
    /// time for every socket. nil if descriptors or memory have run out.
    init?(usesEpoll: Bool = true, hasPreciseTimers: Bool = false) {
        guard let config = unsafe event_config_new() else { return nil }
        defer { unsafe event_config_free(config) }
        if !usesEpoll { unsafe event_config_avoid_method(config, "epoll") }
        if hasPreciseTimers {
            unsafe event_config_set_flag(config, Int32(EVENT_BASE_FLAG_PRECISE_TIMER.rawValue))
        }
        // One thread owns the base, so libevent's locks would be pure overhead.
        unsafe event_config_set_flag(config, Int32(EVENT_BASE_FLAG_NOLOCK.rawValue))
        // A socket may change several times in a turn what it waits for. With this flag that costs
        // one epoll_ctl at the end of the turn (libevent 2.1.12, epolltable-internal.h). The flag
        // demands that no descriptor is dup'ed, and none is.
        unsafe event_config_set_flag(
            config, Int32(EVENT_BASE_FLAG_EPOLL_USE_CHANGELIST.rawValue))
        guard let pointer = unsafe event_base_new_with_config(config) else { return nil }
        unsafe self.pointer = pointer
    }

    /// A time for sockets that wait equally long. libevent keeps them in one queue. All others are
    /// in a heap, where each change takes longer the more there are. nil if memory has run out.
    func commonTime(seconds: Int) -> timeval? {
        var time = timeval(tv_sec: max(1, seconds), tv_usec: 0)
        return unsafe event_base_init_common_timeout(pointer, &time)?.pointee
    }

    deinit { unsafe event_base_free(pointer) }
}
