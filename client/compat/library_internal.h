/* The parts of liboneid.so.0. Here oneid_x is a name of 0.1, and today_x is oneid_x of today's
 * headers in client/include (see CMakeLists.txt). Private functions begin with old_, which keeps
 * them apart from the private functions of today's client. */
#ifndef COMPAT_LIBRARY_INTERNAL_H
#define COMPAT_LIBRARY_INTERNAL_H

#include <today.h>

#include "include/oneid/oneid.h"

#include <base/arena.h>
#include <base/error.h>

struct oneid_client {
    struct today_client *today;
    uint32_t deadline_ms;
    uint64_t last_call;
    _Atomic bool is_interrupted; /* the next poll cancels all calls */
    bool is_in_callback;
    size_t connections;         /* made so far */
    struct arena event, answer; /* of the last event, and of the running callback's result */
    char text[sizeof((struct error *)0)->msg];
};

/* Strings and identities never change, so both interfaces read the same memory. */
#define TODAY_STRS(p) ((const struct today_str *)(p))
#define TODAY_IDS(p) ((const struct today_identity *)(p))

/* --- client.c --- */

/* Notes the text for oneid_error_text, and returns the code. */
enum oneid_code old_refuse(struct oneid_client *c, enum oneid_code code, const char *text);
/* The client on which to start a call for old_submit or old_wait. After a misuse it is NULL, so
 * that today's client refuses the call and sends nothing; those two then say what was wrong. */
static inline struct today_client *old_to_submit(const struct oneid_client *c, oneid_cb cb)
{
    return cb ? c->today : NULL;
}
static inline struct today_client *old_to_wait(const struct oneid_client *c)
{
    return c->is_in_callback ? NULL : c->today;
}
/* Both take the call. */
enum oneid_code old_submit(struct oneid_client *c, struct today_call *call, oneid_cb cb, void *ctx);
struct oneid_result *old_wait(struct oneid_client *c, struct today_call *call);

/* --- event.c --- */

/* Returns NULL, or the mistake for which 0.1 did not send the event. `out` points into `e` and
 * `arena`. */
const char *old_event_convert(const struct oneid_event *e, struct arena *arena,
                              struct today_event *out);

/* --- result.c --- */

enum oneid_code old_code_of(enum today_code code);
/* `out` points into `from` and `arena`. False: no memory. */
bool old_result_convert(const struct today_result *from, struct arena *arena,
                        struct oneid_result *out);
/* Both return a result for oneid_result_free, or NULL without memory. They copy their arguments. */
struct oneid_result *old_result_keep(const struct today_result *from);
struct oneid_result *old_result_refusal(enum oneid_code code, const char *text);

#endif
