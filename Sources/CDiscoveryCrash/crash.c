// Swift's own backtracer needs a second program, stops at glibc's frames, where a hung thread
// waits, and lets a process survive the watchdog's signal. Nothing here allocates in a handler.
#define _GNU_SOURCE
#include "crash.h"

#include <dirent.h>
#include <execinfo.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

// Dispatch's threads block nearly all other signals.
#define TRACE_SIGNAL SIGPROF
#define FRAMES_MAX 64
#define SECONDS_MAX 5

static atomic_flag has_crashed = ATOMIC_FLAG_INIT;
static atomic_int traced_count;
static atomic_int crash_signal;

static void write_backtrace(void) {
    char line[32] = "thread ";
    prctl(PR_GET_NAME, line + strlen(line));
    strcat(line, ":\n");
    void *frames[FRAMES_MAX];
    int count = backtrace(frames, FRAMES_MAX);
    if (write(STDERR_FILENO, line, strlen(line)) < 0) return;
    backtrace_symbols_fd(frames, count, STDERR_FILENO);
}

static void trace_and_stop(int number) {
    (void)number;
    write_backtrace();
    traced_count++;
    for (;;) pause();
}

// Waits for the thread, so that the lines of two threads do not mix.
static void trace_thread(pid_t thread) {
    int before = traced_count;
    if (thread <= 0 || thread == gettid() || tgkill(getpid(), thread, TRACE_SIGNAL) != 0) return;
    for (int milliseconds = 0; milliseconds < 200 && traced_count == before; milliseconds++) {
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    }
}

static void trace_other_threads(void) {
    signal(TRACE_SIGNAL, trace_and_stop);
    int folder = open("/proc/self/task", O_RDONLY | O_DIRECTORY);
    _Alignas(struct dirent64) char entries[1024];
    ssize_t size;
    while ((size = getdents64(folder, entries, sizeof entries)) > 0) {
        for (ssize_t offset = 0; offset < size;) {
            const struct dirent64 *entry = (const struct dirent64 *)(entries + offset);
            trace_thread(atoi(entry->d_name));
            offset += entry->d_reclen;
        }
    }
}

static void give_up(int number) {
    (void)number;
    _exit(128 + crash_signal);
}

// A log that nobody reads must not keep a crashed node's ports open. The first process of a
// container gets no signal without a handler, and the other threads may all block the alarm.
static void limit_time(void) {
    sigset_t alarms;
    sigemptyset(&alarms);
    sigaddset(&alarms, SIGALRM);
    signal(SIGALRM, give_up);
    pthread_sigmask(SIG_UNBLOCK, &alarms, NULL);
    alarm(SECONDS_MAX);
}

static void report(int number) {
    // A second thread that crashes waits to be traced.
    if (atomic_flag_test_and_set(&has_crashed)) {
        for (;;) pause();
    }
    crash_signal = number;
    limit_time();
    write_backtrace();
    trace_other_threads();
    signal(number, SIG_DFL);
    raise(number);
    // The first process of a container ignores its own signals.
    _exit(128 + number);
}

void discovery_trace_crashes(void) {
    // The first backtrace loads a library.
    void *frame;
    backtrace(&frame, 1);
    const int numbers[] = {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGTRAP};
    for (size_t index = 0; index < sizeof numbers / sizeof numbers[0]; index++) {
        struct sigaction old, action = {.sa_handler = report, .sa_flags = SA_NODEFER};
        if (sigaction(numbers[index], NULL, &old) == 0 && old.sa_handler == SIG_DFL) {
            sigaction(numbers[index], &action, NULL);
        }
    }
}
