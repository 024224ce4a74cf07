/* ping: is the cluster there? */
#include "commands.h"
#include "session.h"

#include <base/clock.h>

#include <inttypes.h>
#include <stdio.h>

enum { PING_MS = 1000 };

static int run_ping(const struct options *o)
{
    struct session s;
    struct options quick = *o;
    if (!o->has_deadline)
        quick.deadline_ms = PING_MS;
    int rc = session_open(&s, &quick);
    if (rc == EXIT_OK) {
        msec_t began = clock_mono_ms();
        struct oneid_result *r = session_wait(oneid_ping(s.client, quick.deadline_ms));
        int64_t ms = clock_mono_ms() - began;
        rc = result_check(r);
        if (o->json)
            (void)printf("{\"ok\":%s,\"ms\":%" PRId64 "}\n", rc == EXIT_OK ? "true" : "false", ms);
        else if (rc == EXIT_OK)
            (void)printf("ok: all shards answered in %" PRId64 " ms\n", ms);
        oneid_result_free(r);
    }
    session_close(&s);
    return rc;
}

COMMAND(PING_COMMAND, "ping", "", "Check that every shard answers within a second, or --deadline",
        .run = run_ping);
