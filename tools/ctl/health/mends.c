#include "mends.h"

#include "session.h"
#include "show.h"

#include <cluster/slot.h>

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* A router that dies takes its run with it, and the next one begins again. */
enum { RESTARTS_MAX = 3, CURSOR_BYTES = 64, STATUS_MS = 1500 };

static void emit_profile(struct emit *e, const char *key, uint64_t id)
{
    char text[17];
    one_id_format(id, text);
    if (id)
        emit_string(e, key, text);
}

static void emit_mended(struct emit *e, const struct oneid_mended *m)
{
    emit_object(e, NULL);
    emit_string(e, "kind", m->kind);
    emit_string(e, "text", m->text);
    emit_profile(e, "one_id", m->one_id);
    emit_profile(e, "other", m->other);
    emit_bool(e, "mended", m->is_mended);
    emit_bool(e, "lost", m->is_lost);
    if (m->id.ns) {
        emit_string(e, "namespace", m->id.ns);
        emit_text(e, "value", bytes_of(m->id.value.data, m->id.value.len));
    }
    emit_end(e);
}

static void show_mended(const struct oneid_mended *m)
{
    (void)printf("%s: %s", m->is_mended ? "mended" : "not mended", m->kind);
    if (m->one_id)
        (void)printf(" %016" PRIx64, m->one_id);
    if (m->other)
        (void)printf(" (%016" PRIx64 ")", m->other);
    if (m->id.ns) {
        (void)putchar(' ');
        show_identity(stdout, &m->id);
    }
    (void)puts(m->is_lost ? ", its data is gone" : "");
    if (m->is_lost && strcmp(m->kind, "entry_wrong") == 0)
        (void)puts("  that data was an earlier owner's: send those events without this identity");
}

/* Asked between two pages. An empty page shows no progress, but the status does. */
static bool may_go_on(struct oneid_client *c, const struct time_budget *b, struct patience *p,
                      bool was_empty)
{
    if (was_empty) {
        struct oneid_result *r = session_wait(oneid_status(c, budget_request_ms(b, STATUS_MS)));
        patience_note(p, NULL, oneid_result_reports(r), clock_mono_ms());
        oneid_result_free(r);
    } else {
        *p = patience_begin(clock_mono_ms(), b->end_ms, b->stuck_ms);
    }
    enum patience_verdict verdict = patience_judge(p, clock_mono_ms());
    if (verdict != PATIENCE_WAIT)
        complain("mending has stopped: %s; run fix again", patience_reason(p, verdict).text);
    return verdict == PATIENCE_WAIT;
}

size_t mends_run(struct oneid_client *c, const struct time_budget *b, struct emit *json)
{
    char cursor[CURSOR_BYTES] = "";
    size_t n_mended = 0, n_lost = 0;
    struct patience patience = patience_begin(clock_mono_ms(), b->end_ms, b->stuck_ms);
    for (int restarts = 0;;) {
        ticker_say(b->ticker, "mending across shards; %zu mended", n_mended);
        struct oneid_result *r =
            session_wait(oneid_mend(c, cursor, budget_request_ms(b, b->request_ms)));
        ticker_hush(b->ticker);
        const struct oneid_mends *page = oneid_result_mends(r);
        bool is_empty = !page || page->n_mends == 0;
        bool restarts_now = oneid_result_code(r) == ONEID_ERR_TOO_OLD && restarts++ < RESTARTS_MAX;
        for (size_t i = 0; page && i < page->n_mends; i++) {
            n_mended += page->mends[i]->is_mended;
            n_lost += page->mends[i]->is_lost;
            if (json)
                emit_mended(json, page->mends[i]);
            else
                show_mended(page->mends[i]);
        }
        (void)fflush(stdout); /* the next request lets the router forget these */
        if (restarts_now)
            complain("the router has changed; its log names the mends that are not listed here");
        else if (!page || page->left_out[0])
            complain("mending has stopped: %s", page ? page->left_out : oneid_result_text(r));
        (void)snprintf(cursor, sizeof cursor, "%s", oneid_result_cursor(r));
        oneid_result_free(r);
        if ((!cursor[0] && !restarts_now) || !may_go_on(c, b, &patience, is_empty))
            break;
    }
    if (n_mended > 0 && !json)
        (void)printf("%zu finding%s mended, %zu of them with data that is gone. Send the events "
                     "of these people again, and repeat their unlinks and frees\n",
                     n_mended, n_mended == 1 ? " was" : "s were", n_lost);
    return n_mended;
}
