#include <formats/sidebar.h>

#include <base/coded.h>
#include <formats/history.h>
#include <formats/statement.h>
#include <proto/sidebar.h>

static void emit_measures(struct emit *e, const struct oneid_sidebar *s)
{
    emit_object(e, "measures");
    for (size_t i = 0; i < s->n_values; i++) {
        const struct oneid_value *v = &s->values[i]->value;
        if (s->values[i]->is_boolean)
            emit_bool(e, v->name, v->integer != 0);
        else
            emit_value(e, v->name, v);
    }
    emit_end(e);
}

static void emit_segments(struct emit *e, const struct oneid_sidebar *s)
{
    emit_array(e, "segments");
    for (size_t i = 0; i < s->n_segments; i++)
        emit_string(e, NULL, s->segments[i]);
    emit_end(e);
}

static void emit_histories(struct emit *e, const struct oneid_sidebar *s, const struct names *show)
{
    emit_object(e, "history");
    for (size_t i = 0; i < s->n_histories; i++) {
        const struct oneid_sidebar_history *h = s->histories[i];
        emit_object(e, h->event ? h->event : "*");
        if (h->page->currency)
            emit_string(e, "currency", h->page->currency);
        emit_array(e, "items");
        history_emit_items(e, h->page, show);
        history_emit_end(e, h->cursor);
    }
    emit_end(e);
}

static void emit_unless_null(struct emit *e, const char *key, const char *text)
{
    if (text)
        emit_string(e, key, text);
}

static void emit_issued(struct emit *e, const struct oneid_issued_coupon *c)
{
    emit_string(e, "number", c->number);
    emit_unless_null(e, "title", c->title);
    emit_unless_null(e, "gift", c->gift);
    if (c->percent > 0)
        emit_real(e, "percent", c->percent);
    if (c->min_spend > 0)
        emit_real(e, "min_spend", c->min_spend);
    emit_string(e, "first_day", c->first_day);
    emit_string(e, "state", c->state);
    emit_string(e, "cause", c->cause);
    emit_unless_null(e, "cause_name", c->cause_name);
    emit_integer(e, "issued", c->issued_ms);
    if (c->used_ms == 0)
        return;
    emit_object(e, "use");
    emit_integer(e, "ts", c->used_ms);
    emit_unless_null(e, "order", c->order);
    emit_unless_null(e, "shop", c->shop);
    emit_end(e);
}

void sidebar_emit_coupon(struct emit *e, const char *key, const struct oneid_sidebar_coupon *c)
{
    emit_object(e, key);
    emit_string(e, "name", c->name);
    emit_integer(e, "amount", c->amount);
    emit_unless_null(e, "last_day", c->last_day);
    if (c->value > 0)
        emit_real(e, "value", c->value);
    if (c->issued)
        emit_issued(e, c->issued);
    emit_end(e);
}

static void emit_coupons(struct emit *e, const struct oneid_sidebar *s)
{
    emit_array(e, "coupons");
    for (size_t i = 0; i < s->n_coupons; i++)
        sidebar_emit_coupon(e, NULL, s->coupons[i]);
    emit_end(e);
}

/* The keys of a list of notes, and of a note's name and text. */
struct note_keys {
    const char *list, *name, *text;
};
static const struct note_keys UNKNOWN_FIELDS = {"unknown_fields", "field", "suggestion"};
static const struct note_keys FAILED_FIELDS = {"failed_fields", "field", "reason"};
static const struct note_keys FAILED_SEGMENTS = {"failed_segments", "segment", "reason"};

static void emit_notes(struct emit *e, const struct note_keys *keys,
                       const struct oneid_sidebar_note *const *notes, size_t n)
{
    if (n == 0)
        return;
    emit_array(e, keys->list);
    for (size_t i = 0; i < n; i++) {
        emit_object(e, NULL);
        emit_string(e, keys->name, notes[i]->name);
        if (notes[i]->text)
            emit_string(e, keys->text, notes[i]->text);
        emit_end(e);
    }
    emit_end(e);
}

void sidebar_emit(struct emit *e, const struct oneid_sidebar *s, const struct names *fields,
                  const struct names *show)
{
    profile_emit(e, s->profile, fields);
    if (s->n_values > 0)
        emit_measures(e, s);
    if (s->has_segments)
        emit_segments(e, s);
    if (s->n_histories > 0)
        emit_histories(e, s, show);
    if (s->statement)
        statement_emit(e, "statement", s->statement, show);
    if (s->has_coupons)
        emit_coupons(e, s);
    emit_notes(e, &UNKNOWN_FIELDS, s->unknown_fields, s->n_unknown_fields);
    emit_notes(e, &FAILED_FIELDS, s->failed_fields, s->n_failed_fields);
    emit_notes(e, &FAILED_SEGMENTS, s->failed_segments, s->n_failed_segments);
}
