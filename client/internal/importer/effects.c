#include <importer/effects.h>

#include <proto/doubt.h>

#include <stdio.h>

/* --- one row --- */

static void take_overruled(struct effects_row *row, const struct oneid_effect *e)
{
    buf_reset(&row->overruled);
    for (size_t i = 0; i < e->n_overruled; i++)
        buf_put(&row->overruled, e->overruled[i], strlen(e->overruled[i]) + 1);
}

void effects_row_begin(struct effects_row *row, uint64_t line, const struct oneid_effect *e)
{
    row->is_taken = true;
    row->is_told = e != NULL;
    if (!e)
        return;
    size_t len = e->key.len < RECORD_KEY_MAX ? e->key.len : RECORD_KEY_MAX;
    if (len > 0)
        memcpy(row->order.key, e->key.data, len);
    row->order.key[len] = '\0';
    for (char *at = row->order.key; (at = strchr(at, KEY_SEPARATOR));)
        *at = ' ';
    row->order.line = line;
    row->order.before = e->amount_before;
    row->order.after = e->amount_after;
    row->stood = e->stood;
    row->stands = e->stands;
    row->is_moved = e->is_moved;
    row->differs = e->differs;
    row->new_people = e->new_people;
    row->merges = e->merges;
    take_overruled(row, e);
}

/* Another row may change the order between two messages, so only the refund's own change is added.
 */
void effects_row_add(struct effects_row *row, const struct oneid_effect *e)
{
    row->new_people += e->new_people;
    row->merges += e->merges;
    if (e->key.len == 0) {
        take_overruled(row, e);
        return;
    }
    row->order.after = wide_bounded((wide_t)row->order.after + e->amount_after - e->amount_before);
    row->stands = e->stood == e->stands ? row->stands : e->stands;
    row->differs = row->differs || e->differs;
}

void effects_row_close(struct effects_row *row)
{
    buf_free(&row->overruled);
}

/* --- all rows --- */

/* Answers come in any order. */
static void add(struct effects_tally *t, const struct effects_example *x)
{
    size_t at = t->n_first;
    t->rows++;
    t->before += x->before;
    t->after += x->after;
    while (at > 0 && t->first[at - 1].line > x->line)
        at--;
    if (at == EFFECTS_EXAMPLES_MAX)
        return;
    t->n_first += t->n_first < EFFECTS_EXAMPLES_MAX;
    memmove(t->first + at + 1, t->first + at, (t->n_first - 1 - at) * sizeof *x);
    t->first[at] = *x;
}

void effects_tally_line(struct effects_tally *t, uint64_t line)
{
    add(t, &(struct effects_example){.line = line});
}

const struct effects_trait *effects_traits(const struct effects *all, size_t *n)
{
    *n = all->traits.len / sizeof(struct effects_trait);
    return (const void *)all->traits.data;
}

static struct effects_tally *tally_of_trait(struct effects *all, const char *name)
{
    struct effects_trait *traits = (void *)all->traits.data;
    size_t n = all->traits.len / sizeof *traits, at = 0;
    while (at < n && strncmp(traits[at].name, name, NAME_MAX_LEN) < 0)
        at++;
    if (at < n && strncmp(traits[at].name, name, NAME_MAX_LEN) == 0)
        return &traits[at].overruled;
    struct effects_trait added = {0};
    (void)snprintf(added.name, sizeof added.name, "%s", name);
    buf_put(&all->traits, &added, sizeof added);
    traits = (void *)all->traits.data;
    memmove(traits + at + 1, traits + at, (n - at) * sizeof added);
    traits[at] = added;
    return &traits[at].overruled;
}

static void count_told(struct effects *all, const struct effects_row *row)
{
    all->new_people += row->new_people;
    all->merges += row->merges;
    if (row->merges > 0)
        add(&all->merging, &(struct effects_example){.line = row->order.line});
    if (row->stood != row->stands)
        add(&all->orders[row->stands ? EFFECTS_NEW : EFFECTS_CANCELLED], &row->order);
    else if (row->order.before != row->order.after)
        add(&all->orders[EFFECTS_CHANGED], &row->order);
    if (row->is_moved)
        add(&all->orders[EFFECTS_MOVED], &row->order);
    if (row->differs)
        add(&all->orders[EFFECTS_DIFFERS], &row->order);
    for (size_t at = 0; at < row->overruled.len;) {
        const char *name = (const char *)row->overruled.data + at;
        add(tally_of_trait(all, name), &(struct effects_example){.line = row->order.line});
        at += strlen(name) + 1;
    }
}

void effects_count(struct effects *all, struct effects_row *row)
{
    if (!row->is_taken)
        return;
    row->is_taken = false;
    all->told += row->is_told;
    all->untold += !row->is_told;
    if (row->is_told)
        count_told(all, row);
}

void effects_close(struct effects *all)
{
    buf_free(&all->traits);
}

/* --- JSON --- */

struct writing {
    struct emit *e;
    effects_line_cb emit_line;
    void *ctx;
};

static void emit_amount(struct emit *e, const char *key, wide_t amount)
{
    char text[DECIMAL_TEXT_MAX];
    size_t len = decimal_format(wide_bounded(amount), text);
    emit_digits(e, key, bytes_of(text, len));
}

static void emit_place(const struct writing *w, uint64_t line)
{
    if (w->emit_line)
        w->emit_line(w->ctx, w->e, line);
    else
        emit_unsigned(w->e, "line", line);
}

static void emit_tally(const struct writing *w, const char *key, const struct effects_tally *t,
                       bool is_of_orders)
{
    emit_object(w->e, key);
    emit_unsigned(w->e, "rows", t->rows);
    if (is_of_orders) {
        emit_amount(w->e, "before", t->before);
        emit_amount(w->e, "after", t->after);
    } else if (t->after) {
        emit_integer(w->e, "points", wide_bounded(t->after));
    }
    emit_array(w->e, "first");
    for (const struct effects_example *x = t->first; x < t->first + t->n_first; x++) {
        emit_object(w->e, NULL);
        emit_place(w, x->line);
        if (is_of_orders) {
            emit_string(w->e, "key", x->key);
            emit_amount(w->e, "before", x->before);
            emit_amount(w->e, "after", x->after);
        }
        emit_end(w->e);
    }
    emit_end(w->e);
    emit_end(w->e);
}

void effects_emit_doubts(struct emit *e, const struct effects_tally *doubts,
                         effects_line_cb emit_line, void *ctx)
{
    size_t d = 0;
    while (d < DOUBTS && doubts[d].rows == 0)
        d++;
    if (d == DOUBTS)
        return;
    emit_object(e, "doubts");
    for (; d < DOUBTS; d++) {
        if (doubts[d].rows > 0)
            emit_tally(&(struct writing){e, emit_line, ctx}, DOUBT_WORDS[d].name, &doubts[d],
                       false);
    }
    emit_end(e);
}

void effects_emit(struct emit *e, const char *key, const struct effects *all,
                  effects_line_cb emit_line, void *ctx)
{
    static const char *const NAMES[EFFECTS_KINDS] = {"new", "changed", "cancelled", "moved",
                                                     "differs"};
    const struct writing w = {e, emit_line, ctx};
    size_t n_traits;
    const struct effects_trait *traits = effects_traits(all, &n_traits);
    if (all->told == 0) {
        emit_null(e, key);
        return;
    }
    emit_object(e, key);
    emit_unsigned(e, "untold", all->untold);
    emit_object(e, "people");
    emit_unsigned(e, "new", all->new_people);
    emit_unsigned(e, "merges", all->merges);
    emit_tally(&w, "merging", &all->merging, false);
    emit_end(e);
    emit_object(e, "orders");
    for (size_t i = 0; i < EFFECTS_KINDS; i++)
        emit_tally(&w, NAMES[i], &all->orders[i], true);
    emit_end(e);
    emit_object(e, "overruled");
    for (size_t i = 0; i < n_traits; i++)
        emit_tally(&w, traits[i].name, &traits[i].overruled, false);
    emit_end(e);
    emit_end(e);
}
