#include "sample.h"

#include <base/coded.h>
#include <cluster/config_node.h>
#include <cluster/gift.h>
#include <cluster/levels.h>
#include <cluster/schema_addition.h>
#include <importer/preview.h>
#include <lookup/draft.h>
#include <proto/earning.h>
#include <proto/judged_rows.h>

#include <stdlib.h>

static const struct config_key KEYS[] = {
    {"event", true},     {"day", false},   {"fields", false}, {"lines", false}, {"level", false},
    {"birthday", false}, {"first", false}, {"if", false},     {"card", false},  {"rows", false}};

static void require(bool fits, struct config_node n)
{
    char shown[CONFIG_SHOW_MAX];
    if (!fits && config_exists(n))
        config_fail(n,
                    CODED(sample_misfit, "the sample order cannot have %s: use the schema's names "
                                         "and types, and a day as YYYY-MM-DD"),
                    config_show(n, shown));
}

static struct oneid_line read_fields(struct config_node n, const struct schema_event *event)
{
    struct oneid_value *all = config_doc_alloc(n.doc, config_count(n) + 1, sizeof *all);
    if (!all || !config_free_map(n, "field", 0, EVENT_FIELDS_MAX + EVENT_TEXTS_MAX))
        return (struct oneid_line){0};
    for (size_t i = 0; i < config_count(n); i++) {
        const char *name = config_name(config_pair_key(n, i));
        const char *text = config_text_or_empty(config_pair_value(n, i), STRING_VALUE_MAX);
        const struct schema_field *f =
            event ? schema_any_field_by_name(event, bytes_of_str(name)) : NULL;
        bool is_number = f && f->type == FIELD_NUMBER && text[0];
        decimal_t number = 0;
        require(f && (!is_number || decimal_parse(bytes_of_str(text), &number)),
                config_pair_key(n, i));
        all[i] = (struct oneid_value){name,
                                      is_number ? ONEID_REAL
                                      : text[0] ? ONEID_TEXT
                                                : ONEID_NULL,
                                      .real = (double)number / DECIMAL_ONE,
                                      .text = {text, strlen(text)}};
    }
    return (struct oneid_line){all, config_count(n)};
}

static void read_row(struct config_node n, const struct schema_table *t, struct bytes key,
                     struct lookup_draft *draft)
{
    struct lookup_put values[TABLE_COLUMNS_MAX];
    size_t n_values = config_free_map(n, "column", 0, TABLE_COLUMNS_MAX) ? config_count(n) : 0;
    for (size_t i = 0; i < n_values; i++) {
        const struct schema_column *c =
            schema_column_by_name(t, bytes_of_str(config_name(config_pair_key(n, i))));
        const char *text = config_text(config_pair_value(n, i), TABLE_KEY_MAX);
        int32_t day = 0;
        require(c && c->type != CELL_LIST, config_pair_key(n, i));
        if (!c || !config_doc_ok(n.doc))
            return;
        values[i] = (struct lookup_put){c->id, c->type, bytes_of_str(text), 0};
        require(c->type != CELL_DATE || clock_parse_date(text, &day) == 0, config_pair_value(n, i));
        values[i].number = day;
        require(c->type != CELL_NUMBER || decimal_parse(values[i].text, &values[i].number),
                config_pair_value(n, i));
    }
    if (config_doc_ok(n.doc))
        lookup_draft_put(draft, t->id, key, values, n_values);
}

/* The sample brings its own rows, as {"products": {"N1": {"category": "milk"}}}, because the schema
 * that it tries may have columns that the cluster lacks. */
static const struct lookup *read_rows(struct config_node n, const struct schema *s)
{
    struct lookup_draft *draft = lookup_draft_open(NULL);
    for (size_t i = 0; config_free_map(n, "table", 0, SCHEMA_TABLES_MAX) && i < config_count(n);
         i++) {
        const struct schema_table *t =
            schema_table_by_name(s, bytes_of_str(config_name(config_pair_key(n, i))));
        struct config_node rows = config_pair_value(n, i);
        require(t != NULL, config_pair_key(n, i));
        size_t n_rows =
            t && config_free_map(rows, "key", 0, EVENT_LINES_MAX) ? config_count(rows) : 0;
        for (size_t k = 0; k < n_rows; k++)
            read_row(config_pair_value(rows, k), t,
                     bytes_of_str(config_text(config_pair_key(rows, k), TABLE_KEY_MAX)), draft);
    }
    return lookup_draft_seal(draft, 1);
}

/* Gives the answers that a shard would find in the buyer's profile. */
static void read_stamp(struct config_node n, const struct schema *s,
                       const struct schema_event *event, struct buf *out)
{
    struct bytes level = bytes_of_str(config_text_or_empty(config_get(n, "level"), NAME_MAX_LEN));
    require(level.len == 0 || levels_rank_of_name(s, level), config_get(n, "level"));
    earning_stamp_level(out, level.len ? name_id_of(NAME_LEVEL, level) : 0);
    struct bytes card = bytes_of_str(config_text_or_empty(config_get(n, "card"), NAME_MAX_LEN));
    require(card.len == 0 || levels_card_by_name(s, card), config_get(n, "card"));
    if (card.len > 0)
        earning_stamp_put(out, EARNING_CARD, name_id_of(NAME_LEVEL, card));
    earning_stamp_first(out, config_bool(config_get(n, "first"), false));
    for (size_t i = 0; i < event->n_earn; i++) {
        if (config_bool(config_get(n, "birthday"), false) && event->earn[i].birthday_of)
            earning_stamp_birthday(out, event->earn[i].birthday_of->id, EARNING_ON_DAY);
        if (config_bool(config_get(n, "if"), false))
            earning_stamp_put(out, EARNING_IF_HOLDS, earn_rule_condition(&event->earn[i]));
    }
}

/* The rules of one gift stand together, and add up as those of a counter do. */
static void emit_gifts(struct emit *e, const struct schema_earn *rule,
                       const struct schema_earn *end, const struct earn_values *v,
                       const struct earning_basis *basis)
{
    static const char *const KINDS[] = {
        [GIFT_COUPON] = "coupon", [GIFT_LEVEL] = "level", [GIFT_CARD] = "card"};
    emit_array(e, "sample_gifts");
    while (rule < end) {
        const struct gift *gift = rule->gift;
        struct buf terms = {0};
        for (; rule < end && gift_id(rule->gift) == gift_id(gift); rule++) {
            if (earn_rule_holds(rule, v))
                earn_rule_put(&terms, rule, v, 0, true);
        }
        emit_object(e, NULL);
        emit_text(e, KINDS[gift->kind], gift->name);
        emit_integer(e, "count", earning_points(earning_sum(buf_bytes(&terms), 0, basis)));
        emit_end(e);
        buf_free(&terms);
    }
    emit_end(e);
}

static void emit_earned(struct emit *e, const struct schema_event *event,
                        const struct earn_values *v, int32_t day, struct bytes stamp)
{
    struct earning_basis basis = {.day = day,
                                  .stamp = stamp,
                                  .fields = v->fields,
                                  .charges = earn_rules_charges(event, v->fields),
                                  .lines = v->lines,
                                  .n_lines = v->n_lines};
    size_t i = 0;
    emit_array(e, "sample");
    while (i < event->n_earn && event->earn[i].counter) {
        const struct schema_trait *counter = event->earn[i].counter;
        struct buf all = {0};
        emit_object(e, NULL);
        emit_string(e, "counter", counter->name);
        emit_array(e, "rules");
        for (; i < event->n_earn && event->earn[i].counter == counter; i++) {
            struct buf term = {0};
            if (earn_rule_holds(&event->earn[i], v))
                earn_rule_put(&term, &event->earn[i], v, 0, true);
            wide_t sum = earning_sum(buf_bytes(&term), 0, &basis);
            emit_real(e, NULL, (double)wide_bounded(sum / DECIMAL_ONE) / DECIMAL_ONE);
            buf_put(&all, term.data, term.len);
            buf_free(&term);
        }
        emit_end(e);
        emit_integer(e, "points", earning_points(earning_sum(buf_bytes(&all), 0, &basis)));
        buf_free(&all);
        emit_end(e);
    }
    emit_end(e);
    if (i < event->n_earn)
        emit_gifts(e, event->earn + i, event->earn + event->n_earn, v, &basis);
}

static void rate(struct config_node n, const struct schema *s, const struct schema_event *event,
                 struct emit *e)
{
    struct config_node list = config_get(n, "lines"), date = config_get(n, "day");
    size_t n_lines = config_list(list, "line", 0, EVENT_LINES_MAX) ? config_count(list) : 0;
    struct oneid_line own = read_fields(config_get(n, "fields"), event);
    struct oneid_line *lines = config_doc_alloc(n.doc, n_lines + 1, sizeof *lines);
    struct record_values *room = config_doc_alloc(n.doc, n_lines + 1, sizeof *room);
    struct buf stamp = {0};
    int32_t day = clock_day_of_ms(clock_wall_ms());
    require(clock_parse_date(config_text(date, NAME_MAX_LEN), &day) == 0, date);
    require(n_lines == 0 || event->lines, list);
    for (size_t i = 0; lines && i < n_lines; i++)
        lines[i] = read_fields(config_item(list, i), schema_event_by_id(s, event->lines));
    read_stamp(n, s, event, &stamp);
    struct judged_rows rows = {.copy = read_rows(config_get(n, "rows"), s)};
    if (lines && room && config_doc_ok(n.doc)) {
        struct oneid_event order = {
            .fields = own.fields, .n_fields = own.n_fields, .lines = lines, .n_lines = n_lines};
        struct earn_values v = preview_earn_values(s, event, &order, room);
        v.rows = &rows;
        emit_earned(e, event, &v, day, buf_bytes(&stamp));
        for (size_t i = 0; i < n_lines; i++)
            free(room[i].items);
        free(v.fields.items);
    }
    judged_rows_close(&rows);
    buf_free(&stamp);
}

enum error_code sample_emit(struct bytes json, const struct schema *s, struct arena *arena,
                            struct emit *e, struct error *err)
{
    struct config_doc *doc = NULL;
    if (config_doc_open("sample", json, arena, &doc, err) != ERR_OK)
        return err->code;
    struct config_node n = config_doc_root(doc), name = config_get(n, "event");
    const struct schema_event *event = schema_event_by_name(s, bytes_of_str(config_name(name)));
    if (config_map(n, KEYS, sizeof KEYS / sizeof *KEYS) && event)
        rate(n, s, event, e);
    require(event != NULL, name);
    enum error_code rc = config_doc_result(doc, err);
    if (rc == ERR_CONFIG)
        schema_addition_drop_position(err);
    config_doc_close(doc);
    return rc;
}
