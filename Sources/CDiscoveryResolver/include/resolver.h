#ifndef CRESOLVER_H
#define CRESOLVER_H

#include <stdbool.h>

// Whether the name servers of resolv.conf say that the name has no IPv4 address. False if they give
// an address, fail or do not respond. Blocks.
bool discovery_dns_denies(const char *name);

#endif
