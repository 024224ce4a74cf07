#include "imports_rig.h"

#include <base/hash.h>
#include <cluster/rules.h>
#include <prepare/hashes.h>
#include <prepare/people.h>
#include <proto/history.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { WORDS_MAX = 16, TEXT_MAX = 1024, PAGE = 100 };

static const char YAML[] =
    "{cluster: imports, data: ./data, shards: 6, security: none, replicas: 1, timezone: UTC,\n"
    " nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}],\n"
    " routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}],\n"
    " identities: [{name: member, limit: 1}, {name: order, limit: 100000},\n"
    "   {name: phone, limit: 2, over_limit: newest, normalize: phone, search: last4},\n"
    "   {name: hash, hash: {of: phone, recipe: md5(national)}},\n"
    "   {name: device, limit: 100, bridges: false}],\n"
    " traits: [{name: points, type: counter, min: 0, expires: {months: 2}, ledger: true},\n"
    "   {name: growth, type: counter}, {name: city, type: enum}, {name: likes, type: set}],\n"
    " events: {\n"
    "   order: {key: order_no, history_days: 120, keep_days: 90, metrics: [count, sum(amount)],\n"
    "     fields: {order_no: text, amount: number, category: enum}, search: true,\n"
    "     lines: {sku: enum, qty: number, amount: number}},\n"
    "   cart: {keep_days: 30, metrics: [count], lines: {sku: enum, amount: number}},\n"
    "   browse: {history_days: 20, keep_days: 40, metrics: [count, sum(price)],\n"
    "     fields: {price: number, page: enum}, lines: {sku: enum, amount: number}}}}\n";

static struct hashers hashers;

int imports_setup(void **state)
{
    return imports_setup_with(state, RULES_NEWEST);
}

int imports_setup_with(void **state, uint32_t rules)
{
    if (records_setup_from(state, YAML, rules) != 0)
        return -1;
    const struct world *w = *state;
    return hashers_load(&hashers, w->schema, NULL, NULL) ? 0 : -1;
}

unsigned setting(const char *name, unsigned otherwise)
{
    const char *text = getenv(name); /* NOLINT(concurrency-mt-unsafe): there is one thread */
    return text ? (unsigned)strtoul(text, NULL, 10) : otherwise;
}

static void *room(struct world *w, size_t size)
{
    void *p = arena_zalloc(&w->arena, size);
    assert_non_null(p);
    return p;
}

static char *copy_of(struct world *w, const char *text)
{
    return memcpy(room(w, strlen(text) + 1), text, strlen(text) + 1);
}

/* --- identities --- */

static struct named_identity named_as_sent(struct world *w, const char *word)
{
    char text[32];
    uint8_t hash[HASH_MAX];
    unsigned k = (unsigned)strtoul(word + 1, NULL, 10);
    if (word[0] == 'a')
        return (struct named_identity){bytes_of_str("order"), id_of(w, k).value};
    if (word[0] == 'm' || word[0] == 'd') {
        const char *ns = word[0] == 'm' ? "member" : "device";
        return (struct named_identity){bytes_of_str(ns),
                                       world_id(w, ns, k % WORLD_SHARDS, k).value};
    }
    (void)snprintf(text, sizeof text, "+86139010%05u", k);
    if (word[0] == 'p')
        return (struct named_identity){bytes_of_str("phone"), bytes_of_str(copy_of(w, text))};
    return (struct named_identity){
        bytes_of_str("hash"),
        arena_copy(&w->arena, hasher_hash(hashers.all, bytes_of_str(text), hash))};
}

struct identity named(struct world *w, const char *word)
{
    struct named_identity id = named_as_sent(w, word);
    return (struct identity){name_id_of(NAME_NAMESPACE, id.ns), id.value};
}

one_id owner(struct world *w, const char *word)
{
    struct saga_start start = {
        .kind = SAGA_READ, .deadline_ms = 1000, .in.read.id = named(w, word)};
    struct saga_answer a = run_saga(w, &start);
    if (a.code != ERR_OK)
        assert_int_equal(a.code, ERR_NOT_FOUND);
    return a.code == ERR_OK ? a.profile : 0;
}

/* --- sending --- */

struct saga_start import_start(struct world *w, uint32_t import, const char *text)
{
    struct event_message head = {.ids = room(w, WORDS_MAX * sizeof *head.ids),
                                 .tags_add = room(w, WORDS_MAX * sizeof(struct bytes)),
                                 .tags_remove = room(w, WORDS_MAX * sizeof(struct bytes))};
    char *all = room(w, strlen(text) + 3);
    bool is_opening = false;
    (void)snprintf(all, strlen(text) + 3, " %s ", text);
    for (char *word = all + 1; *word && *word != '|'; word += strcspn(word, " ") + 1) {
        size_t len = strcspn(word, " ");
        if (len == 0 || memchr(word, '=', len))
            continue;
        if (word[0] == '+')
            head.tags_add[head.n_tags_add++] = arena_copy(&w->arena, bytes_of(word + 1, len - 1));
        else if (word[0] == '-')
            head.tags_remove[head.n_tags_remove++] =
                arena_copy(&w->arena, bytes_of(word + 1, len - 1));
        else if (word[0] == 'o')
            is_opening = true;
        else
            head.ids[head.n_ids++] = named_as_sent(w, word);
        memset(word, ' ', len);
    }
    struct event_message e = read_event(w, all);
    e.ids = head.ids, e.n_ids = head.n_ids;
    e.tags_add = head.tags_add, e.n_tags_add = head.n_tags_add;
    e.tags_remove = head.tags_remove, e.n_tags_remove = head.n_tags_remove;
    if (e.message_id.len == 0 && !strstr(text, "order_no=")) {
        char id[32];
        (void)snprintf(id, sizeof id, "message-%u", w->next_message++);
        e.message_id = bytes_of_str(copy_of(w, id));
    }
    if (e.ts != 0 && e.ts / MSEC_PER_DAY < today(w) - 1) /* entries of one time are listed as they
                                                      have counted, and copies count late */
        e.ts += (msec_t)(hash64(e.message_id) % 1000000);
    struct prepare_rules rules = {.schema = w->schema,
                                  .hashers = &hashers,
                                  .now_ms = ++w->now,
                                  .makes_patches = records_rules >= RULES_ONE_MODEL};
    struct saga_start start = {.kind = SAGA_INGEST, .deadline_ms = 1000};
    struct error err;
    if (prepare_event(&e, &rules, &w->arena, &start.in.ingest, &records_ignored, &err) != ERR_OK)
        fail_msg("%s: %s", text, err.msg);
    start.in.ingest.import = import;
    start.in.ingest.is_opening = is_opening;
    return start;
}

struct saga_answer import_event(struct world *w, uint32_t import, const char *fmt, ...)
{
    char text[TEXT_MAX];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    struct saga_start start = import_start(w, import, text);
    return run_saga(w, &start);
}

struct saga_answer change_person(struct world *w, enum command_type type, const char *words)
{
    struct identity ids[WORDS_MAX];
    struct command c = {.type = type, .ids = ids, .source = bytes_of_str("ann")};
    char *rest;
    for (char *word = strtok_r(copy_of(w, words), " ", &rest); word;
         word = strtok_r(NULL, " ", &rest))
        ids[c.n_ids++] = named(w, word);
    c.profile = owner(w, words);
    c.epoch = world_locate(w, c.profile, named(w, words), false).epoch;
    c.n_ids = type == COMMAND_ERASE ? 0 : c.n_ids;
    w->now++;
    return run_saga(
        w, &(struct saga_start){.kind = SAGA_CHANGE, .deadline_ms = 1000, .in.change = {&c}});
}

/* --- imports --- */

uint32_t import_begin(struct world *w, uint32_t days)
{
    struct command c = {.type = COMMAND_IMPORT_BEGIN, .cursor = ++w->next_message, .limit = days};
    struct reply r = world_run_at(w, 0, &c);
    struct error err;
    assert_int_equal(r.status, REPLY_OK);
    const Oneid__V1__ImportEntry *e =
        generated_unpack(&oneid__v1__import_entry__descriptor, r.content, &w->arena, &err);
    assert_non_null(e);
    return e->id;
}

const Oneid__V1__ImportEntry *import_entry(struct world *w, uint32_t import)
{
    struct error err;
    struct reply r =
        world_run_at(w, 0, &(struct command){.type = COMMAND_IMPORTS, .import = import});
    const Oneid__V1__ImportList *list =
        generated_unpack(&oneid__v1__import_list__descriptor, r.content, &w->arena, &err);
    return list && list->n_imports == 1 ? list->imports[0] : NULL;
}

struct reply import_decide_undo(struct world *w, uint32_t import)
{
    return world_run_at(w, 0, &(struct command){.type = COMMAND_IMPORT_UNDO, .import = import});
}

void import_sync(struct world *w)
{
    struct buf all = {0};
    catalogue_encode(machine_catalogue(w->machines[0]), &all);
    struct command c = {.type = COMMAND_SEGMENT_SYNC, .content = buf_bytes(&all)};
    for (unsigned i = 1; i < w->map->n_shards; i++)
        assert_int_equal(world_run_at(w, i, &c).status, REPLY_OK);
    buf_free(&all);
}

bool import_step(struct world *w, unsigned shard, uint32_t limit)
{
    struct command c = {.type = COMMAND_IMPORT_STEP, .limit = limit};
    if (machine_imports_due(w->machines[shard]) == INT64_MAX)
        return false;
    assert_int_equal(world_run_at(w, shard, &c).status, REPLY_OK);
    return true;
}

static void sweep(struct world *w, unsigned shard)
{
    struct saga_start start = {
        .kind = SAGA_SWEEP,
        .deadline_ms = 1000,
        .in.sweep = {.slot = cluster_map_range(w->map, (shard_id)shard).first, .limit = 4}};
    for (size_t n; (n = machine_in_flight(w->machines[shard])) > 0; w->now++) {
        assert_int_equal(run_saga(w, &start).code, ERR_OK);
        assert_true(machine_in_flight(w->machines[shard]) < n);
    }
}

void import_settle(struct world *w)
{
    for (bool is_busy = true; is_busy;) {
        is_busy = false;
        for (unsigned i = 0; i < w->map->n_shards; i++) {
            is_busy = import_step(w, i, 128) || is_busy;
            sweep(w, i);
        }
    }
}

static void relink(struct world *w, const struct refused_row *row)
{
    struct saga_start start = {.kind = SAGA_INGEST, .deadline_ms = 1000};
    assert_int_equal(prepare_relink(row, w->schema, &hashers, &w->arena, &start.in.ingest), ERR_OK);
    w->now++;
    const struct profile_view *holder =
        row->reason == REFUSAL_FREED ? world_view(w, 0, row->id) : NULL;
    const struct profile_view *other =
        holder && row->with.ns != NAMESPACE_FORMER ? world_view(w, 0, row->with) : NULL;
    if (holder && !(other && other->id == holder->id))
        return;
    enum error_code code = run_saga(w, &start).code;
    assert_true(code == ERR_OK || code == ERR_NOT_FOUND);
}

void import_relink(struct world *w, uint32_t import)
{
    struct command c = {
        .type = COMMAND_RELINKS, .limit = 3, .ts = import_entry(w, import)->began_ms};
    for (unsigned i = 0; i < w->map->n_shards; i += c.cursor == 0) {
        struct reply r = world_run_at(w, i, &c);
        assert_int_equal(r.status, REPLY_OK);
        for (size_t k = 0; k < r.n_refusals; k++)
            relink(w, &r.refusals[k]);
        c.cursor = r.cursor;
    }
}

void import_undo(struct world *w, uint32_t import)
{
    assert_int_equal(import_decide_undo(w, import).status, REPLY_OK);
    import_sync(w);
    import_settle(w);
    import_relink(w, import);
    world_check(w);
}

static void add_figures(struct world *w, Oneid__V1__UndoFigures *to,
                        const Oneid__V1__UndoFigures *f)
{
    const ProtobufCMessageDescriptor *type = f->base.descriptor;
    for (const ProtobufCFieldDescriptor *d = type->fields; d < type->fields + type->n_fields; d++) {
        if (d->type == PROTOBUF_C_TYPE_UINT64)
            *(uint64_t *)(void *)((char *)to + d->offset) +=
                *(const uint64_t *)(const void *)((const char *)f + d->offset);
    }
    Oneid__V1__UndoAmount **all = room(w, (to->n_amounts + f->n_amounts + 1) * sizeof(void *));
    for (size_t i = 0; i < to->n_amounts + f->n_amounts; i++)
        all[i] = i < to->n_amounts ? to->amounts[i] : f->amounts[i - to->n_amounts];
    to->amounts = all;
    to->n_amounts += f->n_amounts;
    if (f->n_copying_imports > 0)
        to->copying_imports = f->copying_imports, to->n_copying_imports = f->n_copying_imports;
    if (f->n_first_mismatched > 0)
        to->first_mismatched = f->first_mismatched, to->n_first_mismatched = f->n_first_mismatched;
}

Oneid__V1__UndoFigures import_preview(struct world *w, uint32_t import)
{
    Oneid__V1__UndoFigures all = {GENERATED(undo_figures)};
    struct error err;
    for (unsigned i = 0; i < w->map->n_shards; i++) {
        struct command c = {.type = COMMAND_UNDO_PREVIEW, .import = import, .limit = PAGE};
        do {
            struct reply r = world_run_at(w, i, &c);
            assert_int_equal(r.status, REPLY_OK);
            const Oneid__V1__UndoFigures *f =
                generated_unpack(all.base.descriptor, r.content, &w->arena, &err);
            assert_non_null(f);
            add_figures(w, &all, f);
            c.cursor = r.cursor;
        } while (c.cursor != 0);
    }
    return all;
}

int64_t preview_amount(const Oneid__V1__UndoFigures *f, const char *name, const char *field)
{
    int64_t sum = 0;
    for (size_t i = 0; i < f->n_amounts; i++) {
        const Oneid__V1__UndoAmount *a = f->amounts[i];
        if (bytes_equal(bytes_of_binary(a->event.len ? a->event : a->counter),
                        bytes_of_str(name)) &&
            bytes_equal(bytes_of_binary(a->field), bytes_of_str(field)))
            sum += a->amount;
    }
    return sum;
}

/* --- looking --- */

#define SPAN(b) (int)(b).len, (b).len ? (const char *)(b).data : ""

__attribute__((format(printf, 2, 3))) static void say(struct buf *out, const char *fmt, ...)
{
    char text[TEXT_MAX];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    buf_put(out, text, strlen(text));
}

static const char *said(struct world *w, struct buf *text)
{
    buf_put_u8(text, 0);
    const char *copy = copy_of(w, (const char *)text->data);
    buf_free(text);
    return copy;
}

static int by_word(const void *a, const void *b)
{
    return strcmp(a, b);
}

const char *identities(struct world *w, const char *word)
{
    const struct profile_view *v = world_view(w, 0, named(w, word));
    char(*words)[WORDS_MAX] = room(w, (v ? v->n_ids : 1) * sizeof *words);
    struct buf out = {0};
    size_t n = 0;
    for (size_t i = 0; v && i < v->n_ids; i++) {
        char value[TEXT_MAX], letter = (char)v->ids[i].ns.data[0];
        (void)snprintf(value, sizeof value, "%.*s", SPAN(v->ids[i].value));
        if (strchr("mopd", letter))
            (void)snprintf(
                words[n++], sizeof *words, "%c%lu", letter == 'o' ? 'a' : letter,
                strtoul(letter == 'p' ? value + strlen(value) - 5 : strchr(value, '-') + 1, NULL,
                        10));
    }
    qsort(words, n, sizeof *words, by_word);
    for (size_t i = 0; i < n; i++)
        say(&out, "%s%s", i ? " " : "", words[i]);
    return said(w, &out);
}

static void say_values(struct buf *out, const struct named_value *values, size_t n)
{
    for (size_t k = 0; k < n; k++) {
        const struct named_value *v = &values[k];
        say(out, " %.*s=%lld/%.10g/%.*s", SPAN(v->name), (long long)v->integer, v->real,
            SPAN(v->text));
        for (size_t i = 0; i < v->n_list; i++)
            say(out, "~%.*s", SPAN(v->list[i]));
    }
}

static void say_view(struct buf *out, const struct profile_view *v)
{
    say(out, ", %zu in all\n", v->n_ids);
    say_values(out, v->traits, v->n_traits);
    say_values(out, v->counters, v->n_counters);
    for (size_t i = 0; i < v->n_tags; i++)
        say(out, " +%.*s", SPAN(v->tags[i]));
    for (size_t i = 0; i < v->n_channels; i++)
        say(out, "\n%.*s %lld to %lld", SPAN(v->channels[i].source),
            (long long)v->channels[i].first, (long long)v->channels[i].last);
    for (size_t i = 0; i < v->n_events; i++) {
        const struct profile_event *e = &v->events[i];
        say(out, "\n%lld %.*s %lld to %lld", (long long)e->count, SPAN(e->name),
            (long long)e->first, (long long)e->last);
        say_values(out, e->sums, e->n_sums);
        say_values(out, e->last_fields, e->n_last_fields);
    }
}

static void say_statement(struct world *w, struct buf *out, one_id person)
{
    struct command c = {.type = COMMAND_GET, .profile = person, .aspect = ASPECT_STATEMENT};
    struct statement_account a;
    for (struct reader r = reader_of(world_run(w, &c).content); reader_left(&r) > 0;) {
        assert_int_equal(statement_take(&r, &w->arena, &a), ERR_OK);
        say(out, "\ncarried %lld;", (long long)a.carried);
        for (size_t i = 0; i < a.n_lots; i++)
            say(out, " %d:%lld", a.lots[i].last_day, (long long)a.lots[i].amount);
        for (size_t i = 0; i < a.n_entries; i++)
            say(out, "\n  %lld %.*s %lld", (long long)a.entries[i].ts,
                SPAN(a.entries[i].message_id), (long long)a.entries[i].amount);
    }
}

static void say_history(struct world *w, struct buf *out, one_id person)
{
    name_id events[] = {name_id_of(NAME_EVENT, bytes_of_str("order")),
                        name_id_of(NAME_EVENT, bytes_of_str("browse"))};
    struct history_page page;
    struct buf query = {0};
    history_query_encode(
        &(struct history_query){.limit = HISTORY_LIMIT_MAX, .events = events, .n_events = 2},
        &query);
    struct reply r = world_run(w, &(struct command){.type = COMMAND_GET,
                                                    .profile = person,
                                                    .aspect = ASPECT_HISTORY,
                                                    .content = buf_bytes(&query)});
    buf_free(&query);
    assert_int_equal(history_decode(r.content, &w->arena, &page, NULL), ERR_OK);
    for (size_t k = 0; k < page.n_items; k++) {
        const struct history_item *h = &page.items[k];
        say(out, "\n%.*s %.*s at %lld, state %d, corrected %d, %zu refunds", SPAN(h->event),
            SPAN(h->key), (long long)h->ts, h->state, h->corrected, h->n_refunds);
        say_values(out, h->fields, h->n_fields);
        say_values(out, h->counters, h->n_counters);
        for (size_t i = 0; i < h->n_lines; i++)
            say_values(out, h->lines[i].fields, h->lines[i].n_fields);
    }
}

const char *portrait(struct world *w, const char *word)
{
    const struct profile_view *v = world_view(w, 0, named(w, word));
    struct buf out = {0};
    if (!v)
        return "";
    say(&out, "%s", identities(w, word));
    say_view(&out, v);
    say_statement(w, &out, v->id);
    say_history(w, &out, v->id);
    return said(w, &out);
}

uint64_t count_people(struct world *w)
{
    uint64_t n = 0;
    for (unsigned i = 0; i < w->map->n_shards; i++)
        n += world_stats(w, i)->profiles;
    return n;
}

struct search {
    struct bytes text; /* empty: every row */
    size_t n;
};

static bool has_text(struct bytes in, struct bytes text)
{
    for (size_t at = 0; at + text.len <= in.len; at++) {
        if (bytes_equal(bytes_of(in.data + at, text.len), text))
            return true;
    }
    return false;
}

static bool on_row(void *ctx, struct bytes key, struct bytes value)
{
    struct search *s = ctx;
    s->n += has_text(key, s->text) || has_text(value, s->text);
    return true;
}

static size_t search(struct world *w, struct bytes prefix, struct bytes text)
{
    struct search s = {text, 0};
    for (unsigned i = 0; i < w->map->n_shards; i++)
        store_scan(w->stores[i], prefix, on_row, &s);
    return s.n;
}

size_t count_rows(struct world *w, char kind)
{
    return search(w, bytes_of(&kind, 1), bytes_of(NULL, 0));
}

bool is_stored(struct world *w, const char *word)
{
    return search(w, bytes_of(NULL, 0), named(w, word).value) > 0;
}
