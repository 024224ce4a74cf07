#include "shell.h"

#include <audit/calls.h>
#include <base/hash.h>
#include <base/text.h>
#include <http/account.h>
#include <proto/audit_job.h>

#include <inttypes.h>
#include <stdlib.h>

enum {
    OUTBOX_MAX = 8 << 20,
    RETRY_MS = 1000,
    REFUSED_PAUSE_MS = 10000, /* the router awaits its upgrade, or cannot write its log */
    FAILURES_PERIOD_MS = 60000,
    FAILURES_LISTED = 20 /* in a period; the others share one line */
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

/* @log audit_line_lost: Too many lines for the audit log are waiting, so this one was dropped.
 * Action: See audit_lines_wait. */
static void add(struct audit_outbox *o, Oneid__V1__AuditAccess note)
{
    struct buf packed = {0};
    const bool was_idle = o->notes.len == 0;
    note.at_ms = clock_wall_ms();
    if (note.terms.len > AUDIT_JOB_BYTES / 2) /* a refused note would hold up all others */
        note.terms.len = 0;
    generated_pack(&note.base, &packed);
    if (o->notes.len < OUTBOX_MAX)
        buf_put_bytes(&o->notes, buf_bytes(&packed));
    else
        log_event(o->gateway->log, LOG_LEVEL_ERROR, "audit_line_lost", "kind=%d", (int)note.kind);
    buf_free(&packed);
    if (was_idle)
        send_oldest(o);
}

/* --- sign-ins --- */

static void end_period(void *ctx)
{
    struct audit_outbox *o = ctx;
    if (o->n_failures > FAILURES_LISTED)
        add(o, (Oneid__V1__AuditAccess){GENERATED(audit_access), .kind = ACCESS_KIND(SIGN_IN),
                                        .failures = o->n_failures - FAILURES_LISTED,
                                        .is_summary = true});
    o->n_failures = 0;
}

static void put_without_password(struct account a, struct buf *out)
{
    a.password = NULL;
    account_write(&a, out);
}

void exchange_audit_sign_in(const struct exchange *x, const struct account *a, unsigned how)
{
    struct audit_outbox *o = &x->server->audit;
    struct buf terms = {0};
    if (how & SIGN_IN_FAILED && !(how & SIGN_IN_CONFIRMS)) { /* anybody can cause these */
        if (o->n_failures++ == 0)
            loop_timer_start(o->gateway->loop, &o->period, FAILURES_PERIOD_MS);
        if (o->n_failures > FAILURES_LISTED)
            return;
    }
    /* The file may have changed while the gateway did not run. */
    if (!(how & SIGN_IN_FAILED) && accounts_find(exchange_file_accounts(x), a->name))
        put_without_password(*a, &terms);
    add(o, (Oneid__V1__AuditAccess){
               GENERATED(audit_access),
               .kind = how & SIGN_IN_CONFIRMS ? ACCESS_KIND(CONFIRM) : ACCESS_KIND(SIGN_IN),
               .name = binary_of_bytes(bytes_of_str(a ? a->name : "")),
               .failures = (how & SIGN_IN_FAILED) != 0, .by_wecom = (how & SIGN_IN_BY_WECOM) != 0,
               .terms = binary_of_bytes(buf_bytes(&terms))});
    buf_free(&terms);
}

/* --- the files. A copy is a text in which a line feed stands before and after each entry --- */

static const char ENTRY_START[] = "\n{name: '";

static bool has_part(const struct buf *copy, const char *part, size_t len)
{
    char *needle = strndup(part, len);
    const bool has = needle && strstr((const char *)copy->data, needle);
    free(needle);
    return has;
}

/* Notes the entries of `copy` that `other` lacks. */
static void note_entries(struct audit_outbox *o, const struct buf *copy, const struct buf *other,
                         bool is_source, bool is_old)
{
    for (const char *at = (const char *)copy->data, *end; (end = strchr(at + 1, '\n')); at = end) {
        const char *name = at + strlen(ENTRY_START), *quote = strchr(name, '\'');
        const bool is_known = has_part(other, at, (size_t)(quote + 1 - at));
        if (is_known && (is_old || has_part(other, at, (size_t)(end + 1 - at))))
            continue;
        add(o, (Oneid__V1__AuditAccess){
                   GENERATED(audit_access),
                   .kind = is_old     ? ACCESS_KIND(REMOVE)
                           : is_known ? ACCESS_KIND(CHANGE)
                                      : ACCESS_KIND(ADD),
                   .name = binary_of_bytes(bytes_of(name, (size_t)(quote - name))),
                   .is_source = is_source,
                   .terms = binary_of_bytes(bytes_of(at, is_old ? 0 : (size_t)(end - at)))});
    }
}

/* Takes `now`. The first copy is compared with nothing. */
static void replace_copy(struct audit_outbox *o, struct buf *copy, struct buf now)
{
    buf_put(&now, "\n", sizeof "\n");
    if (copy->len > 0 && !bytes_equal(buf_bytes(copy), buf_bytes(&now))) {
        note_entries(o, copy, &now, copy == &o->sources, true);
        note_entries(o, &now, copy, copy == &o->sources, false);
    }
    buf_free(copy);
    *copy = now;
}

void audit_follow_sources(struct audit_outbox *o, const struct cluster_source *list, size_t n)
{
    struct buf now = {0};
    for (size_t i = 0; i < n; i++) {
        text_put(&now, "\n");
        source_write(&list[i], &now);
    }
    replace_copy(o, &o->sources, now);
}

/* A comment makes a new password a change. */
void audit_follow_accounts(struct audit_outbox *o, const struct accounts *list)
{
    struct buf now = {0};
    char comment[24];
    for (size_t i = 0; list && i < list->n; i++) {
        text_put(&now, "\n");
        put_without_password(list->all[i], &now);
        (void)snprintf(comment, sizeof comment, " # %016" PRIx64,
                       hash64(bytes_of_str(list->all[i].password)));
        text_put(&now, comment);
    }
    replace_copy(o, &o->accounts, now);
}

/* --- life --- */

void audit_outbox_start(struct audit_outbox *o, const struct gateway *g)
{
    *o = (struct audit_outbox){.gateway = g,
                               .pause = {.fire = send_oldest, .ctx = o},
                               .period = {.fire = end_period, .ctx = o}};
}

void audit_outbox_stop(struct audit_outbox *o)
{
    loop_timer_stop(o->gateway->loop, &o->pause);
    loop_timer_stop(o->gateway->loop, &o->period);
    buf_free(&o->notes);
    buf_free(&o->accounts);
    buf_free(&o->sources);
}
