#include <importer/spellings.h>

#include <formats/value.h>
#include <oneid/history.h>

enum { RECORDS_SEARCHED = 200 }; /* a person's newest */

static void on_answer(void *ctx, const struct oneid_result *r);

static struct oneid_call *ask(struct oneid_client *client, const struct spellings_question *q,
                              uint32_t deadline_ms)
{
    if (!q->event)
        return oneid_resolve(client, &q->person, deadline_ms);
    struct oneid_history_query query = {
        .size = sizeof query, .events = &q->event, .n_events = 1, .limit = RECORDS_SEARCHED};
    return oneid_history(client, &q->person, 0, &query, deadline_ms);
}

static void ask_next(struct spellings_call *call)
{
    struct spellings_lookup *l = call->lookup;
    while (l->failure == ONEID_OK && spellings_next_question(l->plan.reconcile, &call->question)) {
        struct oneid_client *client = l->plan.reader(l->plan.ctx, &call->question);
        if (!client)
            continue;
        l->failure = oneid_then(ask(client, &call->question, l->plan.deadline_ms), on_answer, call);
        l->n_pending += l->failure == ONEID_OK;
        return;
    }
}

static bool has_record(const struct oneid_history_page *page, struct bytes key)
{
    for (size_t i = 0; page && i < page->n_items; i++) {
        if (bytes_equal(bytes_of_str_of(page->items[i]->key), key))
            return true;
    }
    return false;
}

/* The key or the schema does not allow the question, so a retry would not help. */
static bool is_refusal(enum oneid_code code)
{
    return code == ONEID_ERR_DENIED || code == ONEID_ERR_INVALID;
}

static void on_answer(void *ctx, const struct oneid_result *r)
{
    struct spellings_call *call = ctx;
    struct spellings_lookup *l = call->lookup;
    const struct spellings_question *q = &call->question;
    enum oneid_code code = oneid_result_code(r);
    if (code == ONEID_OK && (!q->event || has_record(oneid_result_history(r), q->key)))
        *q->answer = SPELLINGS_PRESENT;
    else if (code == ONEID_OK || code == ONEID_ERR_NOT_FOUND)
        *q->answer = SPELLINGS_ABSENT;
    else if (!is_refusal(code) && l->failure == ONEID_OK)
        l->failure = code;
    l->n_pending--;
    ask_next(call);
    if (l->n_pending == 0 && l->plan.on_end)
        l->plan.on_end(l->plan.ctx);
}

bool spellings_start_lookup(struct spellings_lookup *l, const struct spellings_plan *plan)
{
    *l = (struct spellings_lookup){.plan = *plan};
    for (size_t i = 0; i < SPELLINGS_IN_FLIGHT; i++) {
        l->calls[i].lookup = l;
        ask_next(&l->calls[i]);
    }
    return l->n_pending > 0;
}
