/* From a client's request to the start of its saga. */
#include "parts.h"

#include <prepare/people.h>
#include <proto/security.h>

/* Kept until the event is taken: it may be refused, or prepared again. */
static void on_ignored(void *ctx, struct bytes source, const char *what)
{
    struct task *t = ctx;
    buf_put_bytes(&t->ignored, source);
    buf_put_bytes(&t->ignored, bytes_of_str(what));
}

/* Decoded fields live only as long as the message's arena: the saga keeps its own copy. */
static enum error_code start_event(struct router *r, struct starting *w, const struct request *q,
                                   struct error *err)
{
    struct saga_ingest *in = &w->start.in.ingest;
    w->start.kind = SAGA_INGEST;
    const struct cluster_config *logged = r->catalogue->schema->config;
    const struct prepare_rules rules = {.schema = &logged->schema,
                                        .is_strict = logged->is_strict,
                                        .earliest_ms = logged->earliest_ms,
                                        .now_ms = r->time_ms,
                                        .client_ms = r->client_ms,
                                        .on_ignored = on_ignored,
                                        .ctx = w->task};
    enum error_code rc = prepare_event(q->event, &rules, &r->scratch, in, &w->task->n_ignored, err);
    if (rc != ERR_OK)
        return rc;
    in->schema = router_schema_number(r);
    w->hints = prepare_keep(in, saga_arena(w->task->saga));
    if (!w->hints)
        return error_set(err, ERR_NOMEM, "event");
    w->n = in->n_ids;
    for (size_t i = 0; i < w->n; i++)
        w->hints[i] = idcache_announce(r->cache, in->ids[i]);
    return ERR_OK;
}

static enum error_code start_read(struct router *r, struct starting *w, const struct request *q,
                                  struct error *err)
{
    struct saga_read *in = &w->start.in.read;
    w->start.kind = SAGA_READ;
    enum error_code rc = prepare_read(q, router_schema(r), saga_arena(w->task->saga), in, err);
    if (rc != ERR_OK || in->id.value.len == 0)
        return rc;
    in->profile = idcache_announce(r->cache, in->id);
    w->hints = &in->profile;
    w->n = 1;
    return ERR_OK;
}

static enum error_code start_change(struct router *r, struct starting *w, const struct request *q,
                                    struct error *err)
{
    char name[KEY_NAME_MAX + 1] = "", fingerprint[FINGERPRINT_SIZE];
    struct arena *arena = saga_arena(w->task->saga);
    _Static_assert((int)KEY_NAME_MAX <= (int)SOURCE_MAX_LEN,
                   "an operator's name travels as a source");
    (void)security_describe(r->net, &w->task->client->sender, name, fingerprint);
    w->start.kind = q->type == REQUEST_LINK ? SAGA_INGEST : SAGA_CHANGE;
    if (q->type != REQUEST_LINK)
        return prepare_change(q, router_schema(r), name, arena, &w->start.in.change, err);
    enum error_code rc = prepare_link(q, router_schema(r), name, arena, &w->start.in.ingest, err);
    w->start.in.ingest.ts = r->time_ms;
    w->start.in.ingest.schema = router_schema_number(r);
    return rc;
}

enum error_code starts_prepare(struct router *r, struct starting *w, const struct request *q,
                               struct error *err)
{
    w->n = 0;
    if (q->type == REQUEST_RESOLVE || q->type == REQUEST_PROFILE)
        return start_read(r, w, q, err);
    if (router_schema_number(r) == 0) /* the own file's would refuse sound events for good */
        return error_set(err, ERR_BUSY, "the router has not got the cluster's schema yet");
    if (q->type == REQUEST_INGEST)
        return start_event(r, w, q, err);
    enum error_code rc = start_change(r, w, q, err);
    if (rc == ERR_OK && !audit_begin(r, &w->task->client->sender, q->type, w->task->subject))
        return error_set(err, ERR_IO, "nothing was changed: the router cannot write its audit log");
    return rc;
}
