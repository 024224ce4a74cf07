/* webhook aside, resend, discard: the transitions that a webhook has set aside. */
#include "webhook.h"

#include <base/iso_time.h>

#include <inttypes.h>

struct request {
    const struct options *o;
    uint64_t one_id; /* 0: all */
    bool is_known;
    size_t n, n_outdated;
};

static const char *const STATES[] = {
    [ASIDE_WAITS] = "waits", [ASIDE_DUE] = "due", [ASIDE_OUTDATED] = "outdated"};

static const char *event_of(const struct webhook_aside *a)
{
    if (a->is_of_fields)
        return a->enter ? "changed" : "gone";
    return a->enter ? "enter" : "exit";
}

static void emit_aside(struct emit *e, const struct webhook_aside *a)
{
    struct oneid_transition t = segments_transition_of(a);
    emit_object(e, NULL);
    emit_string(e, "event", event_of(a));
    emit_one_id(e, "one_id", a->one_id);
    if (a->at_ms == 0)
        emit_null(e, "at");
    else
        emit_integer(e, "at", a->at_ms);
    emit_unsigned(e, "shard", a->shard);
    emit_unsigned(e, "log_index", a->log_index);
    segments_emit_cause(e, &t);
    emit_string(e, "state", STATES[a->state]);
    emit_unsigned(e, "status", a->status);
    emit_integer(e, "refused_ms", a->refused_ms);
    emit_end(e);
}

static void emit_all(const struct webhook_state *s)
{
    struct emit e = emit_begin(stdout);
    emit_array(&e, "set_aside");
    for (size_t i = 0; i < s->n_aside; i++)
        emit_aside(&e, &s->aside[i]);
    emit_end(&e);
    emit_end(&e);
}

static void print_all(const struct webhook_state *s)
{
    for (const struct webhook_aside *a = s->aside; a < s->aside + s->n_aside; a++)
        (void)printf("%-24s  %-*s  %016" PRIx64 "  %-8s  answered %u at %s\n",
                     a->at_ms ? iso_time_stamp(a->at_ms, ISO_MILLISECONDS).text : "-",
                     a->is_of_fields ? 7 : 5, event_of(a), a->one_id, STATES[a->state], a->status,
                     iso_time_stamp(a->refused_ms, ISO_MILLISECONDS).text);
    if (s->n_aside == 0)
        (void)printf("nothing is set aside\n");
}

static bool show(void *ctx, bool exists, struct webhook_state *s, struct buf *out)
{
    struct request *r = ctx;
    (void)exists, (void)out;
    r->is_known = s != NULL;
    if (s)
        (r->o->json ? emit_all : print_all)(s);
    return false;
}

static bool change(void *ctx, bool exists, struct webhook_state *s, struct buf *out)
{
    struct request *r = ctx;
    bool discards = strcmp(r->o->args[0], "discard") == 0;
    (void)exists;
    r->is_known = s != NULL;
    r->n = r->n_outdated = 0;
    for (size_t i = s ? s->n_aside : 0; i-- > 0;) {
        struct webhook_aside *a = &s->aside[i];
        if (r->one_id && a->one_id != r->one_id)
            continue;
        if (!discards && a->state == ASIDE_OUTDATED) {
            r->n_outdated++;
            continue;
        }
        a->state = ASIDE_DUE;
        if (discards)
            webhook_aside_remove(s, a);
        r->n++;
    }
    if (r->n > 0)
        webhook_state_put(s, out);
    return r->n > 0;
}

static int report(const struct request *r, bool discards)
{
    if (r->one_id && r->n + r->n_outdated == 0) {
        complain("nothing of that One-ID is set aside; see oneidctl webhook aside");
        return EXIT_PROBLEM;
    }
    if (discards)
        (void)printf(r->o->json ? "{\"discarded\":%zu}\n" : "%zu discarded\n", r->n);
    else
        (void)printf(r->o->json ? "{\"due\":%zu,\"outdated\":%zu}\n"
                                : "%zu will be sent again; %zu are outdated and will not\n",
                     r->n, r->n_outdated);
    return EXIT_OK;
}

int webhook_run_aside(const struct options *o, struct oneid_client *c)
{
    struct request r = {.o = o};
    bool shows = strcmp(o->args[0], "aside") == 0, discards = strcmp(o->args[0], "discard") == 0;
    if (o->n_args == 3 && (!oneid_parse(o->args[2], &r.one_id) || r.one_id == 0)) {
        complain("expected a One-ID of 16 hex digits after the webhook's name");
        return EXIT_USAGE;
    }
    if (discards && !is_agreed(o, "Discard these transitions? The receiver will never get them."))
        return EXIT_PROBLEM;
    int rc = webhook_edit(c, o->args[1], shows ? show : change, &r);
    if (rc == EXIT_OK && !r.is_known) {
        complain("no gateway has begun a webhook of that name; see oneidctl webhook list");
        return EXIT_PROBLEM;
    }
    return rc == EXIT_OK && !shows ? report(&r, discards) : rc;
}
