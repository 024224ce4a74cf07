/* The cluster's daily activity: events, new members and merges by day and channel.
 *
 * A router counts in a ledger, and adds its days to the reports of proto/ignored.h. Shard 0 keeps
 * the sums. Replicas must agree on a day's channels: a change of the bounds needs new rules.
 *
 * A channel's name may be personal data, and an erase does not reach these figures. So they have
 * only its hash, and a reader gets the name from the members who have that channel.
 *
 * No I/O; one thread. Aborts when memory runs out. */
#ifndef PROTO_ACTIVITY_H
#define PROTO_ACTIVITY_H

#include <proto/generated.h>

#include <oneid/v1/activity.pb-c.h>

enum {
    ACTIVITY_DAYS = 400,        /* with today */
    ACTIVITY_PLACES = 512,      /* the ring of days */
    ACTIVITY_CHANNELS = 512,    /* of a day; later ones count without a name */
    ACTIVITY_REPORT_DAYS = 32,  /* in one report */
    ACTIVITY_REPORT_ROWS = 2048 /* a report takes no further day beyond so many channels */
};

struct activity_figures {
    uint64_t events, new_members, merges;
};

static inline bool activity_is_zero(struct activity_figures f)
{
    return (f.events | f.new_members | f.merges) == 0;
}
/* 0 for the empty name. */
uint64_t activity_channel_hash(struct bytes name);
void activity_sum(struct activity_figures *to, struct activity_figures f);

static inline uint16_t activity_place(int32_t day)
{
    return (uint32_t)day % ACTIVITY_PLACES;
}

/* Set `day`, and zero the rest. */
struct activity_day {
    int32_t day;
    struct buf channels;
};

/* Adds `from`. `keeps` may change each import, such as to 0, or drop its figures. */
void activity_day_sift(struct activity_day *d, const Oneid__V1__ActivityDay *from,
                       bool (*keeps)(const void *ctx, uint32_t *import), const void *ctx);
/* Appends an ActivityList with this day, and empties `d`. */
void activity_day_take(struct activity_day *d, struct buf *out);

/* As generated_unpack; it also checks the lists of each day. */
Oneid__V1__ActivityList *activity_unpack(struct bytes packed, struct arena *arena,
                                         struct error *err);
struct activity_figures activity_figures_at(const Oneid__V1__ActivityDay *d, size_t channel);

/* A router's counts that are in no report yet. Zero it. */
struct activity_ledger {
    struct activity_day days[ACTIVITY_PLACES];
    size_t n_days; /* that have counts */
    size_t next;   /* the place at which the next report begins */
};

/* A day after `today` counts as today, and one beyond ACTIVITY_DAYS does not count. The
 * figures go with an undo of `import`, which may be 0. */
void activity_note_import(struct activity_ledger *l, int32_t today, int32_t day,
                          struct bytes channel, uint32_t import, struct activity_figures f);
static inline void activity_note(struct activity_ledger *l, int32_t today, int32_t day,
                                 struct bytes channel, struct activity_figures f)
{
    activity_note_import(l, today, day, channel, 0, f);
}
/* Moves as many days as one report takes to `out`, a packed ActivityList. The days take turns. */
void activity_seal(struct activity_ledger *l, struct buf *out);
void activity_ledger_free(struct activity_ledger *l);

#endif
