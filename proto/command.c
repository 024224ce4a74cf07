/* The table of commands, and the checks of commands and replies that involve several fields. */
#include "codec.h"

#include <proto/bookmark.h>
#include <proto/ignored.h>

#include <assert.h>

/* --- the table --- */

enum place { PLACE_WRITE = 1, PLACE_READ, PLACE_SHELL, PLACE_QUERY, PLACE_WATCH };

enum {
#define X(number, kind, name, ...) NUMBER_##name = (number),
    FIELDS_command(X)
#undef X
};

static const struct row {
    const char *name;
    enum place place;
    unsigned flags;
    size_t fewest_ids, most_ids;
    uint64_t required, fields; /* sets of FIELD_BIT */
} ROWS[COMMAND_TYPE_END] = {
/* NOLINTBEGIN(bugprone-macro-parentheses) */
#define IS(flag) | COMMAND_IS_##flag
#define F(name) | FIELD_BIT(NUMBER_##name)
#define X(name, wire, place, handler, flags, fewest, most, required, others)                       \
    [wire] = {#name,                                                                               \
              PLACE_##place,                                                                       \
              0 flags,                                                                             \
              fewest,                                                                              \
              most,                                                                                \
              0 required,                                                                          \
              ((0 flags) & COMMAND_IS_WHOLE ? 0 F(slots) : 0) F(type) F(ids) required others},
    COMMAND_TYPE_LIST(X)
#undef X
    /* NOLINTEND(bugprone-macro-parentheses) */
};

/* Row 0 is empty. */
static const struct row *row_of(enum command_type t)
{
    return &ROWS[(unsigned)t < COMMAND_TYPE_END ? t : 0];
}

const char *command_type_name(enum command_type t)
{
    return row_of(t)->name;
}

bool command_is(enum command_type t, unsigned flags)
{
    return (row_of(t)->flags & flags) != 0;
}

bool command_is_write(enum command_type t)
{
    return row_of(t)->place == PLACE_WRITE;
}

bool command_is_read(enum command_type t)
{
    return row_of(t)->place == PLACE_READ || row_of(t)->place == PLACE_SHELL;
}

bool command_is_query(enum command_type t)
{
    return row_of(t)->place == PLACE_QUERY;
}

bool command_is_watch(enum command_type t)
{
    return row_of(t)->place == PLACE_WATCH;
}

bool command_has_target(const struct command *c)
{
    const struct row *row = row_of(c->type);
    return c->n_ids >= row->fewest_ids &&
           (c->profile || !(row->required & FIELD_BIT(NUMBER_profile))) &&
           (c->profile || c->n_ids || !(row->flags & COMMAND_IS_AT_IDENTITY)) &&
           (c->name.len || !(row->required & FIELD_BIT(NUMBER_name)));
}

const char *refusal_text(enum refusal r)
{
#define X(name, wire, text) [wire] = (text),
    static const char *const TEXTS[REFUSAL_END] = {REFUSAL_LIST(X)};
#undef X
    return refusal_is_other(r) ? "a reason of a later release" : TEXTS[r];
}

const char *refusal_name(enum refusal r)
{
#define X(name, wire, text) [wire] = #name,
    static const char *const NAMES[REFUSAL_END] = {REFUSAL_LIST(X)};
#undef X
    return refusal_is_other(r) ? "OTHER" : NAMES[r];
}

const char *reply_status_name(enum reply_status s)
{
#define X(name, wire) [wire] = #name,
    static const char *const NAMES[REPLY_STATUS_END] = {"UNKNOWN", REPLY_STATUS_LIST(X)};
#undef X
    return NAMES[(unsigned)s < REPLY_STATUS_END ? s : 0];
}

/* --- commands --- */

void command_encode(const struct command *c, struct buf *out)
{
    assert(command_type_name(c->type));
    CODEC_ENCODE_ITEM(command, c, c->facts.len + c->content.len, out);
}

static bool check_identity(struct decoder *d, const struct identity *id)
{
    if (id->ns == 0)
        return decoder_fail(d, "an identity without namespace");
    return id->value.len > 0 || decoder_fail(d, "an identity without value");
}

static bool check_identities(struct decoder *d, const struct identity *ids, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (!check_identity(d, &ids[i]))
            return false;
    }
    return true;
}

#define IS_SET_U32(f) m->f
#define IS_SET_ENUM(f) m->f
#define IS_SET_U64(f) m->f
#define IS_SET_S32(f) m->f
#define IS_SET_S64(f) m->f
#define IS_SET_BOOL(f) m->f
#define IS_SET_FIXED64(f) m->f
#define IS_SET_BYTES(f) m->f.len
#define IS_SET_LIST(f) m->n_##f
#define IS_SET_STRINGS(f) m->n_##f

/* NULL: the field is set. */
static const char *missing_text(const struct command *m, int number)
{
    switch (number) {
#define X(number, kind, name, member, ...)                                                         \
    case number:                                                                                   \
        return IS_SET_##kind(member) ? NULL : "missing " #name;
        FIELDS_command(X)
#undef X
    }
    return NULL;
}

static bool check_row(struct decoder *d, const struct command *c, const struct row *row)
{
    for (uint64_t rest = row->required; rest; rest &= rest - 1) {
        const char *text = missing_text(c, __builtin_ctzll(rest));
        if (text)
            return decoder_fail(d, text);
    }
    if (c->n_ids < row->fewest_ids)
        return decoder_fail(d, "missing identity");
    if (c->n_ids > row->most_ids || (c->n_ids > 1 && c->type == COMMAND_GET &&
                                     c->aspect != ASPECT_UNLINK && c->aspect != ASPECT_FREE))
        return decoder_fail(d, "too many identities for its type");
    if (!c->profile && c->n_ids == 0 && (row->flags & COMMAND_IS_AT_IDENTITY))
        return decoder_fail(d, "missing profile and identity");
    return true;
}

static bool check_content(struct decoder *d, const struct command *c, size_t max)
{
    return c->content.len <= max || decoder_fail(d, "content is too long");
}

static bool check_skips(struct decoder *d, const struct command *c)
{
    for (size_t i = 0; i < c->n_skips; i++) {
        if ((unsigned)c->skips[i].reason >= REFUSAL_END)
            return decoder_fail(d, "reason is out of range");
    }
    return true;
}

/* The origin of a hash is no hash itself. */
static bool check_origins(struct decoder *d, const struct command *c)
{
    const uint8_t *origins = c->origins.data;
    bool ok = c->origins.len == 0 || c->origins.len == c->n_ids;
    for (size_t i = 0; i < c->origins.len && ok; i++)
        ok = origins[i] == 0 || (origins[i] <= c->n_ids && origins[origins[i] - 1] == 0);
    return ok || decoder_fail(d, "origins do not fit the identities");
}

/* The rules that a row cannot express. */
static bool check_payload(struct decoder *d, const struct command *c)
{
    struct behaviour b;
    if (!check_origins(d, c))
        return false;
    switch ((int)c->type) {
    case COMMAND_APPLY:
    case COMMAND_UPDATE:
        if (!facts_check(c->facts))
            return decoder_fail(d, "facts are not canonical");
        return c->behaviour.len == 0 || behaviour_decode(c->behaviour, &b) ||
               decoder_fail(d, "behaviour is not well-formed");
    case COMMAND_ABSORB: /* a profile that CLAIM created (epoch 1) needs no content */
        return c->content.len > 0 || c->epoch == 1 || decoder_fail(d, "missing content");
    case COMMAND_SEGMENT_SYNC:
        return check_content(d, c, COMMAND_CATALOGUE_MAX);
    case COMMAND_MAP:
        return check_content(d, c, COMMAND_MAP_MAX);
    case COMMAND_SCHEMA:
        return check_content(d, c, COMMAND_SCHEMA_MAX);
    case COMMAND_BOOKMARK_SET:
        return check_content(d, c, BOOKMARK_VALUE_MAX);
    case COMMAND_IGNORED_ADD:
        return check_content(d, c, IGNORED_PACKED_MAX);
    case COMMAND_OVERLAP:
        for (size_t i = 0; i < c->n_exprs; i++) {
            if (c->exprs[i].len == 0 || c->exprs[i].len > COMMAND_TEXT_MAX)
                return decoder_fail(d, "one of exprs is empty or too long");
        }
        return true;
    default:
        return true;
    }
}

static void keep_fields(struct command *m, uint64_t keep)
{
    FIELDS_command(CODEC_DROP)
}

static bool take_command(struct decoder *d, struct pb_reader item, void *out)
{
    struct command *c = out;
    if (!codec_take_command(d, item, c))
        return false;
    const struct row *row = row_of(c->type);
    if (!row->name)
        return decoder_fail(d, "unknown type");
    if (!check_skips(d, c))
        return false;
    if (d->present & ~row->fields)
        keep_fields(c, row->fields);
    return check_identities(d, c->ids, c->n_ids) && check_row(d, c, row) && check_payload(d, c);
}

enum error_code command_decode(struct bytes body, uint32_t items, struct arena *arena,
                               struct command **out, size_t *n_out, struct error *err)
{
    struct decoder d = {.arena = arena, .err = err, .what = "command", .allows_clock = true};
    *out = codec_decode_batch(&d, body, items, sizeof **out, take_command, n_out);
    return d.code;
}

enum error_code command_decode_for_log(struct bytes body, uint32_t items, struct arena *arena,
                                       struct command **out, size_t *n_out, struct error *err)
{
    struct decoder d = {.arena = arena, .err = err, .what = "command", .allows_clock = true};
    *out = codec_decode_batch(&d, body, items, sizeof **out, take_command, n_out);
    if (d.code != ERR_OK || !d.has_unknown)
        return d.code;
    return error_set(err, ERR_MISMATCH,
                     "a command has a field of a later release: upgrade this node");
}

/* --- replies --- */

void reply_encode(const struct reply *r, struct buf *out)
{
    assert(r->status > 0 && r->status < REPLY_STATUS_END);
    CODEC_ENCODE_ITEM(reply, r, r->content.len + r->rows.len, out);
}

static bool check_holders(struct decoder *d, const struct holder *holders, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (!check_identity(d, &holders[i].id))
            return false;
    }
    return true;
}

static void drop_unknown_sweeps(struct reply *r)
{
    size_t kept = 0;
    for (size_t i = 0; i < r->n_sweeps; i++) {
        if ((unsigned)r->sweeps[i].kind <= SWEEP_TOMBSTONE)
            r->sweeps[kept++] = r->sweeps[i];
    }
    r->n_sweeps = kept;
}

static bool check_sweeps(struct decoder *d, const struct sweep_row *rows, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (!rows[i].kind || !rows[i].profile)
            return decoder_fail(d, "a sweep row without kind or profile");
        if (!check_holders(d, rows[i].ids, rows[i].n_ids))
            return false;
    }
    return true;
}

/* A router acts on these fields without checking them again. */
static bool check_status(struct decoder *d, const struct reply *r)
{
    switch ((int)r->status) {
    case REPLY_GOTO:
    case REPLY_CLAIMED:
    case REPLY_KNOWN:
    case REPLY_MISSING:
    case REPLY_ERASING:
        return r->profile || decoder_fail(d, "missing profile");
    case REPLY_MERGING:
    case REPLY_BUSY:
    case REPLY_PARTED:
        if (!r->other)
            return decoder_fail(d, "missing other");
        return r->status != REPLY_MERGING || r->n_ids == 2 || decoder_fail(d, "missing evidence");
    case REPLY_ERROR:
        return r->error != ERR_OK || decoder_fail(d, "missing error");
    default:
        return r->status != 0 || decoder_fail(d, "missing status");
    }
}

static bool take_reply(struct decoder *d, struct pb_reader item, void *out)
{
    struct reply *r = out;
    if (!codec_take_reply(d, item, r))
        return false;
    if ((unsigned)r->status >= REPLY_STATUS_END)
        *r = (struct reply){
            .status = REPLY_ERROR,
            .error = ERR_INTERNAL,
            .text = bytes_of_str("a node's reply has an unknown status; upgrade the router")};
    drop_unknown_sweeps(r);
    return check_identities(d, r->ids, r->n_ids) && check_holders(d, r->holders, r->n_holders) &&
           check_sweeps(d, r->sweeps, r->n_sweeps) && check_status(d, r);
}

enum error_code reply_decode(struct bytes body, uint32_t items, struct arena *arena,
                             struct reply **out, size_t *n_out, struct error *err)
{
    struct decoder d = {.arena = arena, .err = err, .what = "reply", .is_answer = true};
    *out = codec_decode_batch(&d, body, items, sizeof **out, take_reply, n_out);
    return d.code;
}
