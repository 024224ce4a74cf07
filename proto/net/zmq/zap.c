#include "zap.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { VERSION, REQUEST_ID, DOMAIN, ADDRESS, ROUTING_ID, MECHANISM, KEY, PARTS };

bool zap_open(struct sock *zap, void *context, struct source *source)
{
    return sock_open(zap, context, ZMQ_REP, source) &&
           zmq_bind(zap->zmq, "inproc://zeromq.zap.01") == 0;
}

/* Returns the number of bytes copied: none if they do not fit. */
static size_t copy_part(zmq_msg_t *part, void *to, size_t room)
{
    struct bytes b = part_bytes(part);
    if (b.len > room)
        return 0;
    memcpy(to, b.data, b.len);
    return b.len;
}

bool zap_next(struct sock *zap, struct zap_request *out)
{
    zmq_msg_t parts[PARTS];
    size_t n = sock_recv(zap, parts, PARTS);
    if (n == 0)
        return false;
    assert(n > MECHANISM); /* only libzmq writes here */
    *out = (struct zap_request){0};
    out->id_len = copy_part(&parts[REQUEST_ID], out->id, sizeof out->id);
    (void)copy_part(&parts[ADDRESS], out->address, sizeof out->address - 1);
    out->has_key = n == PARTS &&
                   bytes_equal(part_bytes(&parts[MECHANISM]), bytes_of_str("CURVE")) &&
                   copy_part(&parts[KEY], out->key, CURVE_KEY) == CURVE_KEY;
    parts_close(parts, n, PARTS);
    return true;
}

static void send_answer(struct sock *zap, const struct zap_request *request, const char *status,
                        const char *user_id)
{
    const struct bytes none = bytes_of_str("");
    const struct bytes parts[] = {bytes_of_str("1.0"),   bytes_of(request->id, request->id_len),
                                  bytes_of_str(status),  none,  /* a text for the status */
                                  bytes_of_str(user_id), none}; /* metadata */
    const size_t n = sizeof parts / sizeof *parts;
    for (size_t i = 0; i < n; i++) {
        int flags = ZMQ_DONTWAIT | (i + 1 < n ? ZMQ_SNDMORE : 0);
        while (zmq_send(zap->zmq, parts[i].data, parts[i].len, flags) < 0 && errno == EINTR)
            ;
    }
}

void zap_answer(struct sock *zap, const struct zap_request *request, const struct zap_user *user)
{
    char user_id[40] = "";
    if (user)
        (void)snprintf(user_id, sizeof user_id, "%" PRIu64 " %" PRIu32, user->id, user->key);
    send_answer(zap, request, user ? "200" : "400", user_id);
}

void zap_answer_busy(struct sock *zap, const struct zap_request *request)
{
    send_answer(zap, request, "300", "");
}

/* A peer may send a property of the same name, but libzmq prefers the handler's. */
bool zap_user_of(zmq_msg_t *part, struct zap_user *out)
{
    char *rest;
    const char *text = zmq_msg_gets(part, "User-Id");
    if (!text)
        return false;
    out->id = strtoull(text, &rest, 10);
    out->key = (uint32_t)strtoul(rest, NULL, 10);
    return out->id != 0;
}
