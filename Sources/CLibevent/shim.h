// Includes only: what Swift can import needs no wrapper. A system library target compiles no C, so
// should a macro ever need one, it is a `static inline` here with its reason above it.
#ifndef CLIBEVENT_SHIM_H
#define CLIBEVENT_SHIM_H

// First, and for its order alone: libevent's event-config.h defines _GNU_SOURCE, and with that,
// glibc names the field of fd_set differently than in the Glibc module. Once features.h has been
// read without it, both agree; otherwise a clean build fails or not, depending on which module is
// read first.
#include <sys/types.h>

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/listener.h>
#include <event2/util.h>

#include "request.h"

// The Glibc module does not export eventfd, which wakes loops.
#include <sys/eventfd.h>
// Nor mallopt, which makes large pieces of memory go back to the system.
#include <malloc.h>
// glibc declares accept4 only with _GNU_SOURCE.
#ifndef __USE_GNU
int accept4(int descriptor, struct sockaddr *address, socklen_t *length, int flags);
#endif

#include <netinet/in.h>
#include <sys/socket.h>

// Who has sent a datagram, and the control message that names the address it was sent to. On a
// machine with several addresses, a client takes a response only from that one.
struct discovery_datagram_ends {
    struct sockaddr_in6 sender;
    socklen_t sender_length;
    size_t control_length;
    size_t control[8];
};

// Swift cannot import the macros for control messages.
static inline ssize_t discovery_receive_datagram(int descriptor, void *bytes, size_t count,
                                                 struct discovery_datagram_ends *ends) {
    struct iovec piece = {bytes, count};
    struct msghdr message = {.msg_name = &ends->sender, .msg_namelen = sizeof ends->sender,
                             .msg_iov = &piece, .msg_iovlen = 1, .msg_control = ends->control,
                             .msg_controllen = sizeof ends->control};
    ssize_t received = recvmsg(descriptor, &message, 0);
    if (received < 0) {
        return received;
    }
    ends->sender_length = message.msg_namelen;
    ends->control_length = message.msg_controllen;
    struct cmsghdr *control = CMSG_FIRSTHDR(&message);
    if (control != NULL && control->cmsg_level == IPPROTO_IP) {
        // The response follows the routing table, not the interface of the request.
        ((struct in_pktinfo *)CMSG_DATA(control))->ipi_ifindex = 0;
    }
    return received;
}

static inline ssize_t discovery_send_datagram(int descriptor, const void *bytes, size_t count,
                                              struct discovery_datagram_ends ends) {
    struct iovec piece = {(void *)bytes, count};
    struct msghdr message = {.msg_name = &ends.sender, .msg_namelen = ends.sender_length,
                             .msg_iov = &piece, .msg_iovlen = 1, .msg_control = ends.control,
                             .msg_controllen = ends.control_length};
    return sendmsg(descriptor, &message, 0);
}

#endif
