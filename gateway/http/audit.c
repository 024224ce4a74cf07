#include "shell.h"

#include <audit/calls.h>
#include <base/hash.h>
#include <http/account.h>
#include <proto/audit_job.h>

#include <stdio.h>
#include <stdlib.h>

enum {
    OUTBOX_MAX = 8 << 20,
    RETRY_MS = 1000,
    REFUSED_PAUSE_MS = 10000, /* the router awaits its upgrade, or cannot write its log */
    FAILURES_PERIOD_MS = 60000,
    FAILURES_LISTED = 20,              /* in a period; the others share one line */
    PROXY_PERIOD_MS = 12 * 3600 * 1000 /* like a session */
};

/* --- the outbox --- */

/* @log audit_lines_wait: No router takes this gateway's lines for the audit log, such as sign-ins.
 * They wait in memory. Action: See the text. */
static void on_answer(void *ctx, const struct oneid_result *r)
{
    struct audit_outbox *o = ctx;
    const enum oneid_code code = oneid_result_code(r);
    const bool is_done = code == ONEID_OK;
    struct reader rest = reader_of(buf_bytes(&o->notes));
    (void)reader_bytes(&rest);
    if (is_done) {
        memmove(o->notes.data, o->notes.data + o->notes.len - reader_left(&rest),
                reader_left(&rest));
        o->notes.len = reader_left(&rest);
        o->has_lost &= o->notes.len > 0;
    } else if (!o->is_stuck) {
        log_event(o->gateway->log, LOG_LEVEL_WARN, "audit_lines_wait", "text=\"%s\"",
                  oneid_result_text(r));
    }
    o->is_stuck = !is_done;
    if (o->notes.len > 0)
        loop_timer_start(o->gateway->loop, &o->pause,
                         is_done                    ? 0
                         : oneid_is_retryable(code) ? RETRY_MS
                                                    : REFUSED_PAUSE_MS);
}

static void send_oldest(void *ctx)
{
    struct audit_outbox *o = ctx;
    struct reader notes = reader_of(buf_bytes(&o->notes));
    if (oneid_then(audited_access(o->gateway->client, reader_bytes(&notes)), on_answer, o) !=
        ONEID_OK)
        loop_timer_start(o->gateway->loop, &o->pause, RETRY_MS);
}

/* @log audit_lines_lost: Lines for the audit log were dropped, because too many were waiting, or
 * because the gateway has stopped. Action: See audit_lines_wait. */
static void log_loss(struct audit_outbox *o)
{
    if (!o->has_lost)
        log_event(o->gateway->log, LOG_LEVEL_ERROR, "audit_lines_lost", "waiting_bytes=%zu",
                  o->notes.len);
    o->has_lost = true;
}

static void add(struct audit_outbox *o, Oneid__V1__AuditAccess note)
{
    struct buf packed = {0};
    const bool was_idle = o->notes.len == 0;
    const msec_t now = clock_wall_ms();
    /* A router takes two equal notes in a row for one. */
    note.at_ms = o->last_ms = now == o->last_ms ? now + 1 : now;
    if (note.terms.len > AUDIT_JOB_BYTES / 2) /* a refused note would hold up all others */
        note.terms.len = 0;
    generated_pack(&note.base, &packed);
    if (o->notes.len < OUTBOX_MAX)
        buf_put_bytes(&o->notes, buf_bytes(&packed));
    else
        log_loss(o);
    buf_free(&packed);
    if (was_idle)
        send_oldest(o);
}

/* --- sign-ins --- */

static void end_period(void *ctx)
{
    struct audit_outbox *o = ctx;
    if (o->n_unlisted > 0)
        add(o, (Oneid__V1__AuditAccess){GENERATED(audit_access), .kind = ACCESS_KIND(ATTEMPTS),
                                        .failures = o->n_unlisted});
    o->n_listed = o->n_unlisted = 0;
}

static void put_without_password(struct account a, struct buf *out)
{
    a.password = NULL;
    account_write(&a, out);
}

static void note_sign_in(const struct exchange *x, const struct account *a,
                         Oneid__V1__AuditAccessKind kind, bool has_failed)
{
    struct buf terms = {0};
    /* The file may have changed while the gateway did not run. */
    if (!has_failed && accounts_find(exchange_file_accounts(x), a->name))
        put_without_password(*a, &terms);
    add(&x->server->audit,
        (Oneid__V1__AuditAccess){GENERATED(audit_access), .kind = kind, .failures = has_failed,
                                 .name = binary_of_bytes(bytes_of_str(a ? a->name : "")),
                                 .terms = binary_of_bytes(buf_bytes(&terms))});
    buf_free(&terms);
}

void exchange_audit_sign_in(const struct exchange *x, const struct account *a, bool is_by_wecom)
{
    note_sign_in(x, a, is_by_wecom ? ACCESS_KIND(WECOM) : ACCESS_KIND(PASSWORD), false);
}

void exchange_audit_failure(const struct exchange *x, const struct account *a,
                            enum sign_in_failure why)
{
    struct audit_outbox *o = &x->server->audit;
    if (!o->period.place)
        loop_timer_start(o->gateway->loop, &o->period, FAILURES_PERIOD_MS);
    if (why == SIGN_IN_UNCONFIRMED) /* strangers cannot cause these */
        note_sign_in(x, a, ACCESS_KIND(CONFIRM), true);
    else if (why != SIGN_IN_THROTTLED && o->n_listed++ < FAILURES_LISTED)
        note_sign_in(x, a, why == SIGN_IN_WRONG ? ACCESS_KIND(PASSWORD) : ACCESS_KIND(WECOM), true);
    else
        o->n_unlisted++;
}

void audit_note_proxy(const struct exchange *x, const struct account *a)
{
    struct source *source = callers_source_of(x->server, a);
    const msec_t now = loop_now(x->server->gateway->loop);
    if (!source || now < source->proxy_noted_until)
        return;
    source->proxy_noted_until = now + PROXY_PERIOD_MS;
    note_sign_in(x, a, ACCESS_KIND(PROXY), false);
}

/* --- the files --- */

/* A copy of a file is a sorted array of these. The two keys of one source share their name. */
struct mark {
    char name[SOURCE_NAME_MAX + 8]; /* zeros fill it */
    uint64_t digest, rest;
};

static int by_name(const void *a, const void *b)
{
    return strcmp(a, b);
}

static int by_all(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct mark));
}

static const struct mark *find_mark(const struct buf *copy, const void *m,
                                    int (*by)(const void *, const void *))
{
    const size_t size = sizeof(struct mark);
    return copy->len > 0 ? bsearch(m, copy->data, copy->len / size, size, by) : NULL;
}

static void note_entry(struct audit_outbox *o, const struct file_copy *f,
                       Oneid__V1__AuditAccessKind kind, const char *name, struct bytes text)
{
    if (f->is_read)
        add(o, (Oneid__V1__AuditAccess){GENERATED(audit_access), .kind = kind,
                                        .name = binary_of_bytes(bytes_of_str(name)),
                                        .is_source = f == &o->sources,
                                        .terms = binary_of_bytes(text)});
}

static uint64_t hash_of(const char *text)
{
    return hash64(bytes_of_str(text ? text : ""));
}

/* Frees `text`. `rest` is a hash of the entry's parts that it lacks. A change without a text
 * stands for an account's new password. */
static void take_entry(struct audit_outbox *o, struct file_copy *f, const char *name,
                       struct buf *text, uint64_t rest)
{
    struct mark m = {.digest = hash64(buf_bytes(text)), .rest = rest};
    (void)snprintf(m.name, sizeof m.name, "%s", name);
    buf_put(&f->next, &m, sizeof m);
    const struct mark *was = find_mark(&f->marks, &m, by_name);
    const bool is_reset = was && f == &o->accounts && was->rest != rest;
    if (is_reset)
        note_entry(o, f, ACCESS_KIND(CHANGE), name, bytes_of(NULL, 0));
    if (is_reset ? was->digest != m.digest : !find_mark(&f->marks, &m, by_all))
        note_entry(o, f, was ? ACCESS_KIND(CHANGE) : ACCESS_KIND(ADD), name, buf_bytes(text));
    buf_free(text);
}

static void end_file(struct audit_outbox *o, struct file_copy *f)
{
    const size_t size = sizeof(struct mark);
    if (f->next.len > 0)
        qsort(f->next.data, f->next.len / size, size, by_all);
    for (size_t at = 0; at < f->marks.len; at += size) {
        const char *name = (const char *)f->marks.data + at;
        if (!find_mark(&f->next, name, by_name))
            note_entry(o, f, ACCESS_KIND(REMOVE), name, bytes_of(NULL, 0));
    }
    buf_free(&f->marks);
    *f = (struct file_copy){.marks = f->next, .is_read = true};
}

void audit_follow_sources(struct audit_outbox *o, const struct cluster_source *list, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const struct source_member *m = list[i].member;
        struct buf text = {0};
        source_write(&list[i], &text);
        take_entry(o, &o->sources, list[i].name, &text,
                   m ? hash_of(m->show) + 3 * hash_of(m->redeem) : 0);
    }
    end_file(o, &o->sources);
}

void audit_follow_accounts(struct audit_outbox *o, const struct accounts *list)
{
    for (size_t i = 0; list && i < list->n; i++) {
        const struct account *a = &list->all[i];
        struct buf text = {0};
        put_without_password(*a, &text);
        take_entry(o, &o->accounts, a->name, &text, hash_of(a->password));
    }
    end_file(o, &o->accounts);
}

/* --- life --- */

void audit_outbox_start(struct audit_outbox *o, const struct gateway *g)
{
    *o = (struct audit_outbox){.gateway = g,
                               .pause = {.fire = send_oldest, .ctx = o},
                               .period = {.fire = end_period, .ctx = o}};
}

void audit_outbox_hurry(struct audit_outbox *o)
{
    end_period(o);
    o->is_stuck = false;
    if (o->pause.place)
        loop_timer_start(o->gateway->loop, &o->pause, 0);
}

bool server_is_auditing(const struct server *s)
{
    return s->audit.notes.len > 0 && !s->audit.is_stuck;
}

void audit_outbox_stop(struct audit_outbox *o)
{
    if (o->notes.len > 0)
        log_loss(o);
    loop_timer_stop(o->gateway->loop, &o->pause);
    loop_timer_stop(o->gateway->loop, &o->period);
    buf_free(&o->notes);
    buf_free(&o->accounts.marks);
    buf_free(&o->sources.marks);
}
