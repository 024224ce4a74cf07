/* Each column's content: its values, shapes, sums and extremes. Every cell of the file comes here,
 * so a text is parsed only once for each value, or for each shape. */
#include "reconcile_internal.h"

#include <base/hash.h>
#include <base/iso_time.h>
#include <cluster/walk_in.h>
#include <formats/value.h>

#include <stdlib.h>

enum {
    VALUE_MAX = COLUMN_NAME_MAX, /* bytes of one that is kept without a need */
    EXAMPLE_MAX = 64,
    TRIES = 8, /* cells of a shape that are parsed, until one is a number or a time */
    ODD_MAX = 5,
};

/* --- one cell --- */

static struct shape *find_shape(struct reconcile *r, struct evidence *c, struct bytes text,
                                const struct csv_shape *shape)
{
    for (struct shape *s = c->shapes; s < c->shapes + c->n_shapes; s++) {
        if (memcmp(&s->shape, shape, sizeof *shape) == 0)
            return s;
    }
    c->has_more_shapes = c->n_shapes == SHAPES_MAX;
    if (c->has_more_shapes)
        return NULL;
    size_t len = text.len < EXAMPLE_MAX ? text.len : EXAMPLE_MAX;
    while (len > 0 && len < text.len && (text.data[len] & 0xC0) == 0x80) /* whole characters */
        len--;
    c->shapes[c->n_shapes] = (struct shape){.shape = *shape,
                                            .kind = CSV_KIND_CODE,
                                            .example = reconcile_copy(r, bytes_of(text.data, len))};
    return &c->shapes[c->n_shapes++];
}

static struct look look_at(struct reconcile *r, struct evidence *c, struct bytes text)
{
    const struct notation *n = &r->map->notation;
    struct csv_shape shape = csv_look_shape(text);
    bool is_walk_in =
        r->map->walk_ins && role_of(c) == COLUMN_ID && !strchr(shape.text, '9') && walk_in_is(text);
    struct look l = {.shape = is_walk_in ? NULL : find_shape(r, c, text, &shape)};
    l.kind = csv_look_quickly(text, &shape, n, &l.number);
    if (l.kind != CSV_KIND_EMPTY)
        return l;
    l.kind = l.shape ? l.shape->kind : CSV_KIND_CODE;
    if (l.shape
            ? l.kind == CSV_KIND_NUMBER || (l.kind == CSV_KIND_CODE && l.shape->all.rows < TRIES)
            : cells_are(c, CSV_KIND_NUMBER, CSV_KIND_NUMBER))
        l.kind = csv_look_closely(text, n, &l.number);
    if (l.shape && l.shape->kind == CSV_KIND_CODE)
        l.shape->kind = l.kind;
    return l;
}

static struct value **slot_of(const struct evidence *c, uint64_t hash)
{
    size_t mask = 4 * c->values_max - 1, i = (size_t)hash & mask;
    while (c->slots[i] && c->slots[i]->hash != hash)
        i = (i + 1) & mask;
    return &c->slots[i];
}

/* A value that needs a stop finds room also among many others. NULL: it is not kept. */
static struct value *keep(struct reconcile *r, struct evidence *c, const struct order *o,
                          struct bytes text, const struct look *look, bool is_unknown)
{
    bool has_room = c->n_values < c->values_max && text.len <= VALUE_MAX;
    c->has_more |= !has_room;
    enum doubt doubt = c->is_unread ? meanings_doubt(r, c, text, look) : DOUBT_NONE;
    if (!has_room &&
        (c->n_values == 2 * c->values_max || !(is_unknown || meanings_contradict(doubt, o))))
        return NULL;
    uint64_t hash = hash64(text);
    struct value **slot = slot_of(c, hash);
    if (!*slot && (*slot = reconcile_alloc(r, sizeof **slot))) {
        **slot = (struct value){
            .hash = hash, .text = reconcile_copy(r, text), .look = *look, .doubt = doubt};
        c->values[c->n_values++] = *slot;
    }
    return *slot;
}

static void add_value(struct value *v, const struct order *o, uint64_t line, const struct line *l,
                      struct csv_reading status)
{
    share_add(&v->all, 1, l->money, line);
    v->reading = status.reading;
    if (status.certainty >= CSV_UNKNOWN)
        share_add(&v->unknown, 1, l->money, line);
    else if (v->doubt && !l->is_void && meanings_contradict(v->doubt, o))
        share_add(&v->doubtful, 1, l->money, line);
}

/* A row of totals has the sum of the rows since the last one, of all rows, or of its order's. */
static void add_figure(struct evidence *c, struct line *l, decimal_t number)
{
    bool is_sum =
        number != 0 && (number == c->run || number == c->counted_run || number == c->all_runs ||
                        (c->now.filled > 0 && number == c->now.sum));
    l->figure = is_sum ? c : l->figure;
}

static void add_number(struct reconcile *r, struct evidence *c, struct line *l, decimal_t number)
{
    bool is_first = c->kinds[CSV_KIND_NUMBER] == 0;
    c->least = is_first || number < c->least ? number : c->least;
    c->greatest = is_first || number > c->greatest ? number : c->greatest;
    c->fractions += number % DECIMAL_ONE != 0;
    if (c->is_figure)
        add_figure(c, l, number);
    c->now.sum += number;
    c->now.own = c->now.filled ? c->now.own : number;
    l->price = c == r->price ? number : l->price;
    l->qty = c == r->qty ? number : l->qty;
}

static void add_cell(struct reconcile *r, struct evidence *c, const struct order *o,
                     const struct csv_row *row, struct line *l)
{
    struct bytes text = cell_of(r, row, c);
    struct csv_reading status = {0};
    if (c->is_status)
        status = csv_events_status(r->events, o->rows, row, (size_t)(c - r->columns));
    else if (c->has_answers && (o->e || o->why) && answers_is_unknown(r, c, text))
        status.certainty = CSV_UNKNOWN;
    if (text.len == 0 && status.certainty < CSV_UNKNOWN) {
        c->kinds[CSV_KIND_EMPTY]++;
        return;
    }
    uint64_t line = c->is_of_items ? row->item_line : row->line;
    if (c->n_names > 0 || c->is_bound)
        names_add(r, c, text, line);
    bool is_listing = !c->has_more || c->values_max > VALUES_USUAL;
    struct value *v = is_listing ? *slot_of(c, hash64(text)) : NULL;
    struct look look = v ? v->look : text.len ? look_at(r, c, text) : (struct look){0};
    c->recurs |= v && v != c->last && !o->continues;
    if (!v && (is_listing || c->is_unread))
        v = keep(r, c, o, text, &look, status.certainty >= CSV_UNKNOWN);
    if (v)
        add_value(v, o, line, l, status);
    if (v && o->counts && o->outcome == RECONCILED_COUNTED && !l->is_void) {
        share_add(&v->counted, 1, l->money, line);
        v->orders += c->now.filled == 0 || v != c->last;
    }
    c->now.is_new |= !v || v != c->last;
    c->last = v;
    if (look.shape)
        share_add(&look.shape->all, 1, 0, line);
    if (look.kind == CSV_KIND_NUMBER)
        add_number(r, c, l, look.number);
    c->kinds[look.kind]++;
    c->shortest = text.len < c->shortest ? text.len : c->shortest;
    if (c->now.filled++ == 0) {
        c->now.first = text;
        c->now.kind = look.kind;
    } else {
        c->now.differ |= look.kind == CSV_KIND_NUMBER ? look.number != c->now.own
                                                      : !bytes_equal(text, c->now.first);
    }
    l->filled++;
}

/* --- one order --- */

static void add_time(struct evidence *c, const struct order *o)
{
    int64_t seconds = o->seconds;
    if (role_of(c) == COLUMN_TRAIT) {
        const struct oneid_event *e = &o->e->event;
        const struct oneid_value *v = oneid_find_value(e->traits, e->n_traits, c->column->target);
        if (!v || v->text.len == 0 || v->text.data[0] == '-' || v->text.data[0] == 'l')
            return; /* removed, yearless, or lunar */
        seconds = csv_look_seconds(bytes_of_str_of(v->text));
    }
    c->earliest = !c->has_times || seconds < c->earliest ? seconds : c->earliest;
    c->latest = !c->has_times || seconds > c->latest ? seconds : c->latest;
    c->has_times = true;
}

void cells_add(struct reconcile *r, const struct order *o)
{
    for (struct evidence *c = r->columns; c < r->end; c++) {
        struct line *l = r->lines;
        c->now = (struct cells){0};
        for (const struct csv_row *row = o->rows; row; row = row->next)
            add_cell(r, c, o, row, l++);
        c->sum += c->now.sum;
        bool is_of_head = r->map->has_head_rows && cell_of(r, o->rows, c).len > 0;
        c->sum_per_order += c->now.differ && !is_of_head ? c->now.sum : c->now.own;
        if (o->e && c->now.filled > 0 && (c == r->time || c->is_date))
            add_time(c, o);
    }
}

/* --- the findings --- */

uint64_t cells_filled(const struct evidence *c)
{
    uint64_t n = 0;
    for (size_t kind = CSV_KIND_EMPTY + 1; kind < CSV_KINDS; kind++)
        n += c->kinds[kind];
    return n;
}

bool cells_are(const struct evidence *c, enum csv_kind a, enum csv_kind b)
{
    return 3 * (c->kinds[a] + (a == b ? 0 : c->kinds[b])) > 2 * cells_filled(c);
}

bool cells_are_money(const struct evidence *c)
{
    return cells_are(c, CSV_KIND_NUMBER, CSV_KIND_NUMBER) && (c->least || c->greatest) &&
           !(c->hints & (CSV_NAME_QUANTITY | CSV_NAME_KEY)) &&
           ((c->hints & (CSV_NAME_MONEY | CSV_NAME_ACTUAL)) || c->fractions > 0 ||
            strchr(c->shapes[0].shape.text, '.'));
}

static int compare_values(const void *a, const void *b)
{
    const struct value *x = *(struct value *const *)a, *y = *(struct value *const *)b;
    if (x->all.rows != y->all.rows)
        return x->all.rows > y->all.rows ? -1 : 1;
    return bytes_compare(x->text, y->text);
}

bool cells_is_known(const struct evidence *c, struct bytes text)
{
    const struct bytes *known = (const void *)c->known.data;
    for (size_t i = 0; i < c->known.len / sizeof *known; i++) {
        if (bytes_equal(known[i], text))
            return true;
    }
    return false;
}

bool cells_is_fresh(const struct evidence *c, const struct value *v)
{
    return c->was_told && c->is_enum && !c->has_answers && !cells_is_known(c, v->text);
}

static void describe_values(struct reconcile *r, struct evidence *c, struct reconciled_column *out)
{
    struct reconciled_value *all = reconcile_alloc(r, c->n_values * sizeof *all);
    struct reconciled_value *fresh = reconcile_alloc(r, c->n_values * sizeof *fresh);
    bool are_few = !c->has_more && c->n_values <= FEW_VALUES;
    qsort((void *)c->values, c->n_values, sizeof(struct value *), compare_values);
    for (size_t i = 0; all && fresh && i < c->n_values; i++) {
        const struct value *v = c->values[i];
        const struct column_value *listed =
            c->is_status ? column_value_find(c->column, v->text) : NULL;
        const char *reading = v->unknown.rows                 ? "unknown"
                              : listed && listed->is_refunded ? "refunded"
                                                              : column_reading_name(v->reading);
        all[i] = (struct reconciled_value){v->text, share_sum(&v->all), v->all.line,
                                           c->is_status ? reading : NULL};
        if (cells_is_fresh(c, v))
            fresh[out->n_fresh++] = all[i];
    }
    out->values = all;
    out->fresh = fresh;
    out->n_values = c->is_status || (are_few && role_of(c) != COLUMN_ID) ? c->n_values : 0;
    out->has_more_values = c->has_more || out->n_values < c->n_values;
}

/* Only where the shape says something: not in names, mail addresses, or lists of many shapes. */
static void describe_shapes(struct reconcile *r, const struct evidence *c,
                            struct reconciled_column *out)
{
    struct reconciled_shape *odd = reconcile_alloc(r, ODD_MAX * sizeof *odd);
    const struct shape *usual = c->shapes;
    for (const struct shape *s = c->shapes; s < c->shapes + c->n_shapes; s++)
        usual = s->all.rows > usual->all.rows ? s : usual;
    if (!odd || c->is_skipped || c->is_status || role_of(c) == COLUMN_NAME_OF ||
        !strchr(usual->shape.text, '9') || strchr(usual->shape.text, '@') ||
        (c->has_more_shapes && 2 * usual->all.rows < cells_filled(c)))
        return;
    bool are_numbers = role_of(c) != COLUMN_ID && cells_are(c, CSV_KIND_NUMBER, CSV_KIND_NUMBER);
    for (const struct shape *s = c->shapes; s < c->shapes + c->n_shapes; s++) {
        bool is_rare = s->all.rows == 1 || 10 * s->all.rows <= cells_filled(c);
        bool is_plain = strcmp(s->shape.text, "9") == 0 || strcmp(s->shape.text, "9.9") == 0;
        if (s != usual && is_rare && !(are_numbers && is_plain) && out->n_odd < ODD_MAX)
            odd[out->n_odd++] =
                (struct reconciled_shape){s->shape.text, s->example, s->all.rows, s->all.line};
    }
    out->odd = odd;
}

static struct bytes text_of_number(struct reconcile *r, decimal_t number)
{
    char text[DECIMAL_TEXT_MAX];
    return reconcile_copy(r, bytes_of(text, decimal_format(number, text)));
}

/* As the file has it, whatever its zone. */
static struct bytes text_of_time(struct reconcile *r, int64_t seconds)
{
    struct iso_text t = iso_time_stamp(seconds * 1000, ISO_SECONDS);
    t.text[10] = ' ';
    return reconcile_copy(r, bytes_of(t.text, seconds % 86400 ? 19 : 10));
}

void cells_describe(struct reconcile *r, struct evidence *c, struct reconciled_column *out)
{
    bool are_times = c->has_times || cells_are(c, CSV_KIND_DAY, CSV_KIND_MOMENT) ||
                     cells_are(c, CSV_KIND_CLOCK, CSV_KIND_CLOCK);
    bool are_numbers = !are_times && role_of(c) != COLUMN_ID && c != r->key &&
                       cells_are(c, CSV_KIND_NUMBER, CSV_KIND_NUMBER);
    const char *target = c->column ? c->column->target : "";
    *out = (struct reconciled_column){
        .name = c->name,
        .role = reconcile_print(r, "%s%s%s", c->column ? column_role_word(c->column) : "skip",
                                target[0] ? " " : "", target),
        .holds = are_times         ? "times"
                 : are_numbers     ? "numbers"
                 : cells_filled(c) ? "texts"
                                   : "nothing",
        .is_status = c->is_status,
        .is_skipped = c->is_skipped,
        .is_money = c == r->amount || c == r->refunded ||
                    (are_numbers && c != r->price && !c->is_status && cells_are_money(c) &&
                     !(c->column && c->column->trait)),
        .empty = c->kinds[CSV_KIND_EMPTY],
        .spends = role_of(c) == COLUMN_SPEND ? target : NULL,
        .spending = c->spending,
        .spent = wide_bounded(c->spent),
        .sum = wide_bounded(c->sum),
        .sum_per_order = wide_bounded(c->sum_per_order)};
    if (are_numbers || c->has_times) {
        out->least = are_numbers ? text_of_number(r, c->least) : text_of_time(r, c->earliest);
        out->greatest = are_numbers ? text_of_number(r, c->greatest) : text_of_time(r, c->latest);
    }
    describe_values(r, c, out);
    describe_shapes(r, c, out);
    out->may_matter = c->is_skipped && (out->is_money || are_times || out->n_values > 0);
}
