#include "grouped.h"

#include "table_setup.h"

#include <base/hash.h>
#include <proto/facts.h>

#include <assert.h>
#include <poll.h>

enum {
    IDENTITIES_MAX = (1 << 25) - ROW_KEYS_MAX, /* they take 896 MiB */
    NOBODY_GROUPS = 1024,                      /* for rows without a usable identity */
    LARGE_BYTES = 1 << 20                      /* a smaller group is not worth a note */
};

int grouped_open(struct grouped *g, struct session *s, struct feeder *feeder)
{
    g->feeder = feeder;
    g->wall_offset_us = clock_wall_us() - clock_mono_us();
    int rc = table_fetch_schema(s, &g->schema);
    if (rc == EXIT_OK)
        row_keys_open(&g->keys, schema_version_schema(g->schema), s->config);
    return rc;
}

void grouped_close(struct grouped *g)
{
    lanes_close(&g->lanes);
    sorter_close(&g->sorter);
    row_keys_close(&g->keys);
    schema_version_drop(g->schema);
    buf_free(&g->packed);
    arena_close(&g->arena);
}

static void fail(struct grouped *g, const struct error *err)
{
    char text[sizeof g->feeder->why];
    (void)snprintf(text, sizeof text, "--group: %s; correct that, or leave the option out",
                   err->msg);
    feeder_stop(g->feeder, grouped_first_unsent(g), ONEID_ERR_INTERNAL, text);
}

/* --- stamps ---
 *
 * The client would stamp rows as they are sent. Here they are stamped as they are read, so that the
 * later line also wins where the cluster joins two groups. */

static usec_t now_us(const struct grouped *g)
{
    return clock_mono_us() + g->wall_offset_us;
}

static int64_t next_stamp(int64_t *last, int64_t now)
{
    *last = now > *last ? now : *last + 1;
    return *last;
}

static void stamp(struct grouped *g, struct parcel *p)
{
    struct oneid_event *e = &p->event;
    usec_t now = now_us(g);
    if (e->sent_us == 0 && e->n_fields > 0)
        e->sent_us = next_stamp(&g->sent_us, now);
    if (e->ts_ms == 0 && e->time.len == 0) {
        int64_t moment = next_stamp(&g->moment, now / 1000 * MOMENTS_A_MS);
        e->ts_ms = moment / MOMENTS_A_MS;
        e->order = 1 + (uint32_t)(moment % MOMENTS_A_MS);
    }
    if (p->sequel.refunded.name)
        p->sequel.sent_us = next_stamp(&g->sent_us, now);
}

/* Rows are read faster than a millisecond has stamps. A stamp from the future would beat the later
 * events of other clients. */
static void wait_for_stamps(const struct grouped *g)
{
    while (now_us(g) / 1000 <= g->moment / MOMENTS_A_MS || now_us(g) <= g->sent_us)
        (void)poll(NULL, 0, 1);
}

/* --- reading --- */

void grouped_add(struct grouped *g, uint64_t place, struct parcel *p)
{
    struct error err;
    struct row_keys *k = &g->keys;
    g->first_place = g->first_place ? g->first_place : place;
    if (row_keys_read(k, &p->event, &err) != ERR_OK) {
        fail(g, &err);
        return;
    }
    if (k->n == 0) /* the router words its refusal */
        k->keys[k->n++] = hash_u64(place % NOBODY_GROUPS);
    g->n_added++;
    stamp(g, p);
    if (!g->feeder->plan.keeps_texts)
        p->text = bytes_of(NULL, 0);
    buf_reset(&g->packed);
    parcel_pack(p, &g->packed);
    struct sorter_row row = {place, buf_bytes(&g->packed)};
    if (sorter_add(&g->sorter, k->keys, k->n, row, &err) != ERR_OK)
        fail(g, &err);
}

bool grouped_is_full(const struct grouped *g)
{
    return g->sorter.groups.n_identities >= IDENTITIES_MAX;
}

uint64_t grouped_first_unsent(const struct grouped *g)
{
    return g->first_place ? g->first_place : lanes_first_waiting(&g->lanes);
}

/* --- sending --- */

static void tell_largest(const struct sorter *s)
{
    uint64_t largest = 0;
    for (uint32_t i = 0; i < s->groups.n_groups; i++)
        largest = s->groups.weights[i] > largest ? s->groups.weights[i] : largest;
    if (largest >= LARGE_BYTES && largest >= s->sorted.len / 10)
        complain("note: shared identities join %.0f %% of the input into one group, which gains "
                 "nothing from --group. Look for a shop's phone or device",
                 100 * (double)largest / (double)s->sorted.len);
}

/* False: the import has failed. */
static bool await_turn(struct feeder *f, const struct oneid_event *e)
{
    while (!f->failure && !feeder_may_send(f, e))
        (void)oneid_poll(f->plan.client, -1);
    return !f->failure;
}

static void send_ready(struct grouped *g)
{
    struct feeder *f = g->feeder;
    struct lanes_ticket *ticket;
    struct sorter_row row;
    struct parcel p;
    while (!f->failure && feeder_has_room(f) && (ticket = lanes_take(&g->lanes, &row))) {
        arena_reset(&g->arena);
        if (!parcel_unpack(row.data, &g->arena, &p))
            feeder_fail(f, row.place, ONEID_ERR_NOMEM, "");
        else if (!await_turn(f, &p.event))
            feeder_fail(f, row.place, f->failure, "");
        else if (!feeder_send_parcel(f, row.place, &p, ticket))
            lanes_settle(&g->lanes, ticket);
    }
}

static enum error_code sort(struct grouped *g, struct error *err)
{
    struct sorter *s = &g->sorter;
    if (sorter_sort(s, err) != ERR_OK)
        return err->code;
    if (!lanes_open(&g->lanes, s->sorted, s->groups.weights, g->feeder->window.most))
        return error_set(err, ERR_NOMEM, "out of memory");
    g->first_place = 0;
    wait_for_stamps(g);
    return ERR_OK;
}

void grouped_send(struct grouped *g, struct progress *progress)
{
    struct feeder *f = g->feeder;
    struct error err;
    if (g->sorter.n_rows == 0 || f->failure)
        return;
    progress_say(progress, "sorting");
    enum error_code rc = sort(g, &err);
    progress_clear(progress);
    if (rc != ERR_OK) {
        fail(g, &err);
        return;
    }
    tell_largest(&g->sorter);
    uint64_t came_before = f->accepted + f->duplicates;
    struct progress reading = *progress;
    progress_init(progress, g->sorter.sorted.len);
    for (send_ready(g); f->n_pending > 0 && !f->failure; send_ready(g)) {
        (void)oneid_poll(f->plan.client, -1);
        progress_update(progress, g->lanes.taken_bytes, f->accepted + f->duplicates - came_before);
    }
    progress_clear(progress);
    *progress = reading;
    if (f->failure) /* pending rows still have tickets, and borrow from the sorter */
        return;
    assert(g->lanes.taken_bytes == g->sorter.sorted.len);
    lanes_close(&g->lanes);
    sorter_close(&g->sorter);
}
