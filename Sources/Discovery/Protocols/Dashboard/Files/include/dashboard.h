// The files of the dashboard, as parts of the program.
#ifndef DASHBOARD_H
#define DASHBOARD_H

typedef struct {
    const char *path;
    const char *type;
    const unsigned char *bytes;
    unsigned long count;
} dashboard_file;

// Returns the file with this number, counted from 0, or null.
const dashboard_file *dashboard_file_at(int number);

// glibc declares strverscmp only with _GNU_SOURCE.
int strverscmp(const char *one, const char *other);

#endif
