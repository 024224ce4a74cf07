/* The cluster's list of what was refused or ignored (proto/ignored.h): row 'i', at shard 0. It also
 * names the last report of each process, so that a report that is sent again counts once. */
#include "machine_internal.h"

#include <cluster/rules.h>
#include <proto/ignored.h>

enum { ROW_VERSION = 1, REPORT_ARENA_MAX = 4 << 20 };

/* In the scratch arena. Empty if there is none, or the machine has failed. */
static Oneid__V1__IgnoredList get_row(struct machine *m)
{
    const Oneid__V1__IgnoredList none = {GENERATED(ignored_list)};
    struct bytes row;
    struct error err;
    if (!store_get(m->o.store, kind_key(KIND_IGNORED), &row) ||
        !machine_knows_row(m, row, ROW_VERSION, "list of ignored parts"))
        return none;
    const Oneid__V1__IgnoredList *list =
        row.len > 0 && row.data[0] == ROW_VERSION
            ? ignored_unpack(bytes_of(row.data + 1, row.len - 1), &m->scratch, &err)
            : NULL;
    if (!list)
        machine_damaged(m, "list of ignored parts");
    return list ? *list : none;
}

static void put_row(struct machine *m, const Oneid__V1__IgnoredList *list)
{
    if (m->error.code != ERR_OK)
        return;
    buf_reset(&m->row);
    buf_put_u8(&m->row, ROW_VERSION);
    generated_pack(&list->base, &m->row);
    store_put(m->o.store, kind_key(KIND_IGNORED), buf_bytes(&m->row));
}

static bool is_kept(const Oneid__V1__StatusIgnored *row, msec_t now_ms)
{
    return row->last_ms >= now_ms - (msec_t)IGNORED_KEEP_DAYS * MSEC_PER_DAY;
}

static bool is_of(const Oneid__V1__StatusIgnored *row, struct bytes source)
{
    return source.len == 0 ||
           bytes_equal(row->source.len ? bytes_of_binary(row->source) : bytes_of_str("-"), source);
}

/* Keeps the rows that are not too old: those of `source`, or all the others. */
static void filter(Oneid__V1__IgnoredList *list, struct bytes source, bool of_source, msec_t now_ms)
{
    size_t n = 0;
    for (size_t i = 0; i < list->n_rows; i++) {
        if (is_kept(list->rows[i], now_ms) && is_of(list->rows[i], source) == of_source)
            list->rows[n++] = list->rows[i];
    }
    list->n_rows = n;
}

static bool has_rules(struct machine *m, struct arena *arena, struct reply *out)
{
    struct error err;
    if (rules_require(machine_rules(m), RULES_IGNORED, "the cluster's list", &err) == ERR_OK)
        return true;
    reply_fail_copy(out, err.code, err.msg, arena);
    return false;
}

/* A wrong clock must neither keep a row for ever, nor lose it at once. */
static void correct_times(Oneid__V1__StatusIgnored *row, msec_t now_ms)
{
    if (row->last_ms > now_ms || !is_kept(row, now_ms))
        row->first_ms = row->last_ms = now_ms;
    if (row->first_ms > row->last_ms)
        row->first_ms = row->last_ms;
}

static void add_report(struct machine *m, const Oneid__V1__IgnoredList *report)
{
    Oneid__V1__IgnoredList stored = get_row(m);
    Oneid__V1__IgnoredSender *senders[IGNORED_SENDERS];
    size_t n_senders =
        ignored_admit_sender(stored.senders, stored.n_senders, report->senders[0], senders);
    struct ignored all = {0};
    if (n_senders == 0)
        return;
    for (size_t i = 0; i < stored.n_rows; i++) {
        if (is_kept(stored.rows[i], m->clock))
            ignored_add(&all, stored.rows[i]);
    }
    for (size_t i = 0; i < report->n_rows; i++) {
        correct_times(report->rows[i], m->clock);
        ignored_add(&all, report->rows[i]);
    }
    Oneid__V1__IgnoredList next = ignored_rows(&all, &m->scratch);
    next.senders = senders;
    next.n_senders = n_senders;
    put_row(m, &next);
    ignored_free(&all);
}

void ignored_row_add(struct machine *m, const struct command *c, struct arena *arena,
                     struct reply *out)
{
    struct arena memory;
    struct error err;
    if (!has_rules(m, arena, out))
        return;
    arena_init(&memory, REPORT_ARENA_MAX);
    const Oneid__V1__IgnoredList *report = ignored_unpack(c->content, &memory, &err);
    *out = (struct reply){.status = REPLY_OK};
    if (!report || report->n_senders != 1)
        reply_fail(out, ERR_INVALID, "the report is not an IgnoredList with one sender");
    else if (c->activity.len > 0 && !activity_rows_add(m, c->activity, report->senders[0]))
        reply_fail(out, ERR_INVALID, "the report's activity cannot be counted");
    else if (c->activity.len == 0 || report->n_rows > 0)
        add_report(m, report);
    arena_close(&memory);
}

void ignored_row_clear(struct machine *m, const struct command *c, struct arena *arena,
                       struct reply *out)
{
    if (!has_rules(m, arena, out))
        return;
    Oneid__V1__IgnoredList list = get_row(m);
    filter(&list, c->name, false, m->clock);
    put_row(m, &list);
    *out = (struct reply){.status = REPLY_OK};
}

void ignored_row_read(struct machine *m, msec_t now_ms, const struct command *c,
                      struct arena *arena, struct reply *out)
{
    Oneid__V1__IgnoredList list = get_row(m);
    struct buf packed = {0};
    filter(&list, c->name, true, now_ms > m->clock ? now_ms : m->clock);
    list.n_senders = 0;
    generated_pack(&list.base, &packed);
    reply_copy(out, &out->rows, &packed, arena);
    buf_free(&packed);
}
