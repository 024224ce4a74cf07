/* The cluster's daily activity (proto/activity.h), at shard 0. Each row is a packed ActivityList.
 * Rows 'a' be64 place are a ring of days, so a new day replaces an old one. Row 'a' has the first
 * whole day, and the last report of each router. */
#include "machine_internal.h"
#include "marks.h"

#include <proto/activity.h>
#include <proto/ignored.h>

enum { ROW_VERSION = 1 };
static const char WHAT[] = CODED(word_daily_activity, "daily activity");

static struct bytes key_of(struct machine *m, int32_t day)
{
    return key_of_number(m, KIND_ACTIVITY, activity_place(day));
}

/* Empty if there is none, or the machine has failed. */
static struct bytes get_packed(struct machine *m, struct bytes key)
{
    struct bytes row;
    if (!store_get(m->o.store, key, &row) || !machine_knows_row(m, row, ROW_VERSION, WHAT))
        return bytes_of_str("");
    if (row.len > 0 && row.data[0] == ROW_VERSION)
        return bytes_of(row.data + 1, row.len - 1);
    machine_damaged(m, WHAT);
    return bytes_of_str("");
}

/* In the scratch arena. */
static Oneid__V1__ActivityList get(struct machine *m, struct bytes key)
{
    struct error err;
    const Oneid__V1__ActivityList *list = activity_unpack(get_packed(m, key), &m->scratch, &err);
    if (!list)
        machine_damaged(m, WHAT);
    return list ? *list : (Oneid__V1__ActivityList){GENERATED(activity_list)};
}

static struct buf *begin_row(struct machine *m)
{
    buf_reset(&m->row);
    buf_put_u8(&m->row, ROW_VERSION);
    return &m->row;
}

static void put_row(struct machine *m, struct bytes key)
{
    if (m->error.code == ERR_OK)
        store_put(m->o.store, key, buf_bytes(&m->row));
}

void activity_rows_begin(struct machine *m)
{
    Oneid__V1__ActivityList head = {GENERATED(activity_list), .first_whole_day = m->today + 1};
    generated_pack(&head.base, begin_row(m));
    put_row(m, kind_key(KIND_ACTIVITY));
}

/* False: the report has counted before. */
static bool admit(struct machine *m, Oneid__V1__IgnoredSender *sender)
{
    Oneid__V1__ActivityList head = get(m, kind_key(KIND_ACTIVITY));
    Oneid__V1__IgnoredSender *senders[IGNORED_SENDERS];
    head.n_senders = ignored_admit_sender(head.senders, head.n_senders, sender, senders);
    head.senders = senders;
    if (head.n_senders == 0)
        return false;
    generated_pack(&head.base, begin_row(m));
    put_row(m, kind_key(KIND_ACTIVITY));
    return true;
}

/* Only an open import needs rows of its own. */
static bool keeps_in_row(const void *machine, uint32_t *import)
{
    const enum import_fate fate = import_fate(machine, *import);
    *import = fate == IMPORT_OPEN ? *import : 0;
    return fate != IMPORT_UNDONE;
}

static bool keeps_in_reply(const void *machine, uint32_t *import)
{
    const bool stands = keeps_in_row(machine, import);
    *import = 0;
    return stands;
}

/* A router's midnight may come a moment before the log's. Any later day is of a wrong clock. */
static void add_day(struct machine *m, const Oneid__V1__ActivityDay *counted)
{
    struct activity_day d = {.day = counted->day > m->today + 1 ? m->today : counted->day};
    if (d.day <= m->today - ACTIVITY_DAYS)
        return;
    Oneid__V1__ActivityList stored = get(m, key_of(m, d.day));
    if (stored.n_days > 0 && stored.days[0]->day == d.day)
        activity_day_sift(&d, stored.days[0], keeps_in_row, m);
    activity_day_sift(&d, counted, keeps_in_row, m);
    activity_day_take(&d, begin_row(m));
    put_row(m, key_of(m, d.day));
}

bool activity_rows_add(struct machine *m, struct bytes packed, Oneid__V1__IgnoredSender *sender)
{
    struct error err;
    const Oneid__V1__ActivityList *report = activity_unpack(packed, &m->scratch, &err);
    if (!report || machine_rules(m) < RULES_ACTIVITY)
        return false;
    bool is_new = admit(m, sender);
    for (size_t i = 0; is_new && i < report->n_days; i++)
        add_day(m, report->days[i]);
    return true;
}

void activity_rows_read(struct machine *m, msec_t now_ms, const struct command *c,
                        struct arena *arena, struct reply *out)
{
    (void)now_ms;
    struct buf packed = {0};
    Oneid__V1__ActivityList head = get(m, kind_key(KIND_ACTIVITY));
    head.n_senders = 0;
    generated_pack(&head.base, &packed);
    for (uint32_t ago = 0; ago < c->limit && ago < ACTIVITY_DAYS; ago++) {
        const struct arena_mark mark = arena_mark(&m->scratch);
        const Oneid__V1__ActivityList row = get(m, key_of(m, (int32_t)((uint32_t)c->today - ago)));
        for (size_t i = 0; i < row.n_days; i++) {
            struct activity_day d = {.day = row.days[i]->day};
            activity_day_sift(&d, row.days[i], keeps_in_reply, m);
            activity_day_take(&d, &packed);
        }
        arena_rewind(&m->scratch, mark);
    }
    reply_copy(out, &out->content, &packed, arena);
    buf_free(&packed);
}
