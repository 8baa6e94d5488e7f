internal import CLibevent
internal import Glibc

/// Owns one `event_base`. Loop thread only.
@safe final class EventBase {
    let pointer: OpaquePointer
    private var isOpen = true

    /// nil if descriptors or memory have run out.
    init?() {
        guard let config = unsafe event_config_new() else { return nil }
        defer { unsafe event_config_free(config) }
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

    /// Frees the base. All that was made on it must be freed before. Loop thread only; idempotent.
    func close() {
        if !isOpen { return }
        isOpen = false
        unsafe event_base_free(pointer)
    }

    deinit { close() }
}

/// An event of the loop itself: a timer, or a descriptor to watch. Loop thread only; `close` it
/// before the base is closed.
@safe final class LoopEvent {
    private let action: () -> Void
    private var event: OpaquePointer?

    /// `action` is called when the timer fires, and each time the descriptor becomes readable.
    init(
        _ base: EventBase, watching descriptor: Int32 = -1, action: @escaping () -> Void
    ) throws(LoopError) {
        self.action = action
        // Passing `self` unretained is safe: `deinit` frees the event, so it cannot fire later.
        let context = unsafe Unmanaged.passUnretained(self).toOpaque()
        let flags = descriptor < 0 ? 0 : Int16(EV_READ | EV_PERSIST)
        guard let event = unsafe event_new(base.pointer, descriptor, flags, eventFired, context)
        else { throw .outOfMemory }
        unsafe self.event = event
        if descriptor >= 0, unsafe event_add(event, nil) != 0 { throw .outOfMemory }
    }

    deinit { close() }

    /// Fires once, `nanoseconds` from now; replaces an earlier arming.
    func arm(afterNanoseconds nanoseconds: UInt64) {
        guard let event = unsafe event else { return }
        var delay = timeval(nanoseconds: nanoseconds)
        unsafe event_add(event, &delay)
    }

    func disarm() {
        if let event = unsafe event { unsafe event_del(event) }
    }

    /// Frees the event. Loop thread only, and before the base is closed. Idempotent.
    func close() {
        if let event = unsafe event { unsafe event_free(event) }
        unsafe event = nil
    }

    fileprivate func fire() { action() }
}

private func eventFired(_: Int32, _: Int16, _ context: UnsafeMutableRawPointer?) {
    guard let context = unsafe context else { preconditionFailure("an event without its owner") }
    unsafe Unmanaged<LoopEvent>.fromOpaque(context).takeUnretainedValue().fire()
}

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
