/* Makes the version of a record, or of a plain event that has history or lines. */
#include "points.h"
#include "preparing.h"

#include <base/hash.h>
#include <proto/earn_rules.h>
#include <proto/sent_row.h>

#include <assert.h>
#include <math.h>

enum mark {
    MARK_KEY,
    MARK_UPDATED,
    MARK_VOID,
    MARK_REFUND,
    MARK_ORIGINAL,
    MARK_EXCHANGE,
    MARK_SEQ,
    MARK_EARN_AGAIN,
    MARK_CORRECTS,
    MARKS
};

static const char *const MARK_NAMES[MARKS] = {
    NULL, "updated", "void", "refund", "original", "exchange", "seq", "earn_again", "corrects"};

static const char *name_of_mark(const struct preparing *r, enum mark mark)
{
    return mark == MARK_KEY ? (const char *)r->version->key_name.data : MARK_NAMES[mark];
}

/* MARKS: none. A schema may declare a field with the name of `exchange` or a later mark, and then
 * that wins. */
static enum mark mark_of(const struct preparing *r, struct bytes name)
{
    enum mark mark = MARK_UPDATED;
    if (!r->declared->key || name.len == 0)
        return MARKS;
    if (bytes_equal(name, r->version->key_name))
        return MARK_KEY;
    while (mark < MARKS && (name.data[0] != (uint8_t)MARK_NAMES[mark][0] ||
                            !bytes_equal(name, bytes_of_str(MARK_NAMES[mark]))))
        mark++;
    if ((mark == MARK_EARN_AGAIN || mark == MARK_CORRECTS) && r->event->is_public)
        return MARKS;
    bool may_be_field = mark >= MARK_EXCHANGE;
    return may_be_field && schema_any_field_by_name(r->declared, name) ? MARKS : mark;
}

bool version_has_read(const struct preparing *r, struct bytes name)
{
    enum mark mark = mark_of(r, name);
    return mark < MARKS && !(mark == MARK_EXCHANGE && r->version->has_stray_exchange);
}

/* --- marks --- */

/* 0, 0000 and - stand for a missing number: all orders with it would be one. */
static bool is_placeholder(struct bytes id)
{
    size_t n = 0;
    while (n < id.len && (id.data[n] == '0' || id.data[n] == '-'))
        n++;
    return n == id.len || schema_is_junk_message_id(id);
}

static enum error_code read_id(struct preparing *r, enum mark mark, const struct named_value *v,
                               struct bytes *out)
{
    bool is_exact = v->type == VALUE_REAL && fabs(v->real) <= 9e15 && trunc(v->real) == v->real;
    if (v->type == VALUE_INTEGER || is_exact)
        *out = value_digits(r, is_exact ? (int64_t)v->real : v->integer);
    else
        *out = v->type == VALUE_TEXT ? text_trim(v->text) : bytes_of(NULL, 0);
    if (!value_is_text(*out, RECORD_KEY_MAX))
        return prepare_wrong_type(
            r, "event", name_of_mark(r, mark),
            CODED(word_key_text, "a text of 1 to 100 bytes of UTF-8; write a long number as text"));
    if (is_placeholder(*out))
        return error_set(
            r->err, ERR_INVALID,
            CODED(record_key_rounded,
                  "event: '%s' is a rounded number or stands for a missing value, so other records "
                  "would be taken for this one; send its own number as text"),
            name_of_mark(r, mark));
    return ERR_OK;
}

static bool is_word(const struct named_value *v, const char *word)
{
    struct bytes text = text_trim(v->text);
    size_t n = 0;
    while (n < text.len && word[n] && (text.data[n] | 0x20) == (uint8_t)word[n])
        n++;
    return v->type == VALUE_TEXT && n == text.len && !word[n];
}

static bool is_false(const struct named_value *v)
{
    return !v || (v->type == VALUE_INTEGER && v->integer == 0) || is_word(v, "false") ||
           is_word(v, "0");
}

static bool is_true(const struct named_value *v)
{
    return (v->type == VALUE_INTEGER && v->integer == 1) || is_word(v, "true");
}

static enum error_code read_flag(struct preparing *r, enum mark mark, const struct named_value *v,
                                 unsigned flag)
{
    if (is_false(v))
        return ERR_OK;
    r->version->v.flags |= flag;
    return is_true(v) || is_word(v, "1")
               ? ERR_OK
               : prepare_wrong_type(r, "event", name_of_mark(r, mark),
                                    CODED(word_true_or_false, "true or false"));
}

static enum error_code read_void(struct preparing *r, const struct named_value *v)
{
    if (!v || r->event->is_public || !is_word(v, SENT_VOID_REMOVED))
        return read_flag(r, MARK_VOID, v, VERSION_IS_VOID);
    r->version->v.flags |= VERSION_IS_VOID;
    r->version->v.is_removed = true;
    return ERR_OK;
}

static bool has_message_id(const struct preparing *r)
{
    return r->event->message_id.len > 0 && !schema_is_junk_message_id(r->event->message_id);
}

static enum error_code read_refund(struct preparing *r, const struct named_value *v)
{
    struct version *out = &r->version->v;
    if (is_false(v))
        return ERR_OK;
    out->flags = (out->flags | VERSION_IS_REFUND) & ~(unsigned)VERSION_IS_ORIGINAL;
    if (!is_true(v))
        return read_id(r, MARK_REFUND, v, &out->refund_id);
    if (has_message_id(r))
        out->refund_id = r->event->message_id;
    return ERR_OK;
}

/* A boolean arrives as an empty list. */
static bool may_be_id(const struct named_value *v)
{
    return v->type != VALUE_LIST && !is_word(v, "true") &&
           (v->type != VALUE_REAL || trunc(v->real) == v->real);
}

/* Released programs may send a property of that name, such as a rate. Their orders must count. */
static bool is_meant_as_exchange(const struct preparing *r, const struct named_value *v)
{
    unsigned flags = r->version->v.flags;
    if (prepare_has_leaving_line(r))
        return true;
    return may_be_id(v) && !(flags & VERSION_IS_REFUND) &&
           (r->event->n_lines > 0 || (flags & VERSION_IS_VOID) ||
            (r->rules->makes_patches && !r->event->keeps_rest));
}

/* Unlike in `refund`, the number 1 is an id. */
static enum error_code read_exchange(struct preparing *r, const struct named_value *v)
{
    struct version *out = &r->version->v;
    if (is_false(v))
        return ERR_OK;
    r->version->has_stray_exchange = !is_meant_as_exchange(r, v);
    if (r->version->has_stray_exchange)
        return ERR_OK;
    if (out->flags & VERSION_IS_REFUND)
        return error_set(r->err, ERR_INVALID,
                         CODED(refund_and_exchange,
                               "event: it has both 'refund' and 'exchange'; send one of them"));
    if (!may_be_id(v))
        return prepare_wrong_type(r, "event", "exchange",
                                  CODED(word_exchange_id, "its id, such as \"E1\""));
    out->is_exchange = true;
    out->flags = (out->flags | VERSION_IS_REFUND) & ~(unsigned)VERSION_IS_ORIGINAL;
    return read_id(r, MARK_EXCHANGE, v, &out->refund_id);
}

/* Tables and JavaScript write a long number as text. */
static bool read_whole(const struct preparing *r, const struct named_value *v, int64_t *out)
{
    struct bytes text = v->type == VALUE_TEXT ? text_trim(v->text) : bytes_of(NULL, 0);
    size_t n = 0;
    for (*out = 0; n < text.len && text.data[n] >= '0' && text.data[n] <= '9'; n++) {
        if (__builtin_mul_overflow(*out, 10, out) ||
            __builtin_add_overflow(*out, text.data[n] - '0', out))
            return false;
    }
    return (n > 0 && n == text.len) || value_whole(r, v, out);
}

static enum error_code read_seq(struct preparing *r, const struct named_value *v)
{
    int64_t seq;
    if (!read_whole(r, v, &seq) || seq < 0)
        return prepare_wrong_type(r, "event", "seq", "a whole number that is not negative");
    r->version->v.seq = (uint64_t)seq;
    return ERR_OK;
}

static enum error_code read_updated(struct preparing *r, const struct named_value *v)
{
    struct version *out = &r->version->v;
    struct bytes text = v->type == VALUE_TEXT ? text_trim(v->text) : bytes_of(NULL, 0);
    msec_t updated;
    if (v->type == VALUE_INTEGER || (v->type == VALUE_REAL && fabs(v->real) <= 9e15))
        text = value_digits(r, v->type == VALUE_REAL ? (int64_t)v->real : v->integer);
    enum error_code rc = prepare_moment("event: updated", text, r->rules, &updated, r->err);
    if (rc != ERR_OK)
        return rc;
    out->flags |= VERSION_HAS_UPDATED;
    out->flags &= updated == r->ts ? ~(unsigned)VERSION_IS_DATED : ~0U;
    out->updated = updated * 1000;
    if (updated == r->ts && r->event->sender_ts && r->event->order)
        out->updated += r->event->order - 1;
    return ERR_OK;
}

/* `out` is empty for the default. */
static enum error_code read_scope(struct preparing *r, const struct schema_key_scope *scope,
                                  struct bytes *out)
{
    const char *name = scope->field->name;
    *out = bytes_of(NULL, 0);
    for (size_t i = 0; i < r->event->n_fields; i++) {
        const struct named_value *v = &r->event->fields[i];
        if (bytes_equal(v->name, bytes_of_str(name)) && !value_is_blank(v))
            return value_label(r, v, out)
                       ? ERR_OK
                       : prepare_wrong_type(
                             r, "event", name,
                             CODED(word_key_part_text, "a text: it is a part of the key"));
    }
    if (scope->fallback.len == 0)
        return error_set(
            r->err, ERR_INVALID,
            CODED(record_key_part_missing,
                  "event: '%s' is a part of the key, and is missing; send it with '%s'"),
            name, name_of_mark(r, MARK_KEY));
    return ERR_OK;
}

static enum error_code join_key(struct preparing *r)
{
    struct bytes scopes[RECORD_KEY_PARTS_MAX - 1];
    uint8_t *room = arena_alloc(r->arena, RECORD_KEY_MAX);
    enum error_code rc = room ? ERR_OK : error_set(r->err, ERR_NOMEM, "event");
    for (size_t i = 0; i < r->declared->n_scopes && rc == ERR_OK; i++)
        rc = read_scope(r, &r->declared->scopes[i], &scopes[i]);
    if (rc != ERR_OK)
        return rc;
    r->key = schema_key_join(r->declared, scopes, r->key, room);
    if (r->key.len == 0)
        return error_set(r->err, ERR_INVALID,
                         "event: the parts of its key have more than %d bytes together, or the "
                         "character U+001F; send shorter ones, such as the shop's code",
                         RECORD_KEY_MAX);
    return ERR_OK;
}

/* A new record whose key is of no use can count as a plain event. A change cannot. */
static enum error_code read_key(struct preparing *r, const struct named_value *v)
{
    enum error_code rc = read_id(r, MARK_KEY, v, &r->key);
    if (rc == ERR_OK && r->declared->n_scopes > 0)
        rc = join_key(r);
    bool is_new = r->is_whole && (r->version->v.flags & VERSION_IS_ORIGINAL);
    if (rc == ERR_OK || !is_new || !r->event->keeps_rest)
        return rc;
    r->key = bytes_of(NULL, 0);
    return prepare_leave_out(r, rc);
}

static enum error_code read_marks(struct preparing *r, const struct named_value *const *marks)
{
    struct version *v = &r->version->v;
    enum error_code rc = read_void(r, marks[MARK_VOID]);
    if (rc == ERR_OK)
        rc = read_flag(r, MARK_ORIGINAL, marks[MARK_ORIGINAL], VERSION_IS_ORIGINAL);
    if (rc == ERR_OK)
        rc = read_refund(r, marks[MARK_REFUND]);
    if (rc == ERR_OK)
        rc = read_exchange(r, marks[MARK_EXCHANGE]);
    r->is_whole = !(v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND));
    if (rc != ERR_OK || (!marks[MARK_KEY] && r->is_whole))
        return rc;
    if (!marks[MARK_KEY])
        return error_set(
            r->err, ERR_INVALID, CODED_AROUND(reversal_needs_key, (1), "event: %s needs '%s'"),
            v->is_exchange ? "an exchange" : CODED(word_void_or_refund, "a void or a refund"),
            name_of_mark(r, MARK_KEY));
    v->updated = prepare_sent(r->event, r->rules);
    if (marks[MARK_UPDATED])
        rc = read_updated(r, marks[MARK_UPDATED]);
    if (rc == ERR_OK && marks[MARK_SEQ])
        rc = prepare_leave_out(r, read_seq(r, marks[MARK_SEQ]));
    if (rc == ERR_OK && r->is_whole && !is_false(marks[MARK_EARN_AGAIN]))
        rc = read_id(r, MARK_EARN_AGAIN, marks[MARK_EARN_AGAIN], &r->version->earn_again);
    return rc == ERR_OK ? read_key(r, marks[MARK_KEY]) : rc;
}

enum error_code version_begin(struct preparing *r)
{
    const struct event_message *e = r->event;
    const struct named_value *marks[MARKS + 1] = {NULL};
    bool has_ts = e->time.len > 0 || (e->ts != 0 && !prepare_is_stamped(e));
    r->version = arena_alloc(r->arena, sizeof *r->version);
    if (!r->version)
        return error_set(r->err, ERR_NOMEM, "event");
    r->version->n_counters = 0;
    r->version->gifts = (struct buf){0};
    r->version->has_stray_exchange = false;
    r->version->earn_again = bytes_of(NULL, 0);
    if (r->declared->key)
        r->version->key_name =
            bytes_of_str(schema_any_field_by_id(r->declared, r->declared->key)->name);
    r->version->v = (struct version){.flags = has_ts ? VERSION_IS_DATED : 0,
                                     .ts = r->ts,
                                     .day = r->day,
                                     .source = schema_trimmed(e->source)};
    for (size_t i = 0; i < e->n_fields && r->declared->key; i++) {
        if (!value_is_blank(&e->fields[i]))
            marks[mark_of(r, e->fields[i].name)] = &e->fields[i];
    }
    enum error_code rc = read_marks(r, marks);
    if (r->key.len == 0) {
        r->version->v.flags = VERSION_IS_PLAIN;
        r->version->v.updated = r->ts * 1000;
        r->version->v.seq = 0;
    }
    r->version->v.is_extended = r->key.len > 0;
    r->version->v.is_patch =
        r->version->v.is_extended && r->rules->makes_patches && !r->declared->is_built_in;
    r->version->v.corrects = r->version->v.is_patch && !is_false(marks[MARK_CORRECTS]);
    r->version->v.is_confined = r->version->v.is_patch && r->rules->is_confined;
    r->version->v.is_wide =
        r->version->v.is_extended &&
        (r->declared->n_fields > EVENT_FIELDS_FORMER_MAX ||
         (r->declared->lines && r->declared[1].n_fields > EVENT_FIELDS_FORMER_MAX));
    return rc;
}

/* --- counters --- */

static enum error_code add_counter(struct preparing *r, const struct record_counter *c,
                                   size_t *place)
{
    struct drafted_version *d = r->version;
    size_t at = 0;
    while (at < d->n_counters &&
           (d->counters[at].id < c->id ||
            (d->counters[at].id == c->id && d->counters[at].is_spent < c->is_spent)))
        at++;
    struct record_counter *next = &d->counters[at];
    *place = at;
    if (at < d->n_counters && next->id == c->id && next->is_spent == c->is_spent) {
        assert(!c->is_earned && !next->is_earned);
        next->amount = int64_add_saturating(next->amount, c->amount);
        return ERR_OK;
    }
    if (d->n_counters == RECORD_COUNTERS_MAX)
        return error_set(r->err, ERR_TOO_LARGE, "counters: an event with history takes at most %d",
                         RECORD_COUNTERS_MAX);
    memmove(next + 1, next, (d->n_counters++ - at) * sizeof *c);
    *next = *c;
    return ERR_OK;
}

/* With `pending_from: earned`, the days count from the version's change. They are stored as days
 * after its own day, because shards have no time zone. */
static uint16_t pending_days_of(const struct preparing *r, const struct schema_trait *t,
                                int64_t days)
{
    const struct version *v = &r->version->v;
    if (!t->waits_from_earned || days == 0)
        return (uint16_t)days;
    int32_t delay = clock_day_of_ms(v->updated / 1000) - r->day;
    if (delay > 0 || !(v->flags & VERSION_IS_DATED))
        days += delay;
    return (uint16_t)(days < 0 ? 0 : days > UINT16_MAX ? UINT16_MAX : days);
}

enum error_code version_add_counter(struct preparing *r, const struct schema_trait *t,
                                    int64_t amount, bool is_in_spend)
{
    size_t place;
    struct record_counter c = {
        .id = t->id,
        .is_spent = is_in_spend || (amount < 0 && !(r->version->v.flags & VERSION_IS_REFUND)),
        .amount = wide_bounded(amount < 0 ? -(wide_t)amount : amount),
        .expires = t->expires};
    if (!c.is_spent && r->is_whole && r->version->v.is_extended) {
        c.pending_days = pending_days_of(r, t, points_pending_days(r, t));
        c.last_day = points_last_day(r, t);
        c.has_last_day = c.last_day != 0;
    }
    return add_counter(r, &c, &place);
}

enum error_code version_add_earned(struct preparing *r, const struct schema_trait *t, size_t *place)
{
    struct record_counter c = {.id = t->id,
                               .expires = t->expires,
                               .is_earned = true,
                               .pending_days = pending_days_of(r, t, t->pending_days)};
    return add_counter(r, &c, place);
}

/* --- digests --- */

static uint64_t mix(uint64_t hash, uint64_t more)
{
    return hash_u64(hash_u64(hash) + more);
}

/* A gateway's correction of a time differs from one attempt to the next. */
static uint64_t as_sent(const struct preparing *r, msec_t ms)
{
    return (uint64_t)(ms == r->ts && r->event->sender_ts ? r->event->sender_ts : ms);
}

/* Leaves out what a copy may differ in: its source, its time of sending, and the schema's rates
 * and rules. */
static uint64_t digest_of_version(const struct preparing *r)
{
    const struct version *v = &r->version->v;
    const struct bytes parts[] = {r->key, v->refund_id, v->currency, v->fields, v->lines};
    uint64_t hash = mix(r->declared->id, v->flags);
    hash = mix(hash, v->flags & VERSION_IS_DATED ? as_sent(r, v->ts) : 0);
    hash = mix(hash, v->flags & VERSION_HAS_UPDATED ? as_sent(r, v->updated / 1000) * 1000 : 0);
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        hash = mix(hash, hash64(parts[i]));
    for (size_t i = 0; i < r->version->n_counters; i++) {
        const struct record_counter *c = &r->version->counters[i];
        if (!c->is_earned)
            hash = mix(mix(hash, (uint64_t)c->id << 1 | c->is_spent), (uint64_t)c->amount);
        if (c->has_last_day)
            hash = mix(hash, (uint64_t)c->last_day);
    }
    if (v->seq || v->is_exchange)
        hash = mix(mix(hash, v->seq), v->is_exchange);
    if (v->is_removed)
        hash = mix(hash, VERSION_IS_VOID);
    for (size_t i = 0; v->uses.len > 0 && i < r->event->n_coupons; i++)
        hash += hash64(r->event->coupons[i]); /* in any order */
    return hash;
}

static uint64_t digest_of_texts(uint64_t seed, const struct bytes *texts, size_t n)
{
    uint64_t sum = seed;
    for (size_t i = 0; i < n; i++)
        sum += mix(seed, hash64(texts[i]));
    return sum;
}

static uint64_t digest_of_values(uint64_t seed, const struct named_value *values, size_t n)
{
    uint64_t sum = 0;
    for (const struct named_value *v = values; v && v < values + n; v++) {
        uint64_t real;
        memcpy(&real, &v->real, sizeof real);
        uint64_t hash = mix(mix(mix(hash64(v->name), seed + v->type), (uint64_t)v->integer), real);
        sum += digest_of_texts(mix(hash, hash64(v->text)), v->list, v->n_list);
    }
    return sum;
}

/* The scope within which the key is the message's id. A message is a copy only if its traits and
 * tags are the same too. A refused spend stays refused, so another attempt has another id. */
static uint64_t scope_of(const struct preparing *r)
{
    const struct event_message *e = r->event;
    uint64_t sum = digest_of_texts(1, e->tags_add, e->n_tags_add) +
                   digest_of_texts(2, e->tags_remove, e->n_tags_remove) +
                   digest_of_texts(3, &e->message_id, r->n_bookings > 0) +
                   digest_of_texts(4, e->traits_replace, e->n_traits_replace) +
                   digest_of_values(0, e->traits, e->n_traits) +
                   digest_of_values(16, e->traits_remove, e->n_traits_remove);
    for (size_t i = 0; i < e->n_current; i++)
        sum += mix(hash64(e->current[i].ns), hash64(e->current[i].value));
    if (e->coupon.len > 0 && r->schema->coupons && !r->rules->bars_coupons)
        sum += digest_of_texts(5, &e->coupon, 1);
    if (event_has_grant(e) && r->schema->grants && !r->rules->bars_grant)
        sum += digest_of_texts(mix(e->grant_days, e->grant_months),
                               (struct bytes[]){e->grant_level, e->grant_card, e->grant_until}, 3);
    /* Both sides of an unlink keep a step's message id, but only one keeps its record. So only the
     * person's sheet may tell that a step which is sent anew is a copy. */
    if (schema_is_of_steps(r->schema, r->declared))
        sum += (uint64_t)r->version->v.updated;
    if (r->version->earn_again.len > 0)
        sum += hash64(r->version->earn_again);
    return mix(r->version->v.digest, sum);
}

/* --- the version --- */

static void drop_signs(struct record_values v)
{
    for (size_t i = 0; i < v.n; i++)
        v.items[i].number = v.items[i].number < 0 ? -v.items[i].number : v.items[i].number;
}

/* Adds what the arithmetic of an extended version needs. None of it is in the digest. */
static void extend(struct preparing *r, const struct event_values *values)
{
    struct version *v = &r->version->v;
    if (v->flags & VERSION_IS_VOID)
        v->void_day = clock_day_of_ms(v->updated / 1000);
    if ((v->flags & VERSION_IS_REFUND) && (v->flags & VERSION_HAS_UPDATED) &&
        !(v->flags & VERSION_IS_DATED)) {
        v->ts = v->updated / 1000; /* or an old refund would count on the day of its import */
        v->day = clock_day_of_ms(v->ts);
    }
    if (!r->is_whole)
        return;
    v->keeps =
        (uint8_t)(r->event->keeps & ~(values->n_lines > 0 ? (unsigned)EVENT_KEEPS_LINES : 0U));
    v->charges = earn_rules_charges(r->declared, values->fields);
    for (size_t i = 0; values->derived >> i; i++) {
        if (values->derived >> i & 1)
            v->from_lines |= 1U << (record_values_find(values->fields, r->declared->fields[i].id) -
                                    values->fields.items);
    }
}

/* `parts` has the terms so far. The version borrows from it. */
static void put_parts(struct preparing *r, const struct event_values *values, struct buf *parts)
{
    struct version *v = &r->version->v;
    bool is_unsigned = (v->flags & VERSION_IS_REFUND) && !v->is_exchange;
    size_t fields_at = parts->len;
    for (size_t i = 0; i <= values->n_lines && is_unsigned; i++)
        drop_signs(i ? values->lines[i - 1] : values->fields);
    if (values->fields.n > 0)
        record_values_put(parts, values->fields);
    size_t lines_at = parts->len;
    if (values->n_lines > 0) {
        buf_put_u32(parts, r->declared->lines);
        buf_put_varint(parts, values->n_lines);
    }
    for (size_t i = 0; i < values->n_lines; i++)
        record_values_put(parts, values->lines[i]);
    size_t counters_at = parts->len;
    for (size_t i = 0; i < r->version->n_counters; i++)
        record_counter_put(parts, &r->version->counters[i]);
    v->terms = bytes_of(parts->data, fields_at);
    v->fields = bytes_of(parts->data + fields_at, lines_at - fields_at);
    v->lines = bytes_of(parts->data + lines_at, counters_at - lines_at);
    v->counters = bytes_of(parts->data + counters_at, parts->len - counters_at);
}

/* The other parts of a version that lacks a figure may not fit the stored figure. As a backdated
 * original, it counts only until there is a complete version. Its digest keeps the
 * flags and the time that it came with. */
static enum error_code rank_last(struct preparing *r)
{
    if (r->n_bookings > 0)
        return error_set(r->err, ERR_INVALID,
                         CODED(spend_record_unreadable,
                               "spend: its record has a counter or an amount that cannot be read; "
                               "correct that, and send the event again"));
    version_backdate(&r->version->v);
    r->version->v.digest = mix(r->version->v.digest, 1);
    return prepare_leave_out(
        r, error_set(r->err, ERR_INVALID,
                     CODED(version_incomplete,
                           "event: this version of '%s' lacks a figure, so it does not replace a "
                           "complete one; correct it, and send it again"),
                     r->declared->name));
}

/* Tells a retry from a return to an earlier version. A table's row, which has that bit of `keeps`,
 * has the same id in every export. */
static uint32_t sender_of(const struct preparing *r)
{
    const struct version *v = &r->version->v;
    if ((v->flags & (VERSION_HAS_UPDATED | VERSION_IS_ORIGINAL | VERSION_IS_VOID)) ||
        (r->event->keeps & EVENT_KEEPS_OTHER_SPENDS) || !has_message_id(r))
        return 0;
    return (uint32_t)hash64(r->event->message_id) | 1;
}

enum error_code version_finish(struct preparing *r, const struct event_values *values,
                               struct saga_ingest *out)
{
    enum { USUAL_BYTES = 512 };
    struct version *v = &r->version->v;
    struct record_message message = {.event = r->declared->id, .key = r->key};
    struct buf parts = {0}, uses = {0}, notes = {0}, encoded = {0};
    enum error_code rc = ERR_OK;
    (void)buf_reserve(&parts, USUAL_BYTES);
    (void)buf_reserve(&encoded, USUAL_BYTES);
    if (v->is_extended)
        extend(r, values);
    const uint64_t removed = v->is_patch && r->is_whole ? patch_finish(r, values, &notes) : 0;
    v->sender = v->is_patch ? sender_of(r) : 0;
    if (v->is_extended && r->declared->n_earn > 0)
        rc = prepare_terms(r, values, &parts);
    put_parts(r, values, &parts);
    v->gifts = buf_bytes(&r->version->gifts);
    if (r->event->n_coupons > 0 && r->schema->coupons && r->is_whole)
        issued_put_uses(r, values, &uses);
    v->uses = buf_bytes(&uses);
    /* A refund without a currency is in that of its order, so it must say if it has the schema's.
     */
    if ((v->flags & VERSION_IS_REFUND) ||
        !bytes_equal(values->currency, bytes_of_str(r->schema->currency)))
        v->currency = values->currency;
    v->rate = values->rate;
    if (rc == ERR_OK && r->key.len > 0) {
        v->digest = digest_of_version(r) + removed;
        rc = r->is_whole && r->is_incomplete ? rank_last(r) : ERR_OK;
        message.plain_message = has_message_id(r) ? hash64_seed(out->message_id, out->scope) : 0;
        out->message_id = r->key;
        out->scope = scope_of(r);
        out->is_backfill |= v->is_removed; /* nobody has done anything, so nobody enters */
        out->earns_again = r->version->earn_again.len > 0;
    }
    message.version = *v;
    record_message_encode(&message, &encoded);
    out->record = arena_copy(r->arena, buf_bytes(&encoded));
    buf_free(&r->version->gifts);
    buf_free(&uses);
    buf_free(&notes);
    buf_free(&parts);
    buf_free(&encoded);
    return out->record.data ? rc : error_set(r->err, ERR_NOMEM, "event");
}
