#include <importer/reconciliation.h>

#include <base/order.h>
#include <base/wide.h>
#include <formats/codes.h>

const char *reconciled_outcome_name(enum reconciled_outcome outcome)
{
    static const char *const NAMES[RECONCILED_OUTCOMES] = {
        "counted", "duplicate", "cancelled", "unpaid", "left_out", "refunds", "refused"};
    return NAMES[outcome];
}

bool reconciled_refuses_rows(const struct reconciled_stop *s)
{
    static const char *const KINDS[] = {"unknown_status", "unknown_word",   "unknown_level",
                                        "refused_rows",   "scattered_rows", "lost_opt_out"};
    for (size_t i = 0; i < sizeof KINDS / sizeof *KINDS; i++) {
        if (strcmp(s->kind, KINDS[i]) == 0)
            return true;
    }
    return false;
}

void reconciled_losses_add(struct reconciled_losses *l, struct reconciled_share s, bool is_erased)
{
    struct reconciled_loss *loss = &(is_erased ? l->erased : l->refused)[s.outcome];
    loss->rows += s.rows;
    loss->events += s.rows > 0;
    loss->money = wide_bounded((wide_t)loss->money + s.money);
    loss->refunded = wide_bounded((wide_t)loss->refunded + s.refunded);
}

static void move_sum(struct reconciled_sum *from, struct reconciled_sum *to,
                     struct reconciled_sum s)
{
    *from =
        (struct reconciled_sum){from->rows - s.rows, wide_bounded((wide_t)from->money - s.money)};
    *to = (struct reconciled_sum){to->rows + s.rows, wide_bounded((wide_t)to->money + s.money)};
}

/* The check may have taken some of the rows for duplicates, so nothing falls below zero. */
static void move_losses(struct reconciliation *r, const struct reconciled_loss *losses,
                        enum reconciled_outcome to, decimal_t *refunds)
{
    for (enum reconciled_outcome o = 0; o < RECONCILED_OUTCOMES; o++) {
        struct reconciled_sum lost = {losses[o].rows, losses[o].money};
        if (lost.rows == 0)
            continue;
        lost = lost.rows < r->outcomes[o].rows ? lost : r->outcomes[o];
        move_sum(&r->outcomes[o], &r->outcomes[to], lost);
        if (o == RECONCILED_REFUNDS)
            *refunds = wide_bounded((wide_t)*refunds + lost.money);
        if (o == RECONCILED_COUNTED) {
            r->events -= min_u64(r->events, losses[o].events);
            r->refunded -= min_i64(r->refunded, losses[o].refunded);
        }
    }
}

void reconciliation_lose(struct reconciliation *r, const struct reconciled_losses *l)
{
    move_losses(r, l->refused, RECONCILED_REFUSED, &r->refused_refunds);
    move_losses(r, l->erased, RECONCILED_LEFT_OUT, &r->left_out_refunds);
}

static void emit_money(struct emit *e, const char *key, decimal_t money)
{
    char text[DECIMAL_TEXT_MAX];
    emit_digits(e, key, bytes_of(text, decimal_format(money, text)));
}

static void emit_sum(struct emit *e, struct reconciled_sum sum)
{
    emit_unsigned(e, "rows", sum.rows);
    emit_money(e, "money", sum.money);
}

void reconciliation_emit_sums(struct emit *e, const char *key, const struct reconciliation *r)
{
    emit_object(e, key);
    emit_bool(e, "whole", r->is_whole);
    emit_bool(e, "partial", r->is_partial);
    if (r->has_unchecked_formats)
        emit_bool(e, "unchecked_formats", true);
    emit_object(e, "totals");
    emit_object(e, "file");
    emit_sum(e, r->file);
    emit_end(e);
    for (enum reconciled_outcome o = 0; o < RECONCILED_OUTCOMES; o++) {
        emit_object(e, reconciled_outcome_name(o));
        emit_sum(e, r->outcomes[o]);
        emit_end(e);
    }
    emit_bool(e, "has_money", r->has_money);
    emit_unsigned(e, "events", r->events);
    emit_unsigned(e, "footers", r->footers);
    emit_money(e, "refunded", r->refunded);
    if (r->refused_refunds != 0)
        emit_money(e, "refused_refunds", r->refused_refunds);
    if (r->left_out_refunds != 0)
        emit_money(e, "left_out_refunds", r->left_out_refunds);
}

static void end_totals(struct emit *e, const struct reconciliation *r)
{
    emit_array(e, "columns");
    for (const struct reconciled_column *c = r->columns; c < r->columns + r->n_columns; c++) {
        if (!c->is_money)
            continue;
        emit_object(e, NULL);
        emit_text(e, "column", c->name);
        emit_string(e, "role", c->role);
        emit_money(e, "sum", c->sum);
        emit_money(e, "sum_per_order", c->sum_per_order);
        emit_end(e);
    }
    emit_end(e);
    emit_end(e);
}

/* --- columns --- */

static void emit_values(struct emit *e, const char *key, const struct reconciled_value *values,
                        size_t n)
{
    emit_array(e, key);
    for (size_t i = 0; i < n; i++) {
        emit_object(e, NULL);
        emit_text(e, "value", values[i].value);
        emit_sum(e, values[i].sum);
        emit_unsigned(e, "line", values[i].line);
        if (values[i].reading)
            emit_string(e, "reading", values[i].reading);
        emit_end(e);
    }
    emit_end(e);
}

static void emit_contents(struct emit *e, const struct reconciled_column *c)
{
    emit_string(e, "holds", c->holds);
    emit_unsigned(e, "empty", c->empty);
    if (c->least.len > 0) {
        emit_text(e, "least", c->least);
        emit_text(e, "greatest", c->greatest);
    }
    if (c->is_money)
        emit_money(e, "sum", c->sum);
}

static void emit_mapped(struct emit *e, const struct reconciled_column *c)
{
    emit_string(e, "role", c->role);
    emit_array(e, "odd");
    for (size_t i = 0; i < c->n_odd; i++) {
        emit_object(e, NULL);
        emit_string(e, "shape", c->odd[i].shape);
        emit_text(e, "example", c->odd[i].example);
        emit_unsigned(e, "rows", c->odd[i].rows);
        emit_unsigned(e, "line", c->odd[i].line);
        emit_end(e);
    }
    emit_end(e);
    emit_values(e, "new_values", c->fresh, c->n_fresh);
}

enum listing { STATUSES, SKIPPED, MAPPED };

static void emit_columns(struct emit *e, const char *key, enum listing listing,
                         const struct reconciliation *r)
{
    emit_array(e, key);
    for (const struct reconciled_column *c = r->columns; c < r->columns + r->n_columns; c++) {
        if (!(listing == STATUSES  ? c->is_status
              : listing == SKIPPED ? c->may_matter
                                   : !c->is_skipped))
            continue;
        emit_object(e, NULL);
        emit_text(e, "column", c->name);
        if (listing != STATUSES)
            emit_contents(e, c);
        if (listing == MAPPED)
            emit_mapped(e, c);
        emit_bool(e, "more_values", c->has_more_values);
        emit_values(e, "values", c->values, c->n_values);
        emit_end(e);
    }
    emit_end(e);
}

/* --- stops --- */

static void emit_texts(struct emit *e, const char *key, const struct bytes *texts, size_t n)
{
    emit_array(e, key);
    for (size_t i = 0; i < n; i++)
        emit_text(e, NULL, texts[i]);
    emit_end(e);
}

static void emit_choice(struct emit *e, const struct reconciled_choice *c)
{
    emit_object(e, NULL);
    emit_string(e, "code", c->code);
    emit_text(e, "column", c->column);
    emit_string(e, "yaml", c->yaml);
    emit_array(e, "edits");
    for (const struct reconciled_edit *edit = c->edits; edit < c->edits + c->n_edits; edit++) {
        emit_object(e, NULL);
        emit_texts(e, "path", edit->path, edit->n_path);
        if (edit->n_values == 1)
            emit_text(e, "value", edit->values[0]);
        else
            emit_texts(e, "value", edit->values, edit->n_values);
        emit_end(e);
    }
    emit_end(e);
    emit_end(e);
}

static void emit_stop(struct emit *e, const struct reconciled_stop *s)
{
    emit_object(e, NULL);
    emit_string(e, "kind", s->kind);
    emit_text(e, "column", s->column);
    emit_text(e, "value", s->value);
    emit_unsigned(e, "line", s->line);
    emit_sum(e, s->sum);
    codes_emit_string(e, "text", s->text);
    emit_array(e, "choices");
    for (size_t i = 0; i < s->n_choices; i++)
        emit_choice(e, &s->choices[i]);
    emit_end(e);
    emit_end(e);
}

static void emit_group(struct emit *e, const struct reconciled_group *g)
{
    emit_object(e, NULL);
    emit_text(e, "column", g->column);
    emit_string(e, "namespace", g->ns);
    emit_text(e, "value", g->value);
    emit_unsigned(e, "rows", g->rows);
    emit_unsigned(e, "people", g->people);
    emit_unsigned(e, "line", g->line);
    emit_end(e);
}

static void emit_expected(struct emit *e, const struct reconciled_expected *x)
{
    emit_object(e, "expected");
    emit_bool(e, "matches", x->matches);
    emit_money(e, "amount", x->stated.amount);
    if (x->stated.has_orders)
        emit_unsigned(e, "orders", x->stated.orders);
    emit_money(e, "found_amount", x->amount);
    emit_unsigned(e, "found_orders", x->orders);
    emit_money(e, "without_buyer", x->without_buyer);
    emit_texts(e, "columns", x->columns, x->n_columns);
    emit_array(e, "outcomes");
    for (enum reconciled_outcome o = 0; o < RECONCILED_OUTCOMES; o++) {
        if (x->is_outcome[o])
            emit_string(e, NULL, reconciled_outcome_name(o));
    }
    emit_end(e);
    emit_end(e);
}

static void emit_old(struct emit *e, const struct reconciled_old *old)
{
    emit_object(e, "old");
    emit_unsigned(e, "orders", old->orders);
    emit_money(e, "money", old->money);
    emit_unsigned(e, "keep_days", old->keep_days);
    emit_end(e);
}

static void emit_spends(struct emit *e, const struct reconciliation *r)
{
    size_t n = 0;
    for (const struct reconciled_column *c = r->columns; c < r->columns + r->n_columns; c++) {
        if (c->spending == 0)
            continue;
        if (n++ == 0)
            emit_array(e, "spends");
        emit_object(e, NULL);
        emit_text(e, "column", c->name);
        emit_string(e, "counter", c->spends);
        emit_unsigned(e, "events", c->spending);
        emit_integer(e, "spent", c->spent);
        emit_end(e);
    }
    if (n > 0)
        emit_end(e);
}

static void emit_count(struct emit *e, const char *key, struct csv_join_count count)
{
    if (count.rows == 0)
        return;
    emit_object(e, key);
    emit_unsigned(e, "rows", count.rows);
    emit_unsigned(e, "line", count.line);
    emit_end(e);
}

static void emit_items(struct emit *e, const struct csv_join_counts *n)
{
    emit_object(e, "items");
    emit_unsigned(e, "rows", n->items.rows);
    emit_count(e, "repeated", n->repeated);
    emit_count(e, "dropped", n->dropped);
    emit_count(e, "no_order", n->no_order);
    emit_count(e, "no_items", n->no_items);
    emit_count(e, "repeated_orders", n->repeated_orders);
    emit_end(e);
}

void reconciliation_emit(struct emit *e, const char *key, const struct reconciliation *r)
{
    reconciliation_emit_sums(e, key, r);
    end_totals(e, r);
    if (r->expected.stated.has_amount)
        emit_expected(e, &r->expected);
    if (r->old.orders > 0)
        emit_old(e, &r->old);
    if (r->has_walk_ins) {
        emit_object(e, "walk_ins");
        emit_unsigned(e, "orders", r->walk_in_orders);
        emit_money(e, "money", r->walk_in_money);
        emit_end(e);
    }
    emit_spends(e, r);
    if (r->items)
        emit_items(e, r->items);
    emit_columns(e, "statuses", STATUSES, r);
    emit_columns(e, "skipped", SKIPPED, r);
    emit_columns(e, "columns", MAPPED, r);
    emit_array(e, "groups");
    for (size_t i = 0; i < r->n_groups; i++)
        emit_group(e, &r->groups[i]);
    emit_end(e);
    emit_array(e, "refusals");
    for (size_t i = 0; i < r->n_refusals; i++) {
        emit_object(e, NULL);
        emit_unsigned(e, "line", r->refusals[i].line);
        codes_emit_string(e, "reason", r->refusals[i].reason);
        emit_end(e);
    }
    emit_end(e);
    emit_array(e, "stops");
    for (size_t i = 0; i < r->n_stops; i++)
        emit_stop(e, &r->stops[i]);
    emit_end(e);
    emit_end(e);
}
