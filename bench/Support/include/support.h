// System calls that Swift cannot make neatly: fork with settings, macros (CPU_SET, epoll's packed
// struct) and signal-safe clean-up. No measurement is taken here.
#ifndef BENCH_SUPPORT_H
#define BENCH_SUPPORT_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/// How many children and temporary files one run may own at a time.
#define BENCH_CHILDREN_MAX 8
#define BENCH_FILES_MAX 32

/// Ends the whole run after `seconds`, and on SIGINT, SIGTERM or exit: kills every child still
/// running and removes every temporary file still there. Raises the limit of open files to at most
/// `open_files_max`.
void bench_guard(unsigned seconds, unsigned open_files_max);

/// Pins the calling process to the cores `first ..< first + count`. 0 or an errno.
int bench_pin(int first, int count);

/// The cores this process may run on: their count, and the first `max` of them in `cores`.
int bench_cores(int32_t *cores, int max);

/// Starts a program. `arguments` are its path and arguments, each ended by a zero byte. Its
/// standard output and error are appended to `output`; it is pinned to `first_core ..< first_core +
/// core_count` (count 0: not pinned) and killed when this process ends. With `preload`, LD_PRELOAD
/// is that and BENCH_COUNT_FILE is `counter`. The pid or -errno.
pid_t bench_spawn(const char *arguments, size_t bytes, int output, int first_core,
                  int core_count, const char *preload, const char *counter);

/// Waits up to `milliseconds` for a child. 1: ended, its wait status in `status`. 0: still running.
int bench_reap(pid_t pid, int milliseconds, int *status);

/// CPU time (user + system) of a running process, in nanoseconds, or -1.
int64_t bench_cpu_nanoseconds(pid_t pid);

/// A new empty file in TMPDIR (or the system's folder for such files), removed at exit. Its
/// descriptor or -errno; its path in `path`.
int bench_temporary_file(char *path, size_t path_bytes);
/// Removes such a file now.
void bench_remove_file(const char *path);

/// Connects to 127.0.0.1 with Nagle off. `nonblocking` applies after the connect; reads of a
/// blocking socket give up after `timeout_milliseconds`. It comes from 127.0.0.SOURCE. The
/// descriptor or -errno.
int bench_connect(uint16_t port, int nonblocking, int timeout_milliseconds, uint8_t source);

/// A blocking UDP socket that sends to 127.0.0.1. Reads give up after `timeout_milliseconds`. The
/// descriptor or -errno.
int bench_connect_udp(uint16_t port, int timeout_milliseconds);

/// A port of 127.0.0.1 that nobody uses now, or -errno.
int bench_free_port(void);

/// A listener on a free port of 127.0.0.1 that child processes inherit, or -errno.
int bench_listen(uint16_t *port);

/// Closes with a reset: leaves no TIME_WAIT behind that would use up the ports of the next round.
void bench_reset(int descriptor);

/// epoll: a new one. Its descriptor or -errno.
int bench_epoll(void);
/// epoll: watches `descriptor` for reading under the number `index`. 0 or -errno.
int bench_watch(int epoll, int descriptor, int32_t index);
/// epoll: waits, and fills `ready` with the numbers of those readable. Their count or -errno.
int bench_wait(int epoll, int32_t *ready, int ready_max, int timeout_milliseconds);

/// TLS on a blocking socket: sends the first message of the handshake. 0 after an error.
int bench_tls_greet(int descriptor);
/// TLS: finishes that handshake and sends `request`. No answer can be read. 0 after an error.
int bench_tls_finish(int descriptor, const char *request);

/// Where `needle` begins in `bytes`, at `start` or later; -1 if nowhere.
long bench_find(const uint8_t *bytes, size_t count, size_t start, const uint8_t *needle,
                size_t needle_count);

/// CLOCK_MONOTONIC in nanoseconds.
int64_t bench_now(void);

// Decompresses one gzip member. Returns its length, or -1 if it is broken or does not fit.
long bench_gunzip(const uint8_t *bytes, size_t count, uint8_t *out, size_t room);

#endif
