#include "index_rig.h"

#include <retail_yaml.h>
#include <segment/measure.h>
#include <segment/report_texts.h>
#include <segment_index/report.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

int rig_setup(void **state)
{
    struct rig *r = calloc(1, sizeof *r);
    if (!r)
        return -1;
    *state = r;
    if (cluster_config_parse("retail.yml", bytes_of_str(RETAIL_YAML), &r->config, &r->err))
        return -1;
    r->schema = &r->config->schema;
    rig_renew(r);
    return 0;
}

int rig_teardown(void **state)
{
    struct rig *r = *state;
    index_free(r->ix);
    cluster_config_close(r->config);
    arena_close(&r->arena);
    free(r);
    return 0;
}

void rig_renew(struct rig *r)
{
    index_free(r->ix);
    r->ix = index_new(r->schema);
    assert_non_null(r->ix);
    index_allow_row_files(r->ix, 1);
}

static name_id trait_id(const char *name)
{
    return name_id_of(NAME_TRAIT, bytes_of_str(name));
}

static name_id event_id(const char *name)
{
    return name_id_of(NAME_EVENT, bytes_of_str(name));
}

void rig_add(struct rig *r, one_id member)
{
    index_apply(r->ix, &(struct index_op){.kind = INDEX_ADD, .member = member});
}

void rig_remove(struct rig *r, one_id member)
{
    index_apply(r->ix, &(struct index_op){.kind = INDEX_REMOVE, .member = member});
}

void rig_tag(struct rig *r, one_id member, const char *tag, bool on)
{
    index_apply(r->ix,
                &(struct index_op){
                    .kind = INDEX_TAG, .member = member, .text = bytes_of_str(tag), .on = on});
}

void rig_channel(struct rig *r, one_id member, const char *source, bool on)
{
    rig_seen(r, member, source, RIG_TODAY, on);
}

void rig_seen(struct rig *r, one_id member, const char *source, int32_t day, bool on)
{
    index_apply(r->ix, &(struct index_op){.kind = INDEX_CHANNEL,
                                          .member = member,
                                          .text = bytes_of_str(source),
                                          .number = day,
                                          .on = on});
}

void rig_has(struct rig *r, one_id member, const char *ns, bool on)
{
    index_apply(r->ix, &(struct index_op){.kind = INDEX_HAS,
                                          .member = member,
                                          .name = name_id_of(NAME_NAMESPACE, bytes_of_str(ns)),
                                          .on = on});
}

void rig_value(struct rig *r, one_id member, const char *trait, const char *value, bool on)
{
    index_apply(r->ix, &(struct index_op){.kind = INDEX_VALUE,
                                          .member = member,
                                          .name = trait_id(trait),
                                          .text = bytes_of_str(value),
                                          .on = on});
}

void rig_number(struct rig *r, one_id member, const char *trait, int64_t v, bool on)
{
    index_apply(r->ix, &(struct index_op){.kind = INDEX_NUMBER,
                                          .member = member,
                                          .name = trait_id(trait),
                                          .number = v,
                                          .on = on});
}

void rig_first(struct rig *r, one_id member, const char *event, int32_t day, bool on)
{
    index_apply(r->ix, &(struct index_op){.kind = INDEX_FIRST,
                                          .member = member,
                                          .name = event_id(event),
                                          .number = day,
                                          .on = on});
}

void rig_last(struct rig *r, one_id member, const char *event, int32_t day, bool on)
{
    index_apply(r->ix, &(struct index_op){.kind = INDEX_LAST,
                                          .member = member,
                                          .name = event_id(event),
                                          .number = day,
                                          .on = on});
}

static void put_field(struct rig *r, struct index_event *e, const char *event, const char *field,
                      int64_t sum, const char *text)
{
    const struct schema_event *s = schema_event_by_name(r->schema, bytes_of_str(event));
    const struct schema_field *f = schema_field_by_name(s, bytes_of_str(field));
    size_t i = (size_t)(f - s->fields);
    e->fields[i].present = f->type == FIELD_NUMBER || text;
    e->fields[i].sum = sum;
    e->fields[i].text = bytes_of_str(text);
}

void rig_order(struct rig *r, one_id member, int32_t day, int32_t count, int64_t amount,
               const char *category, const char *where)
{
    struct index_event e = {.day = day, .count = count};
    put_field(r, &e, "order", "amount", amount, NULL);
    put_field(r, &e, "order", "category", 0, category);
    put_field(r, &e, "order", "where", 0, where);
    index_apply(r->ix,
                &(struct index_op){
                    .kind = INDEX_EVENT, .member = member, .name = event_id("order"), .event = &e});
}

void rig_view(struct rig *r, one_id member, int32_t day, int32_t count, const char *category)
{
    struct index_event e = {.day = day, .count = count};
    put_field(r, &e, "view", "category", 0, category);
    index_apply(r->ix,
                &(struct index_op){
                    .kind = INDEX_EVENT, .member = member, .name = event_id("view"), .event = &e});
}

void rig_publish(struct rig *r)
{
    assert_true(index_publish(r->ix));
}

const struct expr *rig_parse(struct rig *r, const char *text)
{
    struct expr *e = NULL;
    if (expr_parse(bytes_of_str(text), r->schema, &r->arena, &e, &r->err) != ERR_OK)
        fail_msg("%s: %s", text, r->err.msg);
    return e;
}

const struct measure *rig_measure_of(struct rig *r, const struct expr *term)
{
    struct buf text = {0};
    struct measure *m = NULL;
    struct expr plain = *term;
    plain.lo = plain.hi = 0;
    expr_format(&plain, &text);
    while (text.data[text.len - 1] != ')')
        text.len--;
    struct bytes kept = arena_copy(&r->arena, buf_bytes(&text));
    buf_free(&text);
    if (measure_parse(kept, &(struct expr_scope){.schema = r->schema}, &r->arena, &m, &r->err))
        fail_msg("%.*s: %s", (int)kept.len, kept.data, r->err.msg);
    return m;
}

void rig_keep(struct index *ix, const struct expr *e)
{
    index_keep(ix, &(struct index_definition){.expr = e}, 1);
}

struct index_query rig_query(const struct expr *e)
{
    return (struct index_query){.expr = e, .today = RIG_TODAY};
}

uint64_t rig_count(struct rig *r, const char *text)
{
    struct index_query q = rig_query(rig_parse(r, text));
    struct index_count count;
    if (index_count_members(r->ix, &q, &count, &r->err) != ERR_OK)
        fail_msg("%s: %s", text, r->err.msg);
    return count.members;
}

static int by_values(const void *a, const void *b)
{
    int order = 0;
    for (size_t k = 0; k < 2 && order == 0; k++) {
        const char *x = ((const struct rig_group *)a)->values[k];
        const char *y = ((const struct rig_group *)b)->values[k];
        order = x && y ? strcmp(x, y) : !x - !y;
    }
    return order;
}

static const char *value_of_label(struct rig *r, const struct report_key *key,
                                  const struct report_label *label)
{
    struct buf text = {0};
    bool has_value = report_put_label(&text, key, label);
    buf_put_u8(&text, 0);
    const char *copy = (const char *)arena_copy(&r->arena, buf_bytes(&text)).data;
    buf_free(&text);
    return has_value ? copy : NULL;
}

enum error_code rig_breakdown(struct rig *r, const struct index_query *q, const char *first,
                              const char *second, struct rig_group **out, size_t *n)
{
    const struct expr_scope scope = {.schema = r->schema};
    struct report report = {.n_keys = second ? 2 : 1, .n_totals = 1};
    struct report_share share;
    for (size_t k = 0; k < report.n_keys; k++)
        assert_int_equal(report_parse_key(bytes_of_str(k ? second : first), &scope, &r->arena,
                                          &report.keys[k], &r->err),
                         ERR_OK);
    enum error_code code =
        index_report(r->ix, q, &report, &(struct report_round){.wants_totals = true}, &r->arena,
                     &share, &(uint64_t){0}, &r->err);
    *n = share.n_groups;
    *out = arena_zalloc(&r->arena, (*n + 1) * sizeof **out);
    for (size_t i = 0; i < *n; i++) {
        (*out)[i].members = share.totals[i].members;
        for (size_t k = 0; k < report.n_keys; k++)
            (*out)[i].values[k] =
                value_of_label(r, &report.keys[k], &share.labels[i * report.n_keys + k]);
    }
    qsort(*out, *n, sizeof **out, by_values);
    return code;
}
