#include "records_rig.h"

#include <base/iso_time.h>
#include <cluster/rules.h>
#include <prepare/prepare.h>
#include <proto/records.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { TEXT_MAX = 1 << 16, PARTS_MAX = 16 };

static const char YAML[] =
    "cluster: records\n"
    "data: ./data\n"
    "shards: 6\n"
    "security: none\n"
    "replicas: 1\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "timezone: UTC\n"
    "identities: [{name: order, limit: 1000}, {name: mail, limit: 3, over_limit: newest}]\n"
    "traits:\n"
    "  - {name: points, type: counter, min: 0, expires: {months: 2}, ledger: true}\n"
    "  - {name: growth, type: counter}\n"
    "  - {name: city, type: enum}\n"
    "  - {name: likes, type: set}\n"
    "events:\n"
    "  order: {key: order_no, history_days: 120, keep_days: 90, metrics: [count, sum(amount)],\n"
    "          fields: {order_no: text, note: text, amount: number, tax: money, category: enum},\n"
    "          lines: {sku: enum, category: enum, qty: number, amount: number}}\n"
    "  gift: {key: gift_no, keep_days: 90, metrics: [count], fields: {gift_no: text}}\n"
    "  cart: {keep_days: 30, metrics: [count], lines: {sku: enum, amount: number}}\n"
    "  browse: {history_days: 20, keep_days: 40, metrics: [count, sum(price)],\n"
    "           fields: {seconds: number, price: number, page: enum},\n"
    "           lines: {sku: enum, amount: number}}\n"
    "currency: CNY\n"
    "rates: {JPY: 0.05, USD: 7}\n"
    "levels: {by: growth, steps: {silver: 1000}}\n";

uint32_t records_ignored, records_rules;

int records_setup(void **state)
{
    return records_setup_with(state, RULES_NEWEST);
}

int records_setup_with(void **state, uint32_t rules)
{
    return records_setup_from(state, YAML, rules);
}

int records_setup_from(void **state, const char *yaml, uint32_t rules)
{
    if (world_setup_with(state, yaml) != 0 || clock_set_timezone("UTC") != 0)
        return -1;
    struct world *w = *state;
    records_rules = rules;
    w->options.book_block_bytes = 300;
    world_reopen(w);
    struct command c = {.type = COMMAND_RULES,
                        .rules = rules,
                        .catalogue = machine_catalogue(w->machines[0])->version};
    c = (struct command){.type = COMMAND_SEGMENT_SYNC, .content = world_run_at(w, 0, &c).content};
    for (unsigned i = 1; i < WORLD_SHARDS; i++)
        assert_int_equal(world_run_at(w, i, &c).status, REPLY_OK);
    go_to_day(w, date("2026-11-10"));
    return 0;
}

/* --- sending --- */

static void *room(struct world *w, size_t size)
{
    void *p = arena_zalloc(&w->arena, size);
    assert_non_null(p);
    return p;
}

static struct named_value value_of(struct world *w, char *word)
{
    char *text = strchr(word, '=') + 1, *end, *rest;
    struct named_value v = {.name = bytes_of(word, (size_t)(text - 1 - word)),
                            .type = VALUE_INTEGER,
                            .integer = strtoll(text, &end, 10)};
    if (strncmp(word, "updated=", 8) == 0 && !*end)
        v.integer = (msec_t)date("2026-01-01") * MSEC_PER_DAY + v.integer * 60000;
    if (end > text && !*end)
        return v;
    v = (struct named_value){.name = v.name, .type = VALUE_TEXT, .text = bytes_of_str(text)};
    if (strcmp(text, "null") == 0)
        return (struct named_value){.name = v.name, .type = VALUE_NULL};
    if (!strchr(text, '~'))
        return v;
    v = (struct named_value){
        .name = v.name, .type = VALUE_LIST, .list = room(w, PARTS_MAX * sizeof *v.list)};
    for (char *item = strtok_r(text, "~", &rest); item; item = strtok_r(NULL, "~", &rest))
        v.list[v.n_list++] = bytes_of_str(item);
    return v;
}

static void read_change(const char *word, struct named_value v, struct event_message *e)
{
    struct named_identity mail = {bytes_of_str("mail"), v.text};
    bool is_mail = strstr(word, "mail=") != NULL;
    v.name = bytes_of_str("likes");
    if (is_mail && v.text.len > 0)
        e->ids[e->n_ids++] = mail;
    if (is_mail && word[0] == '!')
        e->current[e->n_current++] = mail;
    else if (word[0] == '!')
        e->traits_replace[e->n_traits_replace++] = v.name;
    if (word[0] == '-')
        e->traits_remove[e->n_traits_remove++] = v;
    else if (!is_mail && (v.text.len > 0 || v.n_list > 0))
        e->traits[e->n_traits++] = v;
}

static void read_head(struct world *w, char *text, struct event_message *e)
{
    char *rest;
    e->ids = room(w, PARTS_MAX * sizeof *e->ids);
    e->counters = room(w, PARTS_MAX * sizeof *e->counters);
    e->spends = room(w, sizeof *e->spends);
    e->traits = room(w, PARTS_MAX * sizeof *e->traits);
    e->traits_remove = room(w, sizeof *e->traits_remove);
    e->traits_replace = room(w, sizeof *e->traits_replace);
    e->current = room(w, sizeof *e->current);
    for (char *word = strtok_r(text, " ", &rest); word; word = strtok_r(NULL, " ", &rest)) {
        if (!strchr(word, '=')) {
            struct identity id = id_of(w, (unsigned)strtoul(word, NULL, 10));
            e->ids[e->n_ids++] = (struct named_identity){bytes_of_str("order"), id.value};
            continue;
        }
        struct named_value v = value_of(w, word);
        if (strncmp(word, "id=", 3) == 0) {
            e->message_id = v.text;
        } else if (strncmp(word, "ago=", 4) == 0) {
            e->ts = (today(w) - v.integer) * MSEC_PER_DAY + 1000;
        } else if (strncmp(word, "event=", 6) == 0) {
            e->event = v.text;
        } else if (strncmp(word, "city=", 5) == 0) {
            e->traits[e->n_traits++] = v;
        } else if (strstr(word, "likes=") || strstr(word, "mail=")) {
            read_change(word, v, e);
        } else if (strncmp(word, "keeps=", 6) == 0) {
            e->keeps = (uint32_t)v.integer;
        } else if (strncmp(word, "backfill=", 9) == 0) {
            e->is_backfill = true;
        } else if (strncmp(word, "source=", 7) == 0) {
            e->source = v.text;
        } else if (strncmp(word, "paid=", 5) == 0) {
            e->is_paid = v.integer != 0;
        } else if (strncmp(word, "spend=", 6) == 0) {
            v.name = bytes_of_str("points");
            e->spends[e->n_spends++] = v;
        } else {
            e->counters[e->n_counters++] = v;
        }
    }
}

static struct line_message read_values(struct world *w, char *text)
{
    struct line_message line = {room(w, PARTS_MAX * sizeof *line.fields), 0};
    char *rest;
    for (char *word = strtok_r(text, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
        line.fields[line.n_fields++] = value_of(w, word);
    return line;
}

struct event_message read_event(struct world *w, char *text)
{
    struct event_message e = {.source = bytes_of_str("till")};
    char *rest;
    e.lines = room(w, strlen(text) * sizeof *e.lines);
    read_head(w, strtok_r(text, "|", &rest), &e);
    char *part = strtok_r(NULL, "|", &rest);
    if (!part)
        return e;
    struct line_message fields = read_values(w, part);
    e.fields = fields.fields;
    e.n_fields = fields.n_fields;
    e.event = e.event.len ? e.event : bytes_of_str("order");
    while ((part = strtok_r(NULL, "|", &rest)))
        e.lines[e.n_lines++] = read_values(w, part);
    return e;
}

static struct bytes keep(struct world *w, struct buf *b)
{
    struct bytes kept = arena_copy(&w->arena, buf_bytes(b));
    buf_free(b);
    return kept;
}

/* Logs from before RULES_PROGRAMME have versions without the extended part. */
static struct bytes without_extension(struct world *w, struct bytes record)
{
    struct record_message m;
    struct buf out = {0};
    assert_true(record_message_decode(record, &m));
    m.version.is_extended = false;
    record_message_encode(&m, &out);
    return keep(w, &out);
}

enum { RULES_ELEMENTS = 9 };

/* Logs from before RULES_ELEMENTS can only add to a set. */
static struct bytes with_unions(struct world *w, struct bytes facts)
{
    struct facts_builder b;
    struct buf out = {0};
    struct fact f;
    facts_builder_init(&b, &w->arena);
    for (struct facts_iter it = facts_iter_of(facts); facts_next(&it, &f);) {
        assert_true(f.kind != FACT_ELEMENT || f.number);
        f.kind = f.kind == FACT_ELEMENT ? FACT_UNION : f.kind;
        facts_builder_add(&b, &f);
    }
    assert_true(facts_builder_finish(&b, &out));
    return keep(w, &out);
}

__attribute__((format(printf, 4, 0))) static enum error_code
prepare(struct world *w, struct saga_start *out, struct error *err, const char *fmt, va_list args)
{
    static char text[TEXT_MAX];
    int n = vsnprintf(text, sizeof text, fmt, args);
    assert_true(n < TEXT_MAX);
    struct event_message e = read_event(w, memcpy(room(w, (size_t)n + 1), text, (size_t)n));
    struct prepare_rules rules = {
        .schema = w->schema, .now_ms = ++w->now, .makes_patches = records_rules >= RULES_ONE_MODEL};
    *out = (struct saga_start){.kind = SAGA_INGEST, .deadline_ms = 1000};
    struct saga_ingest *in = &out->in.ingest;
    enum error_code rc = prepare_event(&e, &rules, &w->arena, in, &records_ignored, err);
    if (rc == ERR_OK && records_rules < RULES_PROGRAMME && in->record.len > 0)
        in->record = without_extension(w, in->record);
    if (rc == ERR_OK && records_rules < RULES_ELEMENTS)
        in->facts = with_unions(w, in->facts);
    return rc;
}

struct saga_start event_start(struct world *w, const char *fmt, ...)
{
    struct saga_start start;
    struct error err;
    va_list args;
    va_start(args, fmt);
    enum error_code rc = prepare(w, &start, &err, fmt, args);
    va_end(args);
    assert_int_equal(rc, ERR_OK);
    return start;
}

struct saga_answer send_event(struct world *w, const char *fmt, ...)
{
    struct saga_start start;
    struct error err;
    va_list args;
    va_start(args, fmt);
    enum error_code rc = prepare(w, &start, &err, fmt, args);
    va_end(args);
    if (rc == ERR_OK)
        return run_saga(w, &start);
    struct bytes why = arena_copy(&w->arena, bytes_of(err.msg, strlen(err.msg) + 1));
    return (struct saga_answer){.code = err.code, .text = bytes_of(why.data, why.len - 1)};
}

void unlink_people(struct world *w, unsigned stays, unsigned leaves)
{
    struct identity ids[] = {id_of(w, stays), id_of(w, leaves)};
    struct command c = {.type = COMMAND_UNLINK, .ids = ids, .n_ids = 2};
    c.profile = world_view(w, 0, ids[0])->id;
    c.epoch = world_locate(w, c.profile, ids[0], false).epoch;
    assert_int_equal(world_run(w, &c).status, REPLY_PARTED);
}

void pass_days(struct world *w, int days)
{
    for (int i = 0; i < days; i++) {
        go_to_day(w, today(w) + 1);
        for (unsigned shard = 0; shard < WORLD_SHARDS; shard++)
            (void)world_run_at(w, shard, &(struct command){.type = COMMAND_EXPIRE, .limit = 1000});
    }
}

/* --- looking --- */

__attribute__((format(printf, 2, 3))) static void append(char *text, const char *fmt, ...)
{
    size_t at = strlen(text);
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text + at, 1024 - at, fmt, args);
    va_end(args);
}

const char *summary(struct world *w, unsigned person)
{
    const struct profile_view *v = world_view(w, 0, id_of(w, person));
    char *text = room(w, 1024);
    for (const struct profile_event *e = v->events; e < v->events + v->n_events; e++) {
        if (bytes_equal(e->name, bytes_of_str("order")))
            append(text, "%lld orders of %.10g, %lld to %lld days ago", (long long)e->count,
                   e->n_sums ? e->sums[0].real : 0, (long long)(today(w) - e->first / MSEC_PER_DAY),
                   (long long)(today(w) - e->last / MSEC_PER_DAY));
    }
    append(text, "%s, %lld points", text[0] ? "" : "no orders",
           (long long)(v->n_counters ? balance(w, person) : 0));
    return text;
}

const char *lots(struct world *w, unsigned person)
{
    struct statement_account a = statement(w, person);
    char *text = room(w, 1024);
    for (size_t i = 0; i < a.n_lots; i++)
        append(text, "%s%s:%lld", i ? " " : "", iso_time_date(a.lots[i].last_day).text,
               (long long)a.lots[i].amount);
    return text;
}

const char *entries(struct world *w, unsigned person)
{
    struct statement_account a = statement(w, person);
    char *text = room(w, 1024);
    assert_int_equal(a.carried, 0);
    for (const struct statement_entry *e = a.entries; e < a.entries + a.n_entries; e++) {
        struct bytes id = e->is_expiry ? bytes_of_str("expired") : e->message_id;
        append(text, "%s%.*s:%lld", text[0] ? ", " : "", (int)id.len, (const char *)id.data,
               (long long)e->amount);
    }
    return text;
}
