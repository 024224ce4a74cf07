/* Statements of points. */
#include "parts.h"

#include <proto/points.h>

static struct oneid_date date_of(int32_t day)
{
    struct oneid_date d;
    clock_date_of_day(day, &d.year, &d.month, &d.day);
    return d;
}

/* With a NUL behind it. False: memory is out. */
static bool copy_str(struct arena *arena, struct bytes from, struct oneid_str *out)
{
    char *text = arena_zalloc(arena, from.len + 1);
    if (text && from.len)
        memcpy(text, from.data, from.len);
    *out = (struct oneid_str){text, from.len};
    return text != NULL;
}

static bool entry_of(const struct statement_entry *e, struct arena *arena, struct oneid_entry *out)
{
    *out = (struct oneid_entry){
        .is_expiry = e->is_expiry, .date = date_of(e->day), .ts_ms = e->ts, .amount = e->amount};
    return copy_str(arena, e->source, &out->source) &&
           copy_str(arena, e->message_id, &out->message_id);
}

static bool account_of(const struct statement_account *a, struct arena *arena,
                       struct oneid_account *out)
{
    struct oneid_lot *lots = arena_alloc(arena, (a->n_lots + 1) * sizeof *lots);
    struct oneid_entry *entries = arena_alloc(arena, (a->n_entries + 1) * sizeof *entries);
    struct oneid_str name;
    bool ok = copy_str(arena, a->counter, &name) && lots && entries;
    for (size_t i = 0; ok && i < a->n_lots; i++)
        lots[i] = (struct oneid_lot){date_of(a->lots[i].last_day), a->lots[i].amount};
    for (size_t i = 0; ok && i < a->n_entries; i++)
        ok = entry_of(&a->entries[i], arena, &entries[i]);
    *out = (struct oneid_account){.counter = name.data,
                                  .balance = a->balance,
                                  .carried = a->carried,
                                  .lots = lots,
                                  .n_lots = a->n_lots,
                                  .entries = entries,
                                  .n_entries = a->n_entries};
    return ok;
}

/* Appends struct oneid_account to `list`. */
static enum error_code take_accounts(struct bytes packed, struct arena *arena, struct buf *list)
{
    for (struct reader r = reader_of(packed); reader_left(&r) > 0;) {
        struct statement_account from;
        struct oneid_account to;
        enum error_code rc = statement_take(&r, arena, &from);
        if (rc != ERR_OK)
            return rc;
        if (!account_of(&from, arena, &to))
            return ERR_NOMEM;
        buf_put(list, &to, sizeof to);
    }
    return ERR_OK;
}

enum error_code statement_build(struct bytes packed, struct arena *arena, struct oneid_result *out)
{
    struct buf list = {0};
    enum error_code rc = take_accounts(packed, arena, &list);
    struct oneid_account *accounts = arena_alloc(arena, list.len + 1);
    if (rc == ERR_OK && accounts && list.data) {
        out->accounts = memcpy(accounts, list.data, list.len);
        out->n_accounts = list.len / sizeof *accounts;
    }
    buf_free(&list);
    return accounts ? rc : ERR_NOMEM;
}
