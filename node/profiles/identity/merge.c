/* The merge protocol: CLAIM, FREEZE, ABSORB, DONE, ABORT, and merges inside one shard. The order of
 * the tests in ABSORB is the protocol's; docs/internals/protocol.md says what each one is for. */
#include "points.h"
#include "backfill.h"
#include "causes.h"
#include "erase.h"
#include "layers.h"
#include "level.h"
#include "peek.h"
#include "records.h"
#include "aliases.h"
#include "searched.h"
#include "walk_ins.h"

#include <base/hash.h>

#include <assert.h>

/* --- taking over --- */

/* Adds the loser's identities to the winner, with version + 1. The fragments keep their handles,
 * which now belong to the winner. */
static void take_over(struct machine *m, struct profile *w, const struct record *l)
{
    uint32_t base = (uint32_t)w->rec.n_ids;
    for (size_t i = 0; i < l->n_ids; i++) {
        struct record_id id = l->ids[i];
        id.version++;
        record_add_id(&w->rec, &m->scratch, &id);
        if (machine_owns(m, slot_of_identity(id.id)))
            entry_repair(m, id.id, (struct entry){w->id, id.version});
    }
    for (size_t i = 0; i < l->n_edges; i++) {
        struct record_edge e = l->edges[i];
        e.a += base;
        e.b += base;
        record_add_edge(&w->rec, &m->scratch, &e);
    }
    marks_add_imports(m, w, l->imports);
    searched_emit_ids(m, w->id, l);
    w->changed = true;
}

enum mandate merge_mandate(struct machine *m, const struct profile *p, const struct evidence *e)
{
    if (e->mandate == MANDATE_EVENT || memory_has(m, &p->memory, hash64(e->message_id)))
        return MANDATE_EVENT;
    return (enum mandate)e->mandate;
}

/* Messages that both have were counted for two people, unless an unlink or a barrier copied them.
 * `versions` of them are of records, which count once from now on. */
static void join_memory(struct machine *m, struct profile *w, struct memory *brought,
                        bool may_be_copy, uint64_t versions)
{
    uint64_t common = memory_join(m, &w->memory, brought);
    if (!may_be_copy && w->rec.n_moved == 0 && common > versions)
        m->counters.counted_apart += common - versions;
    m->dirty = true;
}

void merge_local(struct machine *m, struct profile *w, struct profile *l, bool is_backfill)
{
    assert(w->id < l->id);
    l->rec = overflow_whole(m, &l->rec);
    const bool is_of_members = !walk_ins_is_one(m, &w->rec) && !walk_ins_is_one(m, &l->rec);
    emit_remove(m, l->id);
    causes_move(m, INDEX_CAUSE_MERGE, l->id, w->id);
    profile_set_view(w, level_merged_view(m, w, l));
    take_over(m, w, &l->rec);
    const uint64_t common = records_merge(m, w, &l->rec, is_backfill);
    join_memory(m, w, &l->memory, false, common);
    record_add_absorbed(&w->rec, &m->scratch, l->id);
    emit_fragments(m, w->id, &l->rec, l->rec.book, bytes_of(NULL, 0));
    for (size_t i = 0; i < l->rec.n_ids; i++)
        l->rec.ids[i].handle = 0;
    l->rec.epoch++;
    l->rec.target = w->id;
    profile_move(m, l, PROFILE_REDIRECT);
    profile_save(m, l);
    m->counters.merges += is_of_members;
}

void merge_fresh(struct machine *m, struct profile *w, struct profile *fresh)
{
    assert(fresh->rec.state == PROFILE_ABSENT);
    profile_set_view(w, facts_joined(m, w->view, fresh->view));
    if (memory_count(&fresh->memory) > 0)
        join_memory(m, w, &fresh->memory, true, 0);
    take_over(m, w, &fresh->rec);
}

/* --- CLAIM and FREEZE --- */

/* Encodes the profile's content. False if it does not fit in a message: a merge that cannot finish
 * must not begin. The record remembers that, so later attempts skip the encoding. */
static bool encode_content(struct machine *m, struct profile *p, struct buf *out)
{
    size_t max = m->o.content_max ? m->o.content_max : CONTENT_MAX;
    if (p->rec.too_large)
        return false;
    content_encode(m, p, out);
    if (out->len <= max)
        return true;
    p->rec.too_large = p->changed = true;
    profile_save(m, p);
    return false;
}

/* Any router may finish the merge, so the evidence says whether it is of a backfill. */
static struct evidence evidence_of_merge(const struct command *c)
{
    struct evidence e = evidence_of(c);
    e.is_backfill = c->is_backfill;
    return e;
}

/* Takes `content`. */
static void reply_with_content(struct buf *content, struct arena *arena, struct reply *out)
{
    out->content = arena_copy(arena, buf_bytes(content));
    buf_free(content);
    if (!out->content.data)
        reply_fail(out, ERR_NOMEM, "no memory for the content");
}

void merge_claim(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    struct identity i = c->ids[0];
    struct entry e;
    struct barrier barrier;
    if (entry_get(m, i, &e)) {
        *out = (struct reply){.status = REPLY_KNOWN, .profile = e.profile, .version = e.version};
        return;
    }
    bool has_past = barrier_get(m, i, &barrier);
    enum refusal reason = barrier_refusal(m, &barrier, c);
    if (reason == REFUSAL_NONE && barrier.n_tags > 0) { /* before its message ids are copied */
        struct record_id tagged = {.tags = barrier.tags, .n_tags = barrier.n_tags};
        reason =
            limits_refuse(m, &(struct record){.ids = &tagged, .n_ids = 1}, c->held, c->mandate);
    }
    if (reason != REFUSAL_NONE) {
        *out = (struct reply){.status = REPLY_REFUSED, .reason = reason};
        return;
    }
    struct profile l = {.id = machine_new_one_id(m, slot_of_identity(i), c->profile)};
    if (l.id <= c->profile) {
        reply_fail(out, ERR_INVALID, "the target's One-ID is out of range");
        return;
    }
    l.rec = (struct record){.born_merging = true,
                            .epoch = 1,
                            .created = m->clock,
                            .target = c->profile,
                            .target_gate = c->gate,
                            .evid_b = i,
                            .evid_a = c->ids[1],
                            .evidence = evidence_of_merge(c)};
    barrier_bind(m, &barrier, &l, i);
    profile_move(m, &l, PROFILE_MERGING);
    profile_save(m, &l);
    *out = (struct reply){
        .status = REPLY_CLAIMED, .profile = l.id, .other = c->profile, .epoch = l.rec.epoch};
    if (!has_past)
        return;
    struct buf content = {0};
    content_encode(m, &l, &content);
    reply_with_content(&content, arena, out);
}

/* Checks everything except the epoch. */
static bool may_freeze(const struct profile *l, const struct command *c)
{
    const struct record *r = &l->rec;
    return r->state == PROFILE_LIVE && c->other != 0 && c->other < l->id &&
           record_find(r, c->ids[0]) >= 0;
}

void merge_freeze(struct machine *m, const struct command *c, struct arena *arena,
                  struct reply *out)
{
    struct profile l;
    if (!profile_load_with(m, c->profile, c->ids, c->n_ids, &l)) {
        out->status = REPLY_ABSENT;
        return;
    }
    enum refusal reason = limits_refuse(m, &l.rec, c->held, c->mandate);
    if (may_freeze(&l, c) && reason != REFUSAL_NONE) {
        *out = (struct reply){.status = REPLY_REFUSED, .profile = l.id, .reason = reason};
        return;
    }
    if (!may_freeze(&l, c) || l.rec.epoch != c->epoch) {
        reply_locate(m, &l, c, arena, out);
        return;
    }
    struct buf content = {0};
    l.rec.evidence = evidence_of_merge(c);
    if (c->mandate != MANDATE_EVENT) { /* after a refused link, one side has the message */
        profile_load_view(m, &l);
        l.rec.evidence.mandate = (uint8_t)merge_mandate(m, &l, &l.rec.evidence);
    }
    if (!encode_content(m, &l, &content)) {
        *out =
            (struct reply){.status = REPLY_REFUSED, .profile = l.id, .reason = REFUSAL_TOO_LARGE};
        buf_free(&content);
        return;
    }
    l.rec.epoch++;
    l.rec.target = c->other;
    l.rec.target_gate = c->gate;
    l.rec.evid_b = c->ids[0];
    l.rec.evid_a = c->ids[1];
    emit_away(m, l.id);
    causes_freeze(m, l.id);
    crossings_leave(&m->counters.crossings, l.id);
    emit_crossings(m);
    profile_move(m, &l, PROFILE_MERGING);
    profile_save(m, &l);
    *out = (struct reply){
        .status = REPLY_FROZEN, .profile = l.id, .other = c->other, .epoch = l.rec.epoch};
    reply_with_content(&content, arena, out);
}

/* --- ABSORB --- */

/* Stores the loser's fragments under handles of this shard, and returns its record. */
static struct record install(struct machine *m, const struct content *content)
{
    struct record l = {
        .edges = content->edges, .n_edges = content->n_edges, .imports = content->imports};
    for (size_t i = 0; i < content->n_ids; i++) {
        const struct content_id *from = &content->ids[i];
        struct record_id id = {.id = from->id,
                               .version = from->version,
                               .handle = machine_new_handle(m),
                               .tags = from->tags,
                               .n_tags = from->n_tags,
                               .marks = from->marks};
        struct fragment f = {.facts = from->facts,
                             .layers = from->layers,
                             .n_buckets = from->n_rows,
                             .has_link = from->has_link};
        f.buckets = arena_must(&m->scratch, from->n_rows * sizeof *f.buckets);
        for (size_t k = 0; k < from->n_rows; k++) {
            f.buckets[k] = from->rows[k].bucket;
            behaviour_row_import(m, id.handle, from->rows[k].bucket, from->rows[k].row);
        }
        ledger_import(m, id.handle, &f, from->ledger);
        if (from->notes.len > 0)
            notes_import(m, &f, from->notes);
        fragment_put(m, id.handle, &f);
        record_add_id(&l, &m->scratch, &id);
    }
    return l;
}

/* Only for ABSORB's checks. Its handles are indexes, like the owners of the content's sheets. */
static struct record record_of_content(struct machine *m, const struct content *content)
{
    struct record l = {0};
    for (size_t i = 0; i < content->n_ids; i++) {
        struct record_id id = {.id = content->ids[i].id,
                               .handle = i,
                               .tags = content->ids[i].tags,
                               .n_tags = content->ids[i].n_tags};
        record_add_id(&l, &m->scratch, &id);
    }
    return l;
}

static struct bytes fold_content(struct machine *m, const struct content *c)
{
    struct bytes *parts = arena_must(&m->scratch, c->n_ids * sizeof *parts);
    for (size_t i = 0; i < c->n_ids; i++)
        parts[i] = layers_whole(
            m, &(struct fragment){.facts = c->ids[i].facts, .layers = c->ids[i].layers});
    return facts_folded(m, parts, c->n_ids);
}

/* Adds the merge's evidence as an edge: the loser's b was seen with a. The evidence is part of the
 * content, so a helper's ABSORB has it too. */
static void add_evidence(struct machine *m, struct profile *w, const struct command *c,
                         const struct evidence *by)
{
    ptrdiff_t a = record_find(&w->rec, c->ids[0]), b = record_find(&w->rec, c->ids[1]);
    if (a < 0 || b < 0 || a == b)
        return;
    bool b_is_primary = profile_rank(m, c->ids[1].ns) < profile_rank(m, c->ids[0].ns);
    struct record_edge e = {(uint32_t)(b_is_primary ? b : a), (uint32_t)(b_is_primary ? a : b),
                            *by};
    e.by.is_backfill = false;
    e.by.import = evidence_is_hash(by) ? 0 : import_unless_closed(m, by->import);
    if (evidence_is_hash(by)) /* it backs neither of the two */
        record_add_edge(&w->rec, &m->scratch, &e);
    else
        marks_link(m, w, e);
    w->changed = true;
}

/* `first`: the likely index of the loser's first identity in W. */
static void reply_absorbed(const struct profile *w, size_t first, const struct content *content,
                           struct arena *arena, struct reply *out)
{
    const struct record *r = &w->rec;
    size_t n = content->n_ids < HOLDERS_MAX ? content->n_ids : HOLDERS_MAX;
    *out = (struct reply){.status = REPLY_ABSORBED, .profile = w->id, .epoch = w->rec.epoch};
    if (n == 0)
        return;
    out->holders = arena_alloc(arena, n * sizeof *out->holders);
    for (size_t i = 0; out->holders && i < n; i++) {
        ptrdiff_t at = (ptrdiff_t)(first + i);
        if (first + i >= r->n_ids || !identity_equal(r->ids[at].id, content->ids[i].id))
            at = record_find(r, content->ids[i].id);
        if (at < 0)
            continue;
        /* The command's bytes outlive the reply; the record's do not. */
        out->holders[out->n_holders++] = (struct holder){content->ids[i].id, r->ids[at].version};
    }
}

/* The refusal is final. The loser becomes LIVE again, so the gate must reject every copy of this
 * attempt and of all earlier ones. */
static void refuse(struct machine *m, struct profile *w, enum refusal reason, struct reply *out)
{
    w->rec.gate++;
    w->changed = true;
    profile_save(m, w);
    *out = (struct reply){.status = reason == REFUSAL_NONE ? REPLY_STALE : REPLY_REFUSED,
                          .profile = w->id,
                          .reason = reason};
}

/* True if the winner cannot absorb: STALE if the attempt is over, BUSY while it is merging. */
static bool cannot_absorb(const struct profile *w, const struct command *c, struct reply *out)
{
    bool over = w->rec.gate != c->gate;
    if (!over && w->rec.state == PROFILE_LIVE)
        return false;
    if (!over && w->rec.state == PROFILE_MERGING)
        *out = (struct reply){
            .status = REPLY_BUSY, .profile = w->id, .other = w->rec.target, .epoch = w->rec.epoch};
    else
        *out = (struct reply){.status = REPLY_STALE, .profile = w->id};
    return true;
}

static bool take_content(struct machine *m, const struct command *c, struct content *out)
{
    if (c->content.len > 0)
        return content_decode(m, c->content, out);
    if (c->epoch != 1)
        return false;
    content_of_claim(m, c->ids[1], out);
    out->evidence = evidence_of_merge(c);
    return true;
}

/* An identity has one holder, so the winner must have none of the loser's. */
static bool is_disjoint(const struct record *w, const struct record *l)
{
    for (size_t i = 0; i < l->n_ids; i++) {
        if (record_find(w, l->ids[i].id) >= 0)
            return false;
    }
    return true;
}

static void absorb(struct machine *m, struct profile *w, const struct command *c,
                   const struct content *content, struct bytes view)
{
    struct record l = install(m, content);
    l.is_walk_in = walk_ins_is_one(m, &l);
    const bool is_of_members = !l.is_walk_in && !w->rec.is_walk_in;
    if (!content->born_merging)
        causes_absorb(m, w->id, &(struct profile){.id = c->other, .rec = l, .view = view},
                      content->book);
    profile_set_view(w, level_merged_view(m, w, &(struct profile){.rec = l, .view = view}));
    struct memory brought;
    memory_import(m, content->message_ids, &brought);
    take_over(m, w, &l);
    if (content->born_merging)
        marks_begin(m, w, w->rec.n_ids - 1, import_unless_closed(m, content->evidence.import));
    const uint64_t common = records_import(m, w, &l, content->book, content->evidence.is_backfill);
    join_memory(m, w, &brought, content->born_merging, common);
    record_add_absorbed(&w->rec, &m->scratch, c->other);
    add_evidence(m, w, c, &content->evidence);
    if (content->evidence.mandate != MANDATE_EVENT)
        limits_lift(m, w);
    emit_view(m, w);
    emit_fragments(m, w->id, &l, 0, records_sheets_of(content->book));
    profile_save(m, w);
    m->counters.identities += l.n_ids;
    /* A claim's One-ID was never given out, so this does not count as a merge. */
    if (!content->born_merging) {
        m->counters.merges += is_of_members;
        if (content->evidence.mandate != MANDATE_EVENT)
            m->merged = c->other;
        crossings_arrive(&m->counters.crossings, c->other);
        emit_crossings(m);
    }
    m->dirty = true;
}

/* Fetches those identities of the content that W holds. */
static void fetch_holders(struct machine *m, struct profile *w, const struct content *content)
{
    if (w->rec.more.n == 0)
        return;
    struct identity *ids = arena_must(&m->scratch, content->n_ids * sizeof *ids);
    for (size_t i = 0; i < content->n_ids; i++)
        ids[i] = content->ids[i].id;
    overflow_fetch(m, &w->rec, ids, content->n_ids);
}

/* An older schema would not index new traits or lines, and might retire records. An undone import
 * must not reach a shard that may have finished its undo: the loser's own shard takes it out. */
static bool must_wait(struct machine *m, const struct content *content)
{
    return content->schema > schema_number(m) || marks_has_undone(m, content->imports) ||
           import_fate(m, content->evidence.import) == IMPORT_UNDONE ||
           (content->evidence.is_backfill && machine_rules(m) < RULES_BACKFILL) ||
           records_are_early(m, content->book);
}

struct bytes merge_open_copy(struct machine *m, one_id id, const struct content *content)
{
    struct profile p = {.id = id};
    struct record l = install(m, content);
    take_over(m, &p, &l);
    profile_set_view(&p, fold_content(m, content));
    memory_import(m, content->message_ids, &p.memory);
    (void)records_import(m, &p, &l, content->book, true);
    m->counters.identities += l.n_ids;
    profile_move(m, &p, PROFILE_LIVE);
    profile_save(m, &p);
    return p.view;
}

void merge_absorb(struct machine *m, const struct command *c, struct arena *arena,
                  struct reply *out)
{
    struct profile w;
    struct content content = {0};
    if (!profile_load_with(m, c->profile, c->ids, c->n_ids, &w)) {
        peek_fence(m, c->profile);
        *out = (struct reply){.status = REPLY_STALE, .profile = c->profile};
        return;
    }
    if (overflow_has_absorbed(m, &w.rec, c->other)) {
        if (!take_content(m, c, &content))
            content.n_ids = 0;
        if (content.n_ids > HOLDERS_MAX) /* the reply names no more */
            content.n_ids = HOLDERS_MAX;
        fetch_holders(m, &w, &content);
        reply_absorbed(&w, 0, &content, arena, out);
        return;
    }
    if (cannot_absorb(&w, c, out))
        return;
    if (record_find(&w.rec, c->ids[0]) < 0) {
        refuse(m, &w, REFUSAL_NONE, out);
        return;
    }
    if (!take_content(m, c, &content)) {
        reply_fail(out, ERR_MALFORMED, "the content to absorb is malformed");
        return;
    }
    struct record l = record_of_content(m, &content);
    fetch_holders(m, &w, &content);
    if (!is_disjoint(&w.rec, &l) || c->other <= w.id) {
        reply_fail(out, ERR_INVALID, "the profile cannot be absorbed here");
        return;
    }
    if (must_wait(m, &content)) {
        refuse(m, &w, REFUSAL_NONE, out);
        return;
    }
    struct bytes view = fold_content(m, &content);
    profile_load_view(m, &w);
    const enum mandate mandate = merge_mandate(m, &w, &content.evidence);
    enum refusal reason = merge_refusal(m, &w.rec, &l, mandate);
    if (mandate != MANDATE_FORCE && walk_ins_would_join(m, &w.rec, &l, c->ids[0], c->ids[1]))
        reason = REFUSAL_NON_BRIDGING;
    if (mandate != MANDATE_FORCE &&
        walk_ins_would_lose_order(m, &w.rec, &l, records_sheets_of(content.book)))
        reason = REFUSAL_NEVER_LINK;
    if (evidence_is_hash(&content.evidence) && !content.born_merging &&
        aliases_were_parted(m, (struct aliases_side){w.id, &w.rec, c->ids[0]},
                            (struct aliases_side){c->other, &l, c->ids[1]}))
        reason = REFUSAL_NEVER_LINK;
    if (reason == REFUSAL_NONE && !bounds_allow_merge(w.view.len, view.len))
        reason = REFUSAL_TOO_LARGE;
    if (reason != REFUSAL_NONE) {
        refuse(m, &w, reason, out);
        return;
    }
    size_t first = w.rec.n_ids;
    const backfill_set waiting = content.evidence.is_backfill ? backfill_waiting(m, c, &w) : 0;
    absorb(m, &w, c, &content, view);
    reply_absorbed(&w, first, &content, arena, out);
    if (content.evidence.is_backfill)
        backfill_mark(m, c, w.id, waiting, content.evidence.import);
}

/* --- DONE and ABORT --- */

static bool is_merging_at(const struct profile *l, const struct command *c)
{
    return l->rec.state == PROFILE_MERGING && l->rec.epoch == c->epoch;
}

/* A finished claim needs no tombstone. Its One-ID was never given out (readers continue to the
 * target, see router/merge/read.c), nothing was merged into it, and its only index entry, which is
 * in this shard, has moved on. */
static bool needs_no_tombstone(struct machine *m, const struct profile *l)
{
    const struct record *r = &l->rec;
    struct entry e;
    return r->born_merging && r->n_ids == 1 && r->n_absorbed == 0 &&
           machine_owns(m, slot_of_identity(r->ids[0].id)) && entry_get(m, r->ids[0].id, &e) &&
           e.version > r->ids[0].version;
}

void merge_done(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    (void)arena;
    struct profile l;
    *out = (struct reply){.status = REPLY_OK, .profile = c->profile};
    if (!profile_load(m, c->profile, &l))
        return;
    if (l.rec.state == PROFILE_ERASING && l.rec.epoch == c->epoch)
        erase_finish(m, &l, c->content, out);
    if (!is_merging_at(&l, c))
        return;
    if (!l.rec.born_merging) {
        emit_remove(m, l.id);
        causes_give(m, INDEX_CAUSE_MERGE, l.id, l.rec.target);
    }
    profile_move(m, &l, needs_no_tombstone(m, &l) ? PROFILE_ABSENT : PROFILE_REDIRECT);
    profile_save(m, &l);
}

/* An aborted claim leaves no trace: its identity has no owner again. */
static void forget_claim(struct machine *m, struct profile *l)
{
    entry_drop(m, l->rec.ids[0].id, l->id);
    profile_move(m, l, PROFILE_ABSENT);
    profile_save(m, l);
}

void merge_abort(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    (void)arena;
    struct profile l;
    *out = (struct reply){.status = REPLY_OK, .profile = c->profile};
    if (!profile_load(m, c->profile, &l) || !is_merging_at(&l, c))
        return;
    if (l.rec.born_merging) {
        forget_claim(m, &l);
        return;
    }
    profile_move(m, &l, PROFILE_LIVE);
    emit_back(m, l.id);
    crossings_arrive(&m->counters.crossings, l.id);
    emit_crossings(m);
    profile_save(m, &l);
}
