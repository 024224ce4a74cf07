#include "data_check.h"

#include "session.h"

#include <proto/link_sums.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { STATUS_EVERY_MS = 2000, STATUS_MS = 1500 };
enum { LAST_MS = 100 }; /* too short for a request: the router answers before its deadline */

static const char MORE_TIME[] = "give a longer --within, or none; --quick leaves the data out";
static const char MEND_FIRST[] = "mend the other findings, or else see the logs and disks of those "
                                 "nodes; then check again";

const struct oneid_findings *data_check_findings(const struct data_check *d)
{
    return d->result ? oneid_result_findings(d->result) : NULL;
}

void data_check_close(struct data_check *d)
{
    oneid_result_free(d->result);
    *d = (struct data_check){0};
}

void data_check_skip(struct data_check *d, const char *why, const char *remedy)
{
    (void)snprintf(d->unchecked, sizeof d->unchecked, "the data was not checked, because %s", why);
    d->remedy = remedy;
}

/* --- running --- */

struct run {
    struct data_check *out;
    struct oneid_client *client;
    const struct time_budget *budget;
    struct patience patience;
    struct oneid_result *status; /* the last one; NULL: none */
    msec_t status_ms;
    char awaited[200];
};

static const struct oneid_reports *reports_of(const struct run *r)
{
    return r->status ? oneid_result_reports(r->status) : NULL;
}

/* The status shows work that counts no rows, and the nodes that do it. */
static void note_progress(struct run *r)
{
    const struct oneid_findings *f = data_check_findings(r->out);
    if (clock_mono_ms() - r->status_ms >= STATUS_EVERY_MS &&
        budget_left_ms(r->budget) > STATUS_MS) {
        oneid_result_free(r->status);
        r->status = session_wait(oneid_status(r->client, STATUS_MS));
        r->status_ms = clock_mono_ms();
    }
    patience_note(&r->patience, f, reports_of(r), clock_mono_ms());
    patience_name_awaited(f, reports_of(r), r->awaited, sizeof r->awaited);
    ticker_say(r->budget->ticker, "%" PRIu64 " of %" PRIu64 " rows; waiting for %s",
               f->checked_rows, f->rows, r->awaited);
}

static void note_silent_shards(struct data_check *d)
{
    (void)snprintf(d->unchecked, sizeof d->unchecked,
                   "the data of shards that do not answer was not checked");
    d->remedy = MEND_FIRST;
}

static void give_up(struct run *r, enum patience_verdict verdict)
{
    struct data_check *d = r->out;
    const struct oneid_findings *f = data_check_findings(d);
    struct patience_words why = patience_reason(&r->patience, verdict);
    if (!f && d->unchecked[0])
        return; /* the error of the only request says more */
    data_check_skip(d, why.text, verdict == PATIENCE_DEADLINE ? MORE_TIME : MEND_FIRST);
    if (f && f->n_pending == 0) {
        note_silent_shards(d);
    } else if (f) {
        d->is_across = patience_is_across(f, reports_of(r));
        (void)snprintf(d->unchecked, sizeof d->unchecked, "%s%s did not end, because %s",
                       d->is_across ? "" : "the check of ", r->awaited, why.text);
    }
}

/* Takes the answer, and returns true if the check goes on. An error leaves the findings so far.
 * `may_fail`: a shard may be silent once, as during an election. */
static bool take_answer(struct run *r, struct oneid_result *answer, bool may_fail)
{
    struct data_check *d = r->out;
    enum oneid_code code = oneid_result_code(answer);
    if (code != ONEID_OK) {
        bool goes_on = (code == ONEID_ERR_TIMEOUT || code == ONEID_ERR_UNAVAILABLE) && may_fail;
        (void)snprintf(d->unchecked, sizeof d->unchecked, "the data check did not end: %s: %s",
                       oneid_code_text(code), oneid_result_text(answer));
        d->remedy = MEND_FIRST;
        oneid_result_free(answer);
        return goes_on;
    }
    oneid_result_free(d->result);
    d->result = answer;
    d->unchecked[0] = '\0';
    if (data_check_findings(d)->n_pending > 0) {
        note_progress(r);
        return true;
    }
    if (oneid_result_is_partial(answer) && !may_fail)
        note_silent_shards(d);
    return oneid_result_is_partial(answer) && may_fail;
}

/* One timeout after a progress report must not discard minutes of work. */
static void ask_until_done(struct run *r)
{
    bool may_fail = r->budget->has_end; /* a request gets only a share of that time */
    msec_t began = clock_mono_ms();
    for (uint32_t elapsed_ms = 0;; elapsed_ms = (uint32_t)(clock_mono_ms() - began) + 1) {
        enum patience_verdict verdict = patience_judge(&r->patience, clock_mono_ms());
        if (verdict != PATIENCE_WAIT) {
            give_up(r, verdict);
            return;
        }
        /* A silent shard holds a request up, and the others need a second one. */
        uint32_t deadline_ms = budget_request_ms(r->budget, budget_share_ms(r->budget));
        struct oneid_result *answer = session_wait(oneid_check(r->client, elapsed_ms, deadline_ms));
        const struct oneid_findings *f = oneid_result_findings(answer);
        bool is_pending = f && f->n_pending > 0;
        if (!take_answer(r, answer, may_fail))
            return;
        may_fail = is_pending;
    }
}

void data_check_run(struct data_check *d, struct oneid_client *c, const struct time_budget *b)
{
    msec_t now = clock_mono_ms();
    struct run r = {.out = d,
                    .client = c,
                    .budget = b,
                    .patience = patience_begin(now, b->end_ms - LAST_MS, b->stuck_ms),
                    .status_ms = now - STATUS_EVERY_MS / 2};
    ticker_say(b->ticker, "waiting for the shards to begin the data check");
    ask_until_done(&r);
    ticker_hush(b->ticker);
    oneid_result_free(r.status);
}

/* --- telling --- */

static const char DATE_BALANCES[] =
    "import the list of those balances again, with the time of its export in --as-of; see "
    "docs/reference/csv-repeats.md#opening-balances";

/* The people who have earned points on top of a balance that may include them. */
struct twice {
    size_t n_lines; /* they are among the findings, but no damage */
    uint64_t n;
    char first[20][17];
    size_t n_first;
};

static struct twice twice_of(const struct oneid_findings *f)
{
    struct twice t = {0};
    for (size_t i = 0; f && i < f->n_findings; i++) {
        char *at = strstr(f->findings[i], EARNED_TWICE_NOTE);
        if (!at)
            continue;
        t.n_lines++;
        t.n += strtoull(at + strlen(EARNED_TWICE_NOTE), &at, 10);
        for (; strlen(at) >= sizeof *t.first && t.n_first < sizeof t.first / sizeof *t.first;
             at += sizeof *t.first)
            memcpy(t.first[t.n_first++], at + 1, sizeof *t.first - 1);
    }
    return t;
}

static void emit_twice(struct emit *e, const struct twice *t)
{
    emit_object(e, "earned_twice");
    emit_unsigned(e, "members", t->n);
    emit_array(e, "first");
    for (size_t i = 0; i < t->n_first; i++)
        emit_string(e, NULL, t->first[i]);
    emit_end(e);
    emit_string(e, "remedy", DATE_BALANCES);
    emit_end(e);
}

static void show_twice(const struct twice *t)
{
    (void)printf(
        "note: members whose older orders have earned on top of an opening balance: %" PRIu64
        ", such as",
        t->n);
    for (size_t i = 0; i < t->n_first; i++)
        (void)printf(" %s", t->first[i]);
    (void)printf("\n    remedy: %s\n", DATE_BALANCES);
}

bool data_check_is_whole(const struct data_check *d)
{
    return data_check_findings(d) && !d->unchecked[0];
}

bool data_check_is_consistent(const struct data_check *d)
{
    return data_check_is_whole(d) &&
           data_check_findings(d)->n_findings == twice_of(data_check_findings(d)).n_lines;
}

/* "": the check across shards has ended, or nothing was asked. */
static const char *why_left_out(const struct data_check *d)
{
    const struct oneid_findings *f = data_check_findings(d);
    if (!f || f->n_pending == 0)
        return f ? f->left_out : "";
    return d->is_across ? "it did not end" : "a shard's check did not end";
}

static void emit_unchecked(struct emit *e, const struct data_check *d)
{
    const struct oneid_findings *f = data_check_findings(d);
    emit_object(e, "unchecked");
    emit_string(e, "text", d->unchecked);
    emit_string(e, "remedy", d->remedy);
    emit_array(e, "shards");
    for (size_t i = 0; f && !d->is_across && i < f->n_pending; i++)
        emit_unsigned(e, NULL, f->pending[i]);
    emit_end(e);
    emit_end(e);
}

void data_check_emit(struct emit *e, const struct data_check *d)
{
    const struct oneid_findings *f = data_check_findings(d);
    emit_array(e, "findings");
    for (size_t i = 0; f && i < f->n_findings; i++) {
        if (!strstr(f->findings[i], EARNED_TWICE_NOTE))
            emit_string(e, NULL, f->findings[i]);
    }
    emit_end(e);
    const struct twice twice = twice_of(f);
    if (twice.n > 0)
        emit_twice(e, &twice);
    if (why_left_out(d)[0])
        emit_string(e, "cross_check_left_out", why_left_out(d));
    if (d->unchecked[0])
        emit_unchecked(e, d);
}

void data_check_show(const struct data_check *d)
{
    const struct oneid_findings *f = data_check_findings(d);
    for (size_t i = 0; f && i < f->n_findings; i++) {
        if (!strstr(f->findings[i], EARNED_TWICE_NOTE))
            (void)printf("data: %s\n", f->findings[i]);
    }
    if (f && f->n_across > 0)
        (void)printf(
            "    remedy: the shards disagree, as after a lost log or copies of different age. "
            "`oneidctl fix` mends this; see docs/recovery.md#data-checks\n");
    const struct twice twice = twice_of(f);
    if (twice.n > 0)
        show_twice(&twice);
    if (d->unchecked[0])
        (void)printf("unchecked: %s\n    remedy: %s\n", d->unchecked, d->remedy);
    if (why_left_out(d)[0] && !d->is_across)
        (void)printf("note: the check across shards was left out: %s\n", why_left_out(d));
}
