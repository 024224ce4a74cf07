/* Statements of points. */
#include "builder.h"
#include "parts.h"

#include <proto/points.h>

static struct oneid_date date_of(int32_t day)
{
    struct oneid_date d;
    clock_date_of_day(day, &d.year, &d.month, &d.day);
    return d;
}

static struct oneid_entry entry_of(struct builder *b, const struct statement_entry *e)
{
    return (struct oneid_entry){.is_expiry = e->is_expiry,
                                .date = date_of(e->day),
                                .ts_ms = e->ts,
                                .amount = e->amount,
                                .source = builder_str(b, e->source),
                                .message_id = builder_str(b, e->message_id)};
}

static struct oneid_account account_of(struct builder *b, const struct statement_account *a)
{
    struct oneid_lot *lots = builder_array(b, a->n_lots, sizeof *lots);
    struct oneid_entry *entries = builder_array(b, a->n_entries, sizeof *entries);
    for (size_t i = 0; lots && i < a->n_lots; i++)
        lots[i] = (struct oneid_lot){date_of(a->lots[i].last_day), a->lots[i].amount};
    for (size_t i = 0; entries && i < a->n_entries; i++)
        entries[i] = entry_of(b, &a->entries[i]);
    return (struct oneid_account){.counter = builder_str(b, a->counter).data,
                                  .balance = a->balance,
                                  .carried = a->carried,
                                  .lots = lots,
                                  .n_lots = a->n_lots,
                                  .entries = entries,
                                  .n_entries = a->n_entries};
}

/* Appends struct oneid_account to `list`. */
static enum error_code take_accounts(struct builder *b, struct bytes packed, struct buf *list)
{
    for (struct reader r = reader_of(packed); reader_left(&r) > 0;) {
        struct statement_account from;
        enum error_code rc = statement_take(&r, b->arena, &from);
        if (rc != ERR_OK)
            return rc;
        struct oneid_account to = account_of(b, &from);
        buf_put(list, &to, sizeof to);
    }
    return ERR_OK;
}

enum error_code builder_statement(struct builder *b, const struct response *r,
                                  struct oneid_result *out)
{
    struct buf list = {0};
    enum error_code rc = take_accounts(b, r->view, &list);
    void *accounts = builder_array(b, list.len, 1);
    if (rc == ERR_OK && accounts && list.data) {
        out->accounts = memcpy(accounts, list.data, list.len);
        out->n_accounts = list.len / sizeof *out->accounts;
    }
    buf_free(&list);
    return rc;
}

struct oneid_result *oneid_points(struct oneid_client *c, const struct oneid_identity *id,
                                  uint64_t profile)
{
    return people_ask(c, ASPECT_STATEMENT, id, id != NULL, profile);
}
