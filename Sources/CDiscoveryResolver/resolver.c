#include "resolver.h"

#include <netdb.h>
#include <resolv.h>

bool discovery_dns_denies(const char *name) {
    struct __res_state state = {0};
    if (res_ninit(&state) != 0) return false;
    unsigned char response[NS_PACKETSZ];
    int length = res_nsearch(&state, name, ns_c_in, ns_t_a, response, sizeof response);
    bool denies = length < 0 && state.res_h_errno != TRY_AGAIN;
    res_nclose(&state);
    return denies;
}
