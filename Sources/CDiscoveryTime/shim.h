#include <time.h>

// glibc declares strptime only with _XOPEN_SOURCE, so the Glibc module lacks it.
char *strptime(const char *text, const char *format, struct tm *fields);
