#include "points.h"
#include "preparing.h"

#include <base/birthday.h>
#include <base/hash.h>
#include <base/iso_time.h>
#include <cluster/levels.h>
#include <cluster/walk_in.h>
#include <formats/harmless.h>
#include <prepare/hashes.h>
#include <proto/facts.h>

#include <ctype.h>
#include <math.h>
#include <string.h>

enum { FACTS_USUAL_BYTES = 512 }; /* preallocated: growing would cost more than filling */

/* --- identities --- */

struct candidate {
    struct identity id;
    const struct schema_namespace *ns;
};

static bool is_stronger(const struct candidate *x, const struct candidate *y)
{
    if (x->ns->is_walk_in != y->ns->is_walk_in)
        return y->ns->is_walk_in;
    if (x->ns->bridges != y->ns->bridges)
        return x->ns->bridges;
    return x->ns->priority < y->ns->priority;
}

/* Inserts after candidates of equal strength. Nearly all events have one to three identities. */
static void insert_by_strength(struct candidate *c, size_t n, struct candidate fresh)
{
    size_t at = n;
    for (; at > 0 && is_stronger(&fresh, &c[at - 1]); at--)
        c[at] = c[at - 1];
    c[at] = fresh;
}

static bool is_known(const struct candidate *c, size_t n, struct identity id)
{
    for (size_t i = 0; i < n; i++) {
        if (identity_equal(c[i].id, id))
            return true;
    }
    return false;
}

/* A value that is too long or not UTF-8 is omitted: a truncated value might be another identity. */
static struct skip refused(const struct schema_namespace *ns, struct bytes value,
                           enum identity_verdict verdict)
{
    bool nobody = verdict == IDENTITY_BLOCKED || verdict == IDENTITY_EMPTY;
    if (value.len > IDENTITY_VALUE_MAX || verdict == IDENTITY_NOT_UTF8)
        value = bytes_of(NULL, 0);
    return (struct skip){.id = {ns->id, value},
                         .reason = nobody ? REFUSAL_BLOCKED : REFUSAL_BAD_VALUE};
}

/* A replacement character means that characters were lost, so two values may have become equal. */
static bool has_replacement_char(struct bytes value)
{
    for (size_t i = 0; i + 2 < value.len; i++) { /* U+FFFD */
        if (value.data[i] == 0xEF && value.data[i + 1] == 0xBF && value.data[i + 2] == 0xBD)
            return true;
    }
    return false;
}

static enum identity_verdict normalize(struct preparing *r, const struct schema_namespace *ns,
                                       struct bytes value, struct bytes *out)
{
    if (walk_in_is(value))
        return IDENTITY_BLOCKED;
    if (has_replacement_char(value))
        return IDENTITY_BAD_FORM;
    enum identity_verdict verdict = schema_normalize(ns, value, r->arena, out);
    if (verdict == IDENTITY_OK && ns->hash &&
        hashes_block(r->rules->hashers, (struct identity){ns->id, *out}))
        return IDENTITY_BLOCKED;
    return verdict;
}

static enum error_code sort_identities(struct preparing *r, struct candidate *c, size_t *n,
                                       struct skip *skips, size_t *n_skips)
{
    const struct event_message *e = r->event;
    for (size_t i = 0; i < e->n_ids; i++) {
        const struct named_identity *in = &e->ids[i];
        const struct schema_namespace *ns = schema_namespace_by_name(r->schema, in->ns);
        if (!ns) {
            enum error_code rc = prepare_leave_out(
                r, error_set(r->err, ERR_UNKNOWN_NAME,
                             CODED(event_unknown_namespace, "ids: unknown namespace '%s'"),
                             prepare_show(in->ns).text));
            if (rc != ERR_OK)
                return rc;
            continue;
        }
        if (ns->hash && hashes_require(r->rules->hashers, ns->id, r->err) != ERR_OK)
            return ERR_UNAVAILABLE;
        struct bytes value = {0};
        enum identity_verdict verdict = normalize(r, ns, in->value, &value);
        if (verdict != IDENTITY_OK) {
            if (in->value.len > 0) /* an empty value has nothing that could be listed */
                skips[(*n_skips)++] = refused(ns, in->value, verdict);
            continue;
        }
        struct identity id = {ns->id, value};
        if (!is_known(c, *n, id))
            insert_by_strength(c, (*n)++, (struct candidate){id, ns});
    }
    return ERR_OK;
}

/* Explains why the first identity with a known namespace is unusable. */
static enum error_code no_identity(struct preparing *r)
{
    const struct event_message *e = r->event;
    struct bytes value;
    for (size_t i = 0; i < e->n_ids; i++) {
        const struct schema_namespace *ns = schema_namespace_by_name(r->schema, e->ids[i].ns);
        if (ns)
            return error_set(r->err, ERR_NO_IDENTITY,
                             CODED_AROUND(no_usable_value, (3),
                                          "ids: none of the %zu can be used; the value of '%s' %s"),
                             e->n_ids, ns->name,
                             identity_verdict_text(normalize(r, ns, e->ids[i].value, &value)));
    }
    return error_set(
        r->err, ERR_NO_IDENTITY,
        CODED(no_usable_namespace, "ids: none of the %zu can be used; unknown namespace '%s'"),
        e->n_ids, prepare_show(e->ids[0].ns).text);
}

static enum error_code prepare_ids(struct preparing *r, struct saga_ingest *out)
{
    const struct event_message *e = r->event;
    struct error *err = r->err;
    if (e->n_ids == 0)
        return error_set(err, ERR_NO_IDENTITY,
                         CODED(identity_needed, "ids: at least one identity is expected"));
    if (e->n_ids > EVENT_IDENTITIES_MAX)
        return error_set(
            err, ERR_TOO_LARGE,
            CODED(event_too_many_identities, "ids: %zu identities, at most %d are allowed"),
            e->n_ids, EVENT_IDENTITIES_MAX);
    struct candidate c[EVENT_IDENTITIES_MAX];
    size_t n = 0;
    struct skip *skips = arena_alloc(r->arena, e->n_ids * sizeof *skips);
    struct identity *ids = arena_alloc(r->arena, e->n_ids * sizeof *ids);
    if (!skips || !ids)
        return error_set(err, ERR_NOMEM, "event");
    enum error_code rc = sort_identities(r, c, &n, skips, &out->n_skips);
    if (rc != ERR_OK)
        return rc;
    if (n == 0)
        return no_identity(r);
    for (size_t i = 0; i < n; i++) {
        ids[i] = c[i].id;
        out->n_bridging += c[i].ns->bridges && !c[i].ns->is_walk_in;
        out->n_receipts += c[i].ns->is_walk_in;
    }
    out->ids = ids;
    out->n_ids = n;
    out->skips = skips;
    return r->rules->hashers ? hashes_add(r->rules->hashers, r->arena, out, err) : ERR_OK;
}

enum error_code prepare_identity(const struct named_identity *i, const struct schema *schema,
                                 struct arena *arena, struct identity *out, struct error *err)
{
    const struct schema_namespace *ns = schema_namespace_by_name(schema, i->ns);
    if (!ns)
        return error_set(err, ERR_UNKNOWN_NAME, CODED(unknown_namespace, "unknown namespace '%s'"),
                         prepare_show(i->ns).text);
    out->ns = ns->id;
    enum identity_verdict verdict = schema_normalize(ns, i->value, arena, &out->value);
    if (verdict != IDENTITY_OK)
        return error_set(err, ERR_INVALID,
                         CODED_AROUND(unusable_identity, (2), "the value of namespace '%s' %s"),
                         ns->name, identity_verdict_text(verdict));
    return ERR_OK;
}

/* --- facts --- */

static bool day_of(const struct schema_trait *t, const struct named_value *v, int64_t *out)
{
    int32_t day;
    if (v->type != VALUE_TEXT)
        return false;
    struct bytes text = text_trim(v->text);
    if (!iso_time_parse_day(text, &day) && !(t->is_birthday && birthday_parse(text, &day)))
        return false;
    *out = day;
    return true;
}

/* True if the text begins like a date or a birthday, but the calendar has no such day. */
static bool is_impossible_day(struct bytes text)
{
    static const char *const FORMS[] = {"0000-00-00", "--00-00", "lunar:0000-00-00",
                                        "lunar:--00-00"};
    int32_t day;
    for (size_t i = 0; i < sizeof FORMS / sizeof *FORMS; i++) {
        size_t n = 0, len = strlen(FORMS[i]);
        while (n < len && n < text.len &&
               FORMS[i][n] == (isdigit(text.data[n]) ? '0' : text.data[n]))
            n++;
        if (n == len)
            return !birthday_parse(bytes_of(text.data, len), &day);
    }
    return false;
}

static const char *expected_day(const struct schema_trait *t, const struct named_value *v)
{
    if (v->type == VALUE_TEXT && is_impossible_day(text_trim(v->text)))
        return !t->is_birthday
                   ? CODED(word_existing_date, "a date that exists; check its year, month and day")
                   : CODED(word_existing_birthday, "a date that exists; a birthday may also be "
                                                   "\"--MM-DD\" or begin with \"lunar:\"");
    return t->is_birthday
               ? CODED(word_birthday_form,
                       "a birthday \"YYYY-MM-DD\" or \"--MM-DD\", which may begin with \"lunar:\"")
               : CODED(word_date_form, "a date \"YYYY-MM-DD\"");
}

static struct bytes source_of(struct preparing *r)
{
    struct facts_source s = facts_source_of(schema_trimmed(r->event->source));
    return arena_copy(r->arena, bytes_of(s.id, sizeof s.id));
}

static enum error_code set_value(struct preparing *r, const struct schema_trait *t,
                                 const struct named_value *v, struct fact *f)
{
    f->type = FACT_NUMBER;
    switch (t->type) {
    case TRAIT_ENUM:
    case TRAIT_STRING:
        f->type = FACT_TEXT;
        return (t->type == TRAIT_ENUM ? value_label : value_text)(r, v, &f->text)
                   ? ERR_OK
                   : prepare_wrong_type(r, "traits", t->name, "a text of 1 to 1024 bytes of UTF-8");
    case TRAIT_DATE:
        return day_of(t, v, &f->number)
                   ? ERR_OK
                   : prepare_wrong_type(r, "traits", t->name, expected_day(t, v));
    case TRAIT_NUMBER:
        return value_number(r, v, &f->number) ? ERR_OK : prepare_no_number(r, "traits", t->name, v);
    case TRAIT_COUNTER:
        return prepare_wrong_type(
            r, "traits", t->name,
            CODED(word_counter_change, "to be changed by \"counters\": it is a counter"));
    case TRAIT_SET:
        break;
    }
    return lists_add_elements(r, t, v);
}

static enum error_code add_trait(struct preparing *r, const struct named_value *v)
{
    const struct schema_trait *t = schema_trait_by_name(r->schema, v->name);
    if (!t)
        return error_set(r->err, ERR_UNKNOWN_NAME,
                         CODED(event_unknown_trait, "traits: unknown trait '%s'"),
                         prepare_show(v->name).text);
    struct fact f = {.kind = facts_kind_of_merge(t->merge), .name = t->id, .ts = r->moment};
    if (v->type == VALUE_NULL && t->type == TRAIT_SET) {
        lists_clear(r, t);
        return ERR_OK;
    }
    if (v->type == VALUE_NULL) {
        if (t->merge != MERGE_LATEST && t->merge != MERGE_SOURCE_PRIORITY)
            return error_set(r->err, ERR_INVALID,
                             CODED(trait_not_removable,
                                   "traits: '%s' cannot be removed by null: only traits "
                                   "that merge by latest or source_priority can"),
                             t->name);
        f.type = FACT_NULL;
    } else {
        enum error_code rc = set_value(r, t, v, &f);
        if (rc != ERR_OK || t->type == TRAIT_SET)
            return rc;
    }
    if (t->merge == MERGE_SOURCE_PRIORITY)
        f.sub = source_of(r);
    facts_builder_add(&r->builder, &f);
    return ERR_OK;
}

static enum error_code read_given_level(struct preparing *r, const struct named_value *v,
                                        struct fact *out)
{
    const struct schema_trait *t = r->schema->level_rules->given;
    enum error_code rc = set_value(r, t, v, out);
    if (rc != ERR_OK || levels_can_give(r->schema, out->text))
        return rc;
    return prepare_wrong_type(r, "traits", t->name,
                              CODED(word_level_name, "the name of a level in the schema"));
}

/* Writes both traits or neither. So no later event, merge or undo pairs a level with the date of
 * another. `level` or `until` may be NULL. */
static enum error_code add_given_level(struct preparing *r, const struct named_value *level,
                                       const struct named_value *until)
{
    const struct level_rules *rules = r->schema->level_rules;
    struct fact name = {.kind = FACT_LATEST, .name = rules->given->id};
    struct fact day = {.kind = FACT_LATEST, .name = rules->given_until->id};
    if (!level)
        return error_set(
            r->err, ERR_INVALID,
            CODED(given_date_alone, "traits: '%s' belongs to a level; send '%s' with it"),
            rules->given_until->name, rules->given->name);
    enum error_code rc = level->type == VALUE_NULL ? ERR_OK : read_given_level(r, level, &name);
    if (rc == ERR_OK && name.type != FACT_NULL && until && until->type != VALUE_NULL &&
        !value_is_blank(until))
        rc = set_value(r, rules->given_until, until, &day);
    if (rc != ERR_OK)
        return error_wrap(r->err, CODED(level_not_given, "no level is given"));
    /* At one time the higher level wins. A tie would be broken for each trait alone. */
    name.ts = day.ts =
        r->moment + (r->event->order ? 0 : levels_rank_of_name(r->schema, name.text));
    facts_builder_add(&r->builder, &name);
    facts_builder_add(&r->builder, &day);
    return ERR_OK;
}

static enum error_code add_traits(struct preparing *r)
{
    const struct level_rules *rules = r->schema->level_rules;
    const bool gives = rules && rules->given;
    const struct named_value *level = NULL, *until = NULL;
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < r->event->n_traits && rc == ERR_OK; i++) {
        const struct named_value *v = &r->event->traits[i];
        if (gives && bytes_equal(v->name, bytes_of_str(rules->given->name)))
            level = v;
        else if (gives && bytes_equal(v->name, bytes_of_str(rules->given_until->name)))
            until = v;
        else
            rc = prepare_leave_value(r, v, add_trait(r, v));
    }
    return rc == ERR_OK && (level || until) ? prepare_leave_out(r, add_given_level(r, level, until))
                                            : rc;
}

/* A record's counters count from its version. `is_in_spend`: the event has it in `spend`. */
static enum error_code add_sum(struct preparing *r, const struct schema_trait *t, int64_t amount,
                               bool is_in_spend)
{
    if (r->key.len == 0)
        facts_builder_add(&r->builder,
                          &(struct fact){.kind = FACT_SUM, .name = t->id, .number = amount});
    return r->version ? version_add_counter(r, t, amount, is_in_spend) : ERR_OK;
}

enum error_code prepare_book(struct preparing *r, const struct schema_trait *t, int64_t amount,
                             bool is_in_spend)
{
    const char *where = is_in_spend ? "spend" : "counters";
    bool is_spend = is_in_spend || (t->has_min && amount < 0 && !r->event->is_opening);
    bool is_bounded = is_spend || t->expires.months || t->pending_days;
    if (is_bounded && (amount > BOOKING_AMOUNT_MAX || amount < -BOOKING_AMOUNT_MAX))
        return prepare_wrong_type(r, where, t->name,
                                  CODED(word_bounded_points, "at most 1e12 points at a time"));
    if (amount != 0 && (r->key.len ? is_spend && r->is_whole : is_bounded || t->has_ledger)) {
        if (r->n_bookings == BOOKINGS_MAX)
            return error_set(r->err, ERR_TOO_LARGE, "%s: an event takes at most %d bookings", where,
                             BOOKINGS_MAX);
        struct booking b = points_booking(r, t, amount, is_spend);
        booking_put(&r->bookings, &b);
        r->n_bookings++;
    }
    return add_sum(r, t, amount, is_in_spend);
}

static enum error_code add_spend(struct preparing *r, const struct named_value *v)
{
    const struct schema_trait *t = schema_trait_by_name(r->schema, v->name);
    int64_t amount;
    if (!t)
        return error_set(r->err, ERR_UNKNOWN_NAME,
                         CODED(spend_unknown_counter, "spend: unknown counter '%s'"),
                         prepare_show(v->name).text);
    if (t->type != TRAIT_COUNTER)
        return error_set(r->err, ERR_INVALID,
                         CODED(spend_not_counter, "spend: '%s' is not a counter"), t->name);
    if (t == r->schema->level_by && r->schema->level_rules && r->schema->level_rules->keeps)
        return error_set(
            r->err, ERR_INVALID,
            CODED(spend_of_kept_level, "spend: '%s' decides kept levels; spend another counter"),
            t->name);
    if (!value_whole(r, v, &amount) || (amount < 0 && r->is_whole))
        return prepare_wrong_type(
            r, "spend", t->name, CODED(word_natural_number, "a whole number that is not negative"));
    return prepare_book(r, t, amount < 0 ? amount : -amount, true);
}

/* Also works on a value that is not a valid number. */
static bool has_minus(const struct named_value *v)
{
    if (v->type != VALUE_TEXT)
        return v->type == VALUE_REAL ? v->real < 0 : v->integer < 0;
    struct bytes text = text_trim(v->text);
    return text.len > 1 && text.data[0] == '-';
}

static enum error_code add_counter(struct preparing *r, const struct named_value *v)
{
    const struct schema_trait *t = schema_trait_by_name(r->schema, v->name);
    if (!t)
        return error_set(r->err, ERR_UNKNOWN_NAME,
                         CODED(event_unknown_counter, "counters: unknown trait '%s'"),
                         prepare_show(v->name).text);
    if (t->merge != MERGE_SUM)
        return error_set(r->err, ERR_INVALID,
                         CODED(event_not_counter, "counters: '%s' is not a counter"), t->name);
    if (version_removes(r, v))
        return ERR_OK;
    int64_t amount;
    enum error_code rc;
    if (t->type == TRAIT_COUNTER)
        rc = value_whole(r, v, &amount)
                 ? prepare_book(r, t, amount, false)
                 : prepare_wrong_type(r, "counters", t->name,
                                      CODED(word_a_whole_number, "a whole number"));
    else
        rc = value_number(r, v, &amount) ? add_sum(r, t, amount, false)
                                         : prepare_no_number(r, "counters", t->name, v);
    /* Tables in Python have NaN for an empty cell, and released programs send lists that way. */
    bool is_empty_cell = v->type == VALUE_REAL && isnan(v->real) && r->event->event.len == 0;
    if (rc == ERR_OK || value_is_blank(v) || is_empty_cell)
        return rc;
    prepare_lose_figure(r);
    r->is_vital |= t->has_min && has_minus(v); /* a spend: the goods would be free */
    return rc;
}

/* Moves the bookings to the arena, whatever `rc` is. */
static enum error_code finish_bookings(struct preparing *r, enum error_code rc, struct bytes *out)
{
    if (r->n_bookings == 0)
        return rc;
    *out = arena_copy(r->arena, buf_bytes(&r->bookings));
    buf_free(&r->bookings);
    return out->data ? rc : error_set(r->err, ERR_NOMEM, "event");
}

static enum error_code prepare_facts(struct preparing *r)
{
    const struct event_message *e = r->event;
    enum error_code rc = e->last_day.len > 0 ? points_read_last_day(r) : ERR_OK;
    if (rc == ERR_OK && (e->is_paid || e->keeps))
        rc = points_check_marks(r);
    if (rc == ERR_OK && e->n_traits > 0)
        rc = add_traits(r);
    for (size_t i = 0; i < e->n_spends && rc == ERR_OK; i++)
        rc = version_removes(r, &e->spends[i]) ? ERR_OK : add_spend(r, &e->spends[i]);
    for (size_t i = 0; i < e->n_counters && rc == ERR_OK; i++)
        rc = prepare_leave_value(r, &e->counters[i], add_counter(r, &e->counters[i]));
    return rc == ERR_OK ? lists_add_changes(r) : rc;
}

static enum error_code finish_facts(struct preparing *r, struct bytes *out)
{
    struct buf b = {0};
    (void)buf_reserve(&b, FACTS_USUAL_BYTES);
    if (!facts_builder_finish(&r->builder, &b)) {
        buf_free(&b);
        return error_set(r->err, ERR_NOMEM, "event");
    }
    *out = arena_copy(r->arena, buf_bytes(&b));
    bool ok = b.len == 0 || out->data;
    buf_free(&b);
    return ok ? ERR_OK : error_set(r->err, ERR_NOMEM, "event");
}

/* Reports the parts that the client itself left out, with its texts. */
static enum error_code note_ignored(struct preparing *r)
{
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < r->event->n_ignored && rc == ERR_OK; i++) {
        struct bytes what = r->event->ignored[i];
        int len = what.len < sizeof r->err->msg ? (int)what.len : (int)sizeof r->err->msg;
        rc = error_set(r->err, ERR_INVALID, "%.*s", len, (const char *)what.data);
        rc = prepare_refuses_loss(r) && !harmless_is_note(what) ? rc : prepare_pass_over(r, rc);
    }
    return rc;
}

static enum error_code check_message_id(const struct preparing *r)
{
    const struct schema_event *ev = r->declared;
    if (r->event->message_id.len == 0 && !ev && r->event->event.len > 0)
        return ERR_OK; /* it may be a record with a misspelt name, and is refused for that */
    if (r->event->message_id.len == 0 && ev && ev->key)
        return error_set(
            r->err, ERR_INVALID,
            CODED(message_id_or_key, "message_id: missing; send it, or the event's '%s'"),
            schema_any_field_by_id(ev, ev->key)->name);
    if (r->event->message_id.len == 0)
        return error_set(r->err, ERR_INVALID, CODED(message_id_missing, "message_id: missing"));
    if (schema_is_junk_message_id(r->event->message_id))
        return error_set(
            r->err, ERR_INVALID,
            CODED(message_id_rounded,
                  "message_id: it is a rounded number or stands for a missing value, so other "
                  "events would be taken for copies; send the event's own id as text"));
    return ERR_OK;
}

/* True if a second copy of the event's facts would add to the first. */
static bool has_sums(const struct preparing *r)
{
    const struct event_message *e = r->event;
    for (size_t i = 0; i < e->n_traits; i++) {
        const struct schema_trait *t = schema_trait_by_name(r->schema, e->traits[i].name);
        if (t && t->merge == MERGE_SUM)
            return true;
    }
    return e->n_counters + e->n_spends > 0 || (r->schema->built_in.len > 0 && event_has_gifts(e));
}

/* `rc` is the verdict on the event's behaviour. If the sender cannot hear of a refusal, the
 * identities and traits count alone. Sums refuse it: the message may come again and count whole. */
static enum error_code leave_out_behaviour(struct preparing *r, enum error_code rc)
{
    const struct event_message *e = r->event;
    if (rc == ERR_OK || rc == ERR_NOMEM || !e->keeps_rest || r->rules->is_strict || e->profile ||
        has_sums(r) || e->message_id.len == 0 || schema_is_junk_message_id(e->message_id))
        return rc;
    r->version = NULL;
    r->key = bytes_of(NULL, 0);
    r->is_vital = false;
    r->has_lost_behaviour = true;
    return prepare_leave_out(r, error_wrap(r->err, "only the person counts"));
}

/* A step from elsewhere would take a person past it, and a voided one would be due for ever.
 * Only a claim, whose key has a tag, is voided. */
static enum error_code check_step(const struct preparing *r)
{
    unsigned flags = r->version ? r->version->v.flags : 0;
    if (r->key.len > 0 && memchr(r->key.data, '~', r->key.len))
        flags &= ~(unsigned)VERSION_IS_VOID;
    if (r->event->profile && bytes_equal(r->event->source, bytes_of_str(STEP_SOURCE)) &&
        r->key.len > 0 && !(flags & (VERSION_IS_VOID | VERSION_IS_REFUND)))
        return ERR_OK;
    return error_set(r->err, ERR_UNKNOWN_NAME,
                     CODED(event_built_in, "event: '%s' is built in, and only automations record "
                                           "it; declare an event of another name"),
                     r->declared->name);
}

static enum error_code prepare_parts(struct preparing *r, struct saga_ingest *out)
{
    enum error_code rc = note_ignored(r);
    if (rc == ERR_OK && !out->profile)
        rc = prepare_ids(r, out);
    if (rc == ERR_OK)
        rc = prepare_facts(r);
    if (rc == ERR_OK && event_has_gifts(r->event))
        rc = prepare_gifts(r, out);
    if (rc == ERR_OK && r->event->coupon_action)
        rc = issued_finish_action(r, out);
    if (rc == ERR_OK && r->event->event.len > 0 && !r->has_lost_behaviour)
        rc = r->declared ? leave_out_behaviour(r, prepare_behaviour(r, out))
                         : error_set(r->err, ERR_UNKNOWN_NAME,
                                     CODED(unknown_event, "event: unknown event '%s'"),
                                     prepare_show(r->event->event).text);
    else if (rc == ERR_OK && r->schema->has_coupons)
        prepare_judge_coupons(r, NULL);
    if (rc == ERR_OK && r->event->is_list_row)
        cells_add(r, out);
    if (rc == ERR_OK) /* only now, because the behaviour may earn points */
        rc = finish_facts(r, &out->facts);
    return finish_bookings(r, rc, &out->bookings);
}

/* An old list does not say when its phones were in use, unless it calls one current, or has
 * balances with the time of their export. */
static bool is_undated_history(const struct event_message *e)
{
    bool has_time = e->time.len > 0 ||
                    (e->ts != 0 && !prepare_is_stamped(e) && !e->spares_erased && !e->is_opening);
    return e->is_backfill && !has_time && e->n_current == 0;
}

/* A table's balance counts once for good, also from a source whose ids begin anew each day. */
static bool has_lasting_id(const struct event_message *e)
{
    const size_t n = strlen(OPENING_ID_PREFIX);
    return e->message_id.len > n && memcmp(e->message_id.data, OPENING_ID_PREFIX, n) == 0;
}

enum error_code prepare_event(const struct event_message *e, const struct prepare_rules *rules,
                              struct arena *arena, struct saga_ingest *out, uint32_t *n_ignored,
                              struct error *err)
{
    struct preparing r = {.event = e,
                          .rules = rules,
                          .schema = rules->schema,
                          .arena = arena,
                          .is_whole = true,
                          .err = err};
    *out = (struct saga_ingest){.message_id = e->message_id,
                                .source = schema_trimmed(e->source),
                                .profile = e->profile,
                                .import = e->import,
                                .is_backfill = e->is_backfill,
                                .is_undated = is_undated_history(e),
                                .adds_balance = e->adds_balance,
                                .is_opening = e->is_opening};
    facts_builder_init(&r.builder, arena);
    enum error_code rc = prepare_time(e, rules, &r.ts, err);
    *n_ignored = 0;
    if (rc == ERR_OK && e->adds_balance && !e->is_opening)
        rc = error_set(err, ERR_INVALID,
                       "adds_balance: it is for opening balances; set is_opening too");
    if (rc != ERR_OK)
        return rc;
    out->ts = r.ts;
    out->day = r.day = clock_day_of_ms(r.ts);
    if (schema_source_numbers_events(r.schema, e->source) && !has_lasting_id(e))
        out->scope = hash64_seed(e->source,
                                 (uint64_t)(e->sender_ts ? clock_day_of_ms(e->sender_ts) : r.day));
    r.moment = r.ts * MOMENTS_A_MS + (e->order ? e->order - 1 : 0);
    const struct schema_event *ev = e->event.len ? schema_event_by_name(r.schema, e->event) : NULL;
    r.declared = ev && !ev->parent ? ev : NULL;
    if (r.declared && (ev->history_days || ev->lines))
        rc = leave_out_behaviour(&r, version_begin(&r));
    if (rc == ERR_OK && ev && (schema_is_of_steps(r.schema, ev) || ev == r.schema->messages))
        rc = check_step(&r);
    else if (rc == ERR_OK && ev && ev->is_built_in)
        rc = error_set(err, ERR_UNKNOWN_NAME,
                       CODED(event_of_gifts, "event: '%s' is built in; to give a coupon or a "
                                             "grant, send the key \"coupon\" or \"grant\""),
                       ev->name);
    if (rc == ERR_OK && r.key.len == 0)
        rc = check_message_id(&r);
    if (rc == ERR_OK && e->coupon_action)
        rc = issued_begin_action(&r, out);
    if (rc == ERR_OK)
        rc = prepare_parts(&r, out);
    if (r.has_lost_behaviour) /* the whole message must not be taken for a copy of this part */
        out->scope = hash64_seed(bytes_of_str("only the person"), out->scope);
    *n_ignored = r.n_ignored;
    return rc == ERR_OK ? consent_finish(&r, out) : rc;
}

/* --- keeping --- */

static size_t kept_bytes(const struct saga_ingest *in)
{
    size_t n = in->n_ids * (sizeof *in->ids + sizeof *in->hints) + in->n_skips * sizeof *in->skips +
               in->message_id.len + in->source.len + in->facts.len + in->behaviour.len +
               in->bookings.len + in->record.len + in->gifts.len + (in->origins ? in->n_ids : 0);
    for (size_t i = 0; i < in->n_ids; i++)
        n += in->ids[i].value.len;
    for (size_t i = 0; i < in->n_skips; i++)
        n += in->skips[i].id.value.len;
    return n;
}

static void *keep(uint8_t **at, const void *data, size_t len)
{
    uint8_t *kept = *at;
    if (len > 0)
        memcpy(kept, data, len);
    *at += len;
    return kept;
}

static struct bytes keep_bytes(uint8_t **at, struct bytes b)
{
    return bytes_of(keep(at, b.data, b.len), b.len);
}

one_id *prepare_keep(struct saga_ingest *in, struct arena *arena)
{
    uint8_t *at = arena_alloc(arena, kept_bytes(in));
    if (!at)
        return NULL;
    one_id *hints = (one_id *)(void *)at;
    at += in->n_ids * sizeof *hints;
    struct identity *ids = keep(&at, in->ids, in->n_ids * sizeof *ids);
    struct skip *skips = keep(&at, in->skips, in->n_skips * sizeof *skips);
    for (size_t i = 0; i < in->n_ids; i++)
        ids[i].value = keep_bytes(&at, ids[i].value);
    for (size_t i = 0; i < in->n_skips; i++)
        skips[i].id.value = keep_bytes(&at, skips[i].id.value);
    in->message_id = keep_bytes(&at, in->message_id);
    in->source = keep_bytes(&at, in->source);
    in->facts = keep_bytes(&at, in->facts);
    in->behaviour = keep_bytes(&at, in->behaviour);
    in->bookings = keep_bytes(&at, in->bookings);
    in->record = keep_bytes(&at, in->record);
    in->gifts = keep_bytes(&at, in->gifts);
    if (in->origins)
        in->origins = keep(&at, in->origins, in->n_ids);
    in->ids = ids;
    in->skips = skips;
    in->hints = hints;
    return hints;
}
