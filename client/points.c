/* Statements of points (oneid.h). */
#include "client.h"
#include "profile.h"

#include <base/wide.h>
#include <client/statement_rows.h>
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
                                .message_id = builder_str(b, e->message_id),
                                .is_pending = statement_is_hold(e)};
}

static struct oneid_account account_of(struct builder *b, const struct statement_account *a)
{
    struct oneid_lot *lots = builder_array(b, a->n_lots, sizeof *lots);
    struct oneid_entry *entries = builder_array(b, a->n_entries, sizeof *entries);
    for (size_t i = 0; lots && i < a->n_lots; i++)
        lots[i] = (struct oneid_lot){date_of(a->lots[i].last_day), a->lots[i].amount};
    wide_t pending = 0;
    for (size_t i = 0; entries && i < a->n_entries; i++) {
        entries[i] = entry_of(b, &a->entries[i]);
        pending -= entries[i].is_pending ? entries[i].amount : 0;
    }
    return (struct oneid_account){.counter = builder_text(b, a->counter),
                                  .balance = a->balance,
                                  .carried = a->carried,
                                  .lots = POINTERS_TO(b, lots, a->n_lots),
                                  .n_lots = a->n_lots,
                                  .entries = POINTERS_TO(b, entries, a->n_entries),
                                  .n_entries = a->n_entries,
                                  .pending = wide_bounded(pending)};
}

/* Appends struct oneid_account to `list`. */
static enum error_code take_accounts(struct builder *b, struct bytes packed, struct arena *scratch,
                                     struct buf *list)
{
    for (struct reader r = reader_of(packed); reader_left(&r) > 0;) {
        struct statement_account from;
        enum error_code rc = statement_take(&r, scratch, &from);
        if (rc != ERR_OK)
            return rc;
        struct oneid_account to = account_of(b, &from);
        buf_put(list, &to, sizeof to);
    }
    return ERR_OK;
}

enum error_code statement_unpack(struct builder *b, struct bytes packed, struct arena *scratch,
                                 struct oneid_statement *out)
{
    struct buf list = {0};
    enum error_code rc = take_accounts(b, packed, scratch, &list);
    size_t n = list.len / sizeof(struct oneid_account);
    struct oneid_account *accounts = builder_copy(b, list.data, n, sizeof *accounts);
    *out = (struct oneid_statement){POINTERS_TO(b, accounts, n), n};
    buf_free(&list);
    return rc;
}

static enum error_code read_statement(struct oneid_result *out, const struct response *r,
                                      struct arena *scratch)
{
    if (r->view.len > 0 && r->aspect != ASPECT_STATEMENT)
        return ERR_MALFORMED;
    return statement_unpack(&out->memory, r->view, scratch, &out->statement);
}

static const struct result_type STATEMENT = {PART_STATEMENT, read_statement};

struct oneid_call *oneid_points(struct oneid_client *c, const struct oneid_identity *id,
                                uint64_t person, uint32_t deadline_ms)
{
    struct input in = {0};
    struct step s = {.request = input_person(&in, ASPECT_STATEMENT, id, person),
                     .type = &STATEMENT};
    return client_start(c, &in, &s, deadline_ms);
}

const struct oneid_statement *oneid_result_statement(const struct oneid_result *r)
{
    return result_has(r, PART_STATEMENT) ? &r->statement : NULL;
}

static enum error_code read_rows(struct oneid_result *out, const struct response *r,
                                 struct arena *scratch)
{
    (void)scratch;
    out->statement_rows = builder_str(&out->memory, r->view);
    return ERR_OK;
}

struct oneid_call *client_ask_statement_rows(struct oneid_client *c, uint64_t person,
                                             const char *counter, bool is_booked)
{
    static const struct result_type ROWS = {PART_STATEMENT_ROWS, read_rows};
    struct step s = {.request = {.type = is_booked ? REQUEST_BOOKED_ROWS : REQUEST_STATEMENT_ROWS,
                                 .profile = person,
                                 .name = bytes_of_str(counter)},
                     .type = &ROWS};
    return client_start(c, NULL, &s, 0);
}

struct bytes client_statement_rows(const struct oneid_result *r)
{
    return result_has(r, PART_STATEMENT_ROWS)
               ? bytes_of(r->statement_rows.data, r->statement_rows.len)
               : bytes_of(NULL, 0);
}
