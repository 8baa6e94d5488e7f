#ifndef CCRASH_H
#define CCRASH_H

// From now on, a crash or SIGABRT writes the backtrace of each thread to stderr, and then ends the
// process by that signal. A signal that has a handler already, such as a sanitizer's, keeps it.
void discovery_trace_crashes(void);

#endif
