#include <watch/watch_batch.h>

#include "watch_splits.h"

#include <base/alloc.h>
#include <base/hash.h>
#include <cluster/generation.h>

#include <stdlib.h>

enum { RESEND_DOUBLINGS = 4, UNWATCHED_MAX = 12, NEVER_SAYS_MS = 500, LATE_MS = 250 };
enum { NEXT_PAGE_MS = 5 };     /* between two WATCH_STARTs that read profiles */
enum { CALL_PART_SHIFT = 16 }; /* a call names its part, because another shard may answer it */

enum part_state {
    PART_STARTING, /* WATCH_START (or WATCH_STOP) is in flight */
    PART_EARLY,    /* it waits for its parent */
    PART_READING,  /* a read without waiting */
    PART_FILLING,  /* it has answered, and another shard is asked for values */
    PART_READ,     /* it has answered; in WAITING: with nothing, and is read again */
    PART_WAITING   /* a read that waits */
};

/* A shard's answer, until it is complete. */
struct yield {
    struct watch_position next;
    struct buf rows, causes;
    uint32_t n_rows;
    struct buf moved; /* transitions without values, as the shards have packed them */
};

struct part {
    enum part_state state;
    bool started;       /* the watch, in this batch */
    bool is_preparing;  /* its last WATCH_START has read a page of profiles, and more are left */
    unsigned unwatched; /* reads that found no watch although it was started */
    uint16_t call;      /* of the newest request */
    bool is_drained;    /* it has given all that it had, so also all from before its forks */
    struct yield yield;
    unsigned sends;
    msec_t asked_ms, resend_ms;
    struct command command;
};

struct watch_batch {
    struct arena arena;
    struct part *parts;
    shard_id n_parts;
    const struct cluster_map *map;
    struct watch_cursor given;  /* by the request */
    struct watch_cursor cursor; /* the places move as replies come */
    struct bytes name;
    struct bytes fields[WATCH_FIELDS_MAX]; /* sorted */
    size_t n_fields;
    struct bytes consenting[2]; /* the segment and the consent of such a watch; else empty */
    uint64_t catalogue;
    uint32_t most;  /* transitions of the batch */
    uint32_t limit; /* of one shard's read */
    int32_t today;
    msec_t began_ms, silent_ms, wait_until_ms, deadline_ms;
    msec_t time_ms; /* the cluster's, at began_ms */
    bool stops;     /* UNWATCH: nothing is read */
    bool marks;     /* from `mark`: the places become the beginnings of listings */
    bool waiting, done;
    bool is_costly; /* see watch_batch_is_costly */
    bool news;      /* transitions, or a new watcher's first place */
    struct buf rows, causes, text;
    struct response answer;
    struct error err;
};

void watch_batch_effects_free(struct watch_batch_effects *fx)
{
    free(fx->items);
    *fx = (struct watch_batch_effects){0};
}

static struct watch_batch_effect *add_effect(struct watch_batch_effects *fx)
{
    fx->items = grow_or_abort(fx->items, fx->n, &fx->cap, sizeof *fx->items);
    struct watch_batch_effect *e = &fx->items[fx->n++];
    *e = (struct watch_batch_effect){0};
    return e;
}

static bool is_silent(const struct part *p)
{
    return p->state == PART_STARTING || p->state == PART_READING || p->state == PART_FILLING;
}

static bool is_asked(const struct part *p)
{
    return p->state != PART_READ && p->state != PART_EARLY;
}

/* --- ending --- */

static void end(struct watch_batch *f, struct watch_batch_effects *fx)
{
    f->done = true;
    struct watch_batch_effect *e = add_effect(fx);
    e->kind = WATCH_BATCH_ANSWER;
    e->answer = &f->answer;
}

/* The text is in f->err. */
static void fail(struct watch_batch *f, enum error_code code, struct watch_batch_effects *fx)
{
    f->answer = (struct response){.code = code, .text = bytes_of_str(f->err.msg)};
    end(f, fx);
}

/* A shard that is silent at `now` is to begin at the request's time, not when it is back. From this
 * answer on, the watcher relies on that. */
static void date_open_places(struct watch_batch *f, msec_t now)
{
    for (size_t i = 0; i < f->n_parts; i++) {
        struct watch_position *place = &f->cursor.places[i];
        if (place->from == WATCH_NOW && place->log_index == 0)
            *place = (struct watch_position){WATCH_NOW, (uint64_t)f->time_ms,
                                             (uint64_t)(f->time_ms + now - f->began_ms)};
    }
}

/* A client reports the text of its last attempt, which may be too short for any page. */
static const char *hint_of_silence(const struct watch_batch *f)
{
    struct bytes ns;
    for (size_t i = 0; !f->stops && f->parts[0].state == PART_STARTING && i < f->n_fields; i++) {
        if (watch_field_names_ids(f->fields[i], &ns))
            return "; a first watch on a namespace reads all profiles: ask again, and it goes on";
    }
    return "";
}

static void finish(struct watch_batch *f, msec_t now, struct watch_batch_effects *fx)
{
    size_t silent = 0, early = 0, preparing = 0;
    for (size_t i = 0; i < f->n_parts; i++) {
        preparing += f->parts[i].is_preparing;
        silent += is_silent(&f->parts[i]);
        early += f->parts[i].state == PART_EARLY;
    }
    /* A cursor would promise transitions that such a shard does not keep yet. */
    if (preparing > 0) {
        fail(f,
             error_set(&f->err, ERR_BUSY,
                       "the first watch on a namespace is still reading the profiles; ask again, "
                       "and it goes on"),
             fx);
        return;
    }
    if (silent + early == f->n_parts) {
        fail(f,
             error_set(&f->err, ERR_TIMEOUT,
                       CODED(no_shard_answered, "no shard answered within the deadline") "%s",
                       hint_of_silence(f)),
             fx);
        return;
    }
    f->answer.partial = silent > 0;
    if (silent == 0)
        f->cursor.day = f->today;
    date_open_places(f, now);
    if (!f->stops)
        watch_cursor_put(&f->cursor, &f->text);
    f->answer.cursor = buf_bytes(&f->text);
    f->answer.events = buf_bytes(&f->rows);
    f->answer.rows = buf_bytes(&f->causes);
    f->answer.fields = f->fields;
    f->answer.n_fields = f->n_fields;
    end(f, fx);
}

/* --- asking --- */

static void fill_read(const struct watch_batch *f, shard_id shard, msec_t now, msec_t wait_ms,
                      struct command *c)
{
    const struct watch_position *place = &f->cursor.places[shard];
    *c = (struct command){.type = COMMAND_WATCH_READ,
                          .name = f->name,
                          .limit = f->limit,
                          .version = f->marks ? WATCH_NOW : place->from,
                          .cursor = place->log_index,
                          .profile = place->member,
                          .age_ms = (uint32_t)wait_ms,
                          .other = f->cursor.number,
                          .catalogue = f->catalogue};
    /* A prompt read needs no clocks to agree. Across a fork, both sides must begin at one time. */
    bool is_late = now - f->began_ms >= LATE_MS || f->n_parts > f->given.n_shards;
    if (place->from == WATCH_NOW && place->log_index == 0 && is_late)
        c->cursor = (uint64_t)f->time_ms;
}

/* Returns the shard that has the first of the members. */
static shard_id fill_moved(const struct watch_batch *f, const struct yield *y, struct command *c)
{
    struct reader moved = reader_of(buf_bytes(&y->moved));
    struct watch_row first = {0};
    (void)watch_row_next(&moved, &first);
    *c = (struct command){.type = COMMAND_WATCH_READ,
                          .name = f->name,
                          .limit = f->limit,
                          .content = buf_bytes(&y->moved),
                          .catalogue = f->catalogue};
    return f->map->shard_of_slot[slot_of_one_id(first.member)];
}

static void send_part(struct watch_batch *f, shard_id shard, msec_t now,
                      struct watch_batch_effects *fx)
{
    struct part *p = &f->parts[shard];
    msec_t wait_ms = p->state == PART_WAITING ? f->wait_until_ms - now : 0;
    wait_ms = wait_ms < 0 ? 0 : wait_ms < WATCH_BATCH_SLICE_MS ? wait_ms : WATCH_BATCH_SLICE_MS;
    shard_id to = shard;
    p->asked_ms = now;
    if (p->state == PART_STARTING && f->stops)
        p->command = (struct command){.type = COMMAND_WATCH_STOP, .name = f->name};
    else if (p->state == PART_STARTING && f->consenting[0].len > 0)
        p->command = (struct command){
            .type = COMMAND_WATCH_START, .name = f->name, .fields = f->consenting, .n_fields = 2};
    else if (p->state == PART_STARTING)
        p->command = (struct command){.type = COMMAND_WATCH_START,
                                      .name = f->name,
                                      .fields = f->fields,
                                      .n_fields = f->n_fields};
    else if (p->state == PART_FILLING)
        to = fill_moved(f, &p->yield, &p->command);
    else
        fill_read(f, shard, now, wait_ms, &p->command);
    p->resend_ms = now + wait_ms +
                   ((msec_t)WATCH_BATCH_RESEND_MS
                    << (p->sends < RESEND_DOUBLINGS ? p->sends : RESEND_DOUBLINGS));
    p->sends++;
    enum watch_from from = f->cursor.places[shard].from;
    f->is_costly |= p->state == PART_STARTING || from == WATCH_ALL || from == WATCH_LISTING;
    struct watch_batch_effect *e = add_effect(fx);
    e->kind = p->state == PART_STARTING ? WATCH_BATCH_START : WATCH_BATCH_READ;
    e->shard = to;
    e->call = (uint32_t)shard << CALL_PART_SHIFT | p->call;
    e->command = &p->command;
}

static void ask(struct watch_batch *f, shard_id shard, enum part_state state, msec_t now,
                struct watch_batch_effects *fx)
{
    struct part *p = &f->parts[shard];
    p->state = state;
    p->call++;
    p->sends = 0;
    send_part(f, shard, now, fx);
}

static void begin_reading(struct watch_batch *f, shard_id shard, enum part_state state, msec_t now,
                          struct watch_batch_effects *fx)
{
    /* If the parent stays silent, both begin at the request's time. */
    bool is_open_child = shard >= f->given.n_shards && f->cursor.places[shard].from == WATCH_NOW;
    if ((is_open_child || watch_splits_is_early(&f->cursor, f->map, shard)) &&
        !f->parts[f->map->shards[shard].origin.parent].is_drained)
        f->parts[shard].state = PART_EARLY;
    else
        ask(f, shard, state, now, fx);
}

bool watch_batch_is_costly(const struct watch_batch *f)
{
    return f->is_costly;
}

uint64_t watch_batch_catalogue(const struct watch_batch *f)
{
    return f->catalogue;
}

void watch_batch_set_catalogue(struct watch_batch *f, uint64_t version)
{
    f->catalogue = version;
}

const struct bytes *watch_batch_fields(const struct watch_batch *f, size_t *n)
{
    *n = f->n_fields;
    return f->fields;
}

/* --- beginning --- */

/* False: no memory. */
static bool take_subject(struct watch_batch *f, const struct request *r)
{
    if (r->type == REQUEST_WATCH || r->type == REQUEST_UNWATCH) {
        f->name = arena_copy(&f->arena, r->name);
        return f->name.len == r->name.len;
    }
    if (r->type == REQUEST_WATCH_CONSENTING) {
        struct watch_name name = watch_name_of_consenting(r->name, r->by);
        f->consenting[0] = arena_copy(&f->arena, r->name);
        f->consenting[1] = arena_copy(&f->arena, r->by);
        f->name = arena_copy(&f->arena, bytes_of(name.bytes, sizeof name.bytes));
        return f->consenting[0].data && f->consenting[1].data && f->name.data;
    }
    for (; f->n_fields < r->n_fields && f->n_fields < WATCH_FIELDS_MAX; f->n_fields++) {
        f->fields[f->n_fields] = arena_copy(&f->arena, r->fields[f->n_fields]);
        if (!f->fields[f->n_fields].data)
            return false;
    }
    f->n_fields = watch_sort_fields(f->fields, f->n_fields);
    struct watch_name name = watch_name_of_fields(f->fields, f->n_fields);
    f->name = arena_copy(&f->arena, bytes_of(name.bytes, sizeof name.bytes));
    return f->name.data != NULL;
}

static enum error_code new_places(struct watch_batch *f, shard_id n, enum watch_from from)
{
    f->given.n_shards = n;
    f->given.places = arena_zalloc(&f->arena, n * sizeof *f->given.places);
    if (!f->given.places)
        return error_set(&f->err, ERR_NOMEM, "no memory for the request");
    for (size_t i = 0; i < n; i++)
        f->given.places[i].from = from;
    return ERR_OK;
}

static enum error_code old_places(struct watch_batch *f, struct bytes text,
                                  const struct watch_cursor *mine)
{
    enum error_code code = watch_cursor_parse(text, &f->arena, &f->given, &f->err);
    if (code != ERR_OK)
        return code;
    if (f->given.cluster_id != mine->cluster_id)
        return error_set(&f->err, ERR_INVALID, "cursor: of another cluster");
    if (f->given.segment != mine->segment)
        return error_set(&f->err, ERR_INVALID, "cursor: of %s",
                         f->n_fields            ? "a watch on other fields"
                         : f->consenting[0].len ? "another segment or consent"
                                                : "another segment");
    return generation_check_cursor(f->given.generation, mine->generation, &f->err);
}

static enum error_code take_request(struct watch_batch *f, const struct watch_batch_begin *b,
                                    msec_t now)
{
    const struct request *r = b->request;
    struct watch_cursor mine = {.cluster_id = b->cluster_id,
                                .generation = b->generation,
                                .segment = hash64(f->name),
                                .number = b->number,
                                .day = b->today - 1};
    uint32_t limit = r->limit ? r->limit : WATCH_BATCH_LIMIT;
    msec_t last = b->deadline_ms - WATCH_BATCH_MARGIN_MS - NEVER_SAYS_MS;
    uint32_t most = f->n_fields ? WATCH_BATCH_VALUES_MAX / (uint32_t)f->n_fields : limit;
    f->most = most < limit ? most : limit;
    f->map = b->map;
    f->catalogue = b->catalogue;
    f->today = b->today;
    f->began_ms = now;
    f->time_ms = b->time_ms;
    f->deadline_ms = b->deadline_ms;
    f->wait_until_ms = now + r->wait_ms < last ? now + r->wait_ms : last;
    if (limit > WATCH_BATCH_LIMIT_MAX)
        return error_set(&f->err, ERR_INVALID, "limit: at most %d transitions a batch",
                         WATCH_BATCH_LIMIT_MAX);
    if (r->wait_ms > WATCH_BATCH_WAIT_MAX_MS)
        return error_set(&f->err, ERR_INVALID, "wait: at most %d ms", WATCH_BATCH_WAIT_MAX_MS);
    f->stops = !request_reads_watch(r->type);
    bool now_on = f->stops || r->cursor.len == 0 || bytes_equal(r->cursor, bytes_of_str("now"));
    bool all = bytes_equal(r->cursor, bytes_of_str("start"));
    f->marks = bytes_equal(r->cursor, bytes_of_str("mark"));
    if (!now_on && !all && !f->marks)
        return old_places(f, r->cursor, &mine);
    f->given = mine;
    return new_places(f, b->n_shards, all || f->marks ? WATCH_ALL : WATCH_NOW);
}

static void drop_yield(struct yield *y)
{
    buf_free(&y->rows);
    buf_free(&y->causes);
    buf_free(&y->moved);
    y->n_rows = 0;
}

/* The parts keep their numbers of calls, so that no earlier reply fits a later command. */
static enum error_code renew_parts(struct watch_batch *f, shard_id n)
{
    struct part *parts = arena_zalloc(&f->arena, n * sizeof *parts);
    if (!parts)
        return error_set(&f->err, ERR_NOMEM, "no memory for the request");
    for (size_t i = 0; i < f->n_parts; i++) {
        parts[i].call = f->parts[i].call;
        drop_yield(&f->parts[i].yield);
    }
    f->parts = parts;
    f->n_parts = n;
    return ERR_OK;
}

static void begin_round(struct watch_batch *f, shard_id n, msec_t now,
                        struct watch_batch_effects *fx)
{
    if (renew_parts(f, n) != ERR_OK ||
        watch_splits_grow(&f->given, f->map, n, &f->arena, &f->cursor, &f->err) != ERR_OK) {
        fail(f, f->err.code, fx);
        return;
    }
    bool starts = f->cursor.day != f->today;
    f->limit = f->most / n ? f->most / n : 1;
    f->silent_ms = now + (starts ? WATCH_BATCH_STARTING_MS : WATCH_BATCH_SILENT_MS);
    f->waiting = f->news = false;
    f->answer.n_events = 0;
    buf_reset(&f->rows);
    buf_reset(&f->causes);
    for (shard_id i = 0; i < n; i++) {
        if (starts)
            ask(f, i, PART_STARTING, now, fx);
        else
            begin_reading(f, i, PART_READING, now, fx);
    }
}

struct watch_batch *watch_batch_new(const struct watch_batch_begin *b, msec_t now,
                                    struct watch_batch_effects *fx)
{
    struct watch_batch *f = calloc(1, sizeof *f);
    if (!f || !take_subject(f, b->request)) {
        watch_batch_free(f);
        return NULL;
    }
    enum error_code code = take_request(f, b, now);
    if (code == ERR_OK)
        begin_round(f, b->n_shards, now, fx);
    else
        fail(f, code, fx);
    return f;
}

void watch_batch_follow_layout(struct watch_batch *f, msec_t now, struct watch_batch_effects *fx)
{
    if (!f->done && f->map->n_shards > f->n_parts)
        begin_round(f, f->map->n_shards, now, fx);
}

void watch_batch_free(struct watch_batch *f)
{
    if (!f)
        return;
    for (size_t i = 0; i < f->n_parts; i++)
        drop_yield(&f->parts[i].yield);
    arena_close(&f->arena);
    buf_free(&f->rows);
    buf_free(&f->causes);
    buf_free(&f->text);
    free(f);
}

/* --- replies --- */

static bool all_have_answered(const struct watch_batch *f)
{
    for (size_t i = 0; i < f->n_parts; i++)
        if (is_silent(&f->parts[i]))
            return false;
    return true;
}

/* Every shard has answered or is left out. */
static void collected(struct watch_batch *f, msec_t now, struct watch_batch_effects *fx)
{
    if (f->news || f->stops || now >= f->wait_until_ms) {
        finish(f, now, fx);
        return;
    }
    f->waiting = true;
    for (shard_id i = 0; i < f->n_parts; i++)
        if (f->parts[i].state == PART_READ)
            ask(f, i, PART_WAITING, now, fx);
}

/* A node with too many waiting reads answers at once; then the timer retries. */
static void wait_on(struct watch_batch *f, shard_id shard, msec_t now,
                    struct watch_batch_effects *fx)
{
    struct part *p = &f->parts[shard];
    if (now - p->asked_ms >= WATCH_BATCH_RESEND_MS) {
        ask(f, shard, PART_WAITING, now, fx);
        return;
    }
    p->state = PART_WAITING;
    p->call++;
    p->sends = 0;
    p->resend_ms = now + WATCH_BATCH_RESEND_MS;
}

static bool any_read_waits(const struct watch_batch *f)
{
    for (size_t i = 0; i < f->n_parts; i++)
        if (f->parts[i].state == PART_WAITING)
            return true;
    return false;
}

static void read_children(struct watch_batch *f, shard_id parent, msec_t now,
                          struct watch_batch_effects *fx)
{
    for (shard_id i = (shard_id)(parent + 1); f->cursor.is_split && i < f->n_parts; i++)
        if (f->parts[i].state == PART_EARLY && f->map->shards[i].origin.parent == parent)
            begin_reading(f, i, f->waiting ? PART_WAITING : PART_READING, now, fx);
}

static void take_yield(struct watch_batch *f, shard_id shard, msec_t now,
                       struct watch_batch_effects *fx)
{
    struct part *p = &f->parts[shard];
    struct yield *y = &p->yield;
    struct watch_position *place = &f->cursor.places[shard];
    f->news = f->news || y->n_rows > 0 || place->from != WATCH_AFTER;
    *place = f->marks ? (struct watch_position){WATCH_LISTING, y->next.log_index, 0} : y->next;
    if (!f->marks && y->n_rows == 0 && place->from == WATCH_LISTING) {
        ask(f, shard, PART_READING, now, fx); /* a page of members that had left */
        return;
    }
    buf_put(&f->rows, y->rows.data, y->rows.len);
    buf_put(&f->causes, y->causes.data, y->causes.len);
    f->answer.n_events += y->n_rows;
    p->is_drained = y->n_rows < f->limit;
    p->state = PART_READ;
    drop_yield(y);
    read_children(f, shard, now, fx);
    if (f->waiting && !f->news && now < f->wait_until_ms)
        wait_on(f, shard, now, fx);
    else if (f->waiting && (f->news || !any_read_waits(f)))
        finish(f, now, fx);
    else if (!f->waiting && all_have_answered(f))
        collected(f, now, fx);
}

static void take_transitions(struct watch_batch *f, shard_id shard, const struct reply *r,
                             msec_t now, struct watch_batch_effects *fx)
{
    struct part *p = &f->parts[shard];
    struct yield *y = &p->yield;
    if (p->state != PART_FILLING)
        y->next = (struct watch_position){(enum watch_from)r->version, r->cursor, r->profile};
    buf_put(&y->rows, r->rows.data, r->rows.len);
    buf_put(&y->causes, r->content.data, r->content.len);
    y->n_rows += r->n_rows;
    buf_reset(&y->moved);
    buf_put(&y->moved, r->held.data, r->held.len);
    if (y->moved.len > 0)
        ask(f, shard, PART_FILLING, now, fx);
    else
        take_yield(f, shard, now, fx);
}

static void fail_as_reply(struct watch_batch *f, shard_id shard, const struct reply *r,
                          struct watch_batch_effects *fx)
{
    enum error_code code = r->status == REPLY_ERROR ? r->error : ERR_INTERNAL;
    int len = (int)(r->text.len < 200 ? r->text.len : 200);
    (void)error_set(&f->err, code, "shard %u: %.*s", shard, len,
                    len ? (const char *)r->text.data : "");
    fail(f, code, fx);
}

/* A shard acknowledges a start before its index has the watch. The timer retries such a read. */
static void not_watched(struct watch_batch *f, shard_id shard, const struct reply *r, msec_t now,
                        struct watch_batch_effects *fx)
{
    struct part *p = &f->parts[shard];
    if (p->state == PART_FILLING) /* so the child's journal has ended too */
        fail(f,
             error_set(&f->err, ERR_TOO_OLD,
                       "shard %u has split, and its child has ended the watch", shard),
             fx);
    else if (!p->started)
        ask(f, shard, PART_STARTING, now, fx);
    else if (++p->unwatched > UNWATCHED_MAX)
        fail_as_reply(f, shard, r, fx);
}

/* The owner of a moved member must answer for it. */
static bool is_place(const struct watch_batch *f, const struct part *p, const struct reply *r)
{
    return r->version <= WATCH_AFTER && (r->n_rows > 0) == (r->rows.len > 0) &&
           (r->held.len == 0 || f->cursor.is_split) && (p->state != PART_FILLING || r->n_rows > 0);
}

static void take_start(struct watch_batch *f, shard_id shard, msec_t now,
                       struct watch_batch_effects *fx)
{
    struct part *p = &f->parts[shard];
    p->started = true;
    p->is_preparing = false;
    if (f->stops)
        p->state = PART_READ;
    else
        begin_reading(f, shard, f->waiting ? PART_WAITING : PART_READING, now, fx);
    if (!f->waiting && all_have_answered(f))
        collected(f, now, fx);
}

void watch_batch_reply(struct watch_batch *f, shard_id from, uint32_t call, const struct reply *r,
                       msec_t now, struct watch_batch_effects *fx)
{
    shard_id shard = (shard_id)(call >> CALL_PART_SHIFT);
    if (f->done || shard >= f->n_parts)
        return;
    struct part *p = &f->parts[shard];
    bool asked = is_asked(p) && p->call == (uint16_t)call;
    bool later = r->status == REPLY_WRONG_SHARD || r->status == REPLY_STALE ||
                 (r->status == REPLY_ERROR && error_is_retryable(r->error));
    if (asked && (r->status == REPLY_STALE ||
                  r->status == REPLY_WRONG_SHARD)) /* it may have cut a wait short */
        p->resend_ms = now + WATCH_BATCH_RESEND_MS;
    if (asked && p->state == PART_STARTING && r->error == ERR_BUSY && r->cursor != 0) {
        p->is_preparing = true;
        p->sends = RESEND_DOUBLINGS; /* a copy would lengthen the wait of other requests */
        p->call++;
        p->resend_ms = now + NEXT_PAGE_MS;
    }
    if (!asked || later)
        return; /* the timer retries */
    bool starting = p->state == PART_STARTING;
    if (r->status == REPLY_ERROR && r->error == ERR_NOT_FOUND && !starting)
        not_watched(f, shard, r, now, fx);
    else if (r->status != REPLY_OK || (!starting && !is_place(f, p, r)))
        fail_as_reply(f, from, r, fx);
    else if (starting)
        take_start(f, shard, now, fx);
    else
        take_transitions(f, shard, r, now, fx);
}

/* --- time --- */

static msec_t end_ms(const struct watch_batch *f)
{
    msec_t last = f->deadline_ms - WATCH_BATCH_MARGIN_MS;
    msec_t end = f->waiting ? f->wait_until_ms + NEVER_SAYS_MS : f->silent_ms;
    return end < last ? end : last;
}

void watch_batch_tick(struct watch_batch *f, msec_t now, struct watch_batch_effects *fx)
{
    if (f->done)
        return;
    if (now >= end_ms(f)) {
        if (f->waiting || f->news || now >= f->wait_until_ms)
            finish(f, now, fx);
        else
            collected(f, now, fx);
        return;
    }
    for (shard_id i = 0; i < f->n_parts; i++)
        if (is_asked(&f->parts[i]) && now >= f->parts[i].resend_ms)
            send_part(f, i, now, fx);
}

msec_t watch_batch_wake_ms(const struct watch_batch *f)
{
    if (f->done)
        return INT64_MAX;
    msec_t wake = end_ms(f);
    for (size_t i = 0; i < f->n_parts; i++)
        if (is_asked(&f->parts[i]) && f->parts[i].resend_ms < wake)
            wake = f->parts[i].resend_ms;
    return wake;
}
