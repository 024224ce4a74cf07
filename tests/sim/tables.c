#include "tables.h"

#include "copies.h"

#include <base/alloc.h>
#include <lookup/draft.h>
#include <profiles/tables.h>
#include <proto/batch_clock.h>
#include <proto/table_rows.h>
#include <query/query.h>
#include <query/range.h>

#include <inttypes.h>
#include <stdlib.h>

enum { CITIES, GOODS, TABLES };
enum { ZONES = 3, VERSIONS_MAX = 1024, CALLS_MAX = 1024, ROWS_MAX = 24, TEXT_BYTES = 4096 };

static const char *const NAMES[TABLES] = {"cities", "goods"};
static char ZONE[] = "zone", ZONE_NAMES[ZONES][3] = {"z0", "z1", "z2"};

struct tables {
    const struct lookup *versions[VERSIONS_MAX]; /* made from reads of shard 0's model */
    size_t n_versions;
    uint32_t n_calls;
    uint64_t named[CALLS_MAX]; /* by the call's commands; 0: none has arrived */
};

const char *tables_text(const struct plan *p, bool has_lines)
{
    if (!p->has_tables)
        return "";
    return has_lines ? "tables:\n  cities: {for: [city], columns: {zone: enum}}\n"
                       "  goods: {for: [sale.line.sku], columns: {zone: enum}}\n"
                     : "tables:\n  cities: {for: [city], columns: {zone: enum}}\n";
}

void tables_begin(struct world *w)
{
    if (w->plan.has_tables)
        w->tables = zalloc_or_abort(sizeof *w->tables);
}

void tables_end(struct world *w)
{
    for (size_t i = 0; w->tables && i < w->tables->n_versions; i++)
        lookup_release(w->tables->versions[i]);
    free(w->tables);
}

/* --- the plain rows --- */

static const struct schema_column *zone_column(const struct world *w, int table)
{
    return &schema_table_by_name(&w->config->schema, bytes_of_str(NAMES[table]))->columns[1];
}

static const struct lookup *rows_of(const struct world *w, uint64_t version)
{
    for (size_t i = w->tables->n_versions; i-- > 0;) {
        if (lookup_version(w->tables->versions[i]) == version)
            return w->tables->versions[i];
    }
    if (version != 0)
        world_fail(&the_world,
                   "version %" PRIu64 " of the tables is named, and was never published (T1)",
                   version);
    return NULL;
}

/* It reads the present rows, and not the list of changes from which the nodes make theirs. */
static void add_table(struct world *w, const struct schema_table *table, struct lookup_draft *d)
{
    struct command c = {.type = COMMAND_TABLE_READ, .name = bytes_of_str(table->name)};
    struct reply r;
    struct error err;

    machine_read(w->shards[0].machine, world_wall(w), &c, &w->scratch, &r);
    const Oneid__V1__TablePage *page =
        generated_unpack(&oneid__v1__table_page__descriptor, r.rows, &w->scratch, &err);
    if (r.status != REPLY_OK || !page || page->next.len > 0)
        abort();
    for (size_t i = 0; i < page->n_rows; i++) {
        const Oneid__V1__TableRow *row = page->rows[i];
        struct lookup_put zone = {table->columns[1].id, CELL_ENUM,
                                  bytes_of_str(row->n_cells ? row->cells[0]->text : ""), 0};
        lookup_draft_put(d, table->id, bytes_of_str(row->key), &zone, row->n_cells);
    }
}

static void note_version(struct world *w)
{
    struct tables *t = w->tables;
    uint64_t version = machine_table_version(w->shards[0].machine);

    if (version == (t->n_versions ? lookup_version(t->versions[t->n_versions - 1]) : 0))
        return;
    if (t->n_versions == VERSIONS_MAX)
        abort();
    struct lookup_draft *d = lookup_draft_open(NULL);
    for (size_t i = 0; i < w->config->schema.n_tables; i++)
        add_table(w, &w->config->schema.tables[i], d);
    t->versions[t->n_versions++] = lookup_draft_seal(d, version);
}

void tables_give(const struct world *w, struct machine *m)
{
    if (w->tables)
        machine_set_tables(m, rows_of(w, machine_tables_version(m)));
}

void tables_follow(struct world *w, struct model *s)
{
    if (!w->tables)
        return;
    if (s == &w->shards[0])
        note_version(w);
    w->seen.table_versions +=
        machine_tables_version(s->machine) != lookup_version(machine_tables(s->machine));
    tables_give(w, s->machine);
}

void tables_check_replica(const struct hosted *h)
{
    const struct machine *m = h->live.state->machine;

    if (h->world->tables && lookup_digest(machine_tables(m)) !=
                                lookup_digest(rows_of(h->world, machine_tables_version(m))))
        world_fail(h->world, "n%u s%u reads other rows than those of version %" PRIu64 " (T2)",
                   h->node, h->shard, machine_tables_version(m));
}

bool tables_are_everywhere(const struct world *w)
{
    for (uint32_t s = 0; w->tables && s < w->n_shards; s++) {
        if (machine_tables_version(w->shards[s].machine) !=
            machine_table_version(w->shards[0].machine))
            return false;
    }
    return true;
}

int tables_zone_of(const struct world *w, uint32_t shard, struct bytes city)
{
    struct lookup_cell cell =
        lookup_read(machine_tables(w->shards[shard].machine), zone_column(w, CITIES), city);

    return cell.has_value ? cell.text.data[1] - '0' : -1;
}

/* --- conditions --- */

/* "city.zone = z1", or without a join "city in (…)". */
static const char *condition(struct world *w, int table, int zone, bool is_joined,
                             const struct lookup *rows)
{
    const struct lookup_table *t = lookup_table(rows, zone_column(w, table)->table->id);
    const struct lookup_column *zones = lookup_column(t, zone_column(w, table));
    char *text = arena_zalloc(&w->scratch, TEXT_BYTES), *at = text;

    at += sprintf(at, table == GOODS ? "count(sale.line where sku" : "city");
    at += is_joined ? sprintf(at, ".zone = %s", ZONE_NAMES[zone]) : sprintf(at, " in (nowhere");
    for (uint32_t row = 0; !is_joined && row < lookup_places(t); row++) {
        struct bytes key = lookup_key(t, row);
        if (bytes_equal(lookup_text(zones, row), bytes_of_str(ZONE_NAMES[zone])))
            at += sprintf(at, ", \"%.*s\"", (int)key.len, (const char *)key.data);
    }
    sprintf(at, "%s%s", is_joined ? "" : ")", table == GOODS ? ", 30d) >= 1" : "");
    return text;
}

bool tables_is_in_zone(struct world *w, uint32_t shard, one_id member, int zone)
{
    const struct model *s = &w->shards[shard];
    const char *text = condition(w, CITIES, zone, false, machine_tables(s->machine));
    struct expr *e;
    uint64_t next;
    one_id first;
    size_t n;

    if (expr_parse(bytes_of_str(text), &w->config->schema, &w->scratch, &e, NULL) != ERR_OK ||
        index_list_members(s->index, &(struct index_query){.expr = e, .today = FIRST_DAY},
                           member - 1, 1, &first, &n, &next, NULL) != ERR_OK)
        abort();
    return n == 1 && first == member;
}

/* --- the client. A call's number decides what it asks --- */

static bool is_count(uint32_t number)
{
    return number % 3 == 0;
}

/* The model knows only the tables of the first schema. */
static int table_of(const struct world *w, uint32_t number)
{
    return w->plan.has_sales && !w->plan.gains_key && number % 2 ? GOODS : CITIES;
}

void tables_visit(struct world *w)
{
    if (!w->tables || w->healed || w->tables->n_calls == CALLS_MAX)
        return;
    calls_send(w, world_between(w, 0, w->plan.n_routers - 1), CALL_TABLES, w->tables->n_calls++);
    copies_strike(w);
    world_schedule(w, world_between(w, 1, 400), EVENT_TABLES);
}

static char *key_of(struct world *w, int table)
{
    char *key = arena_zalloc(&w->scratch, 32);

    if (table == GOODS) {
        sprintf(key, "%s", shop_sku(world_between(w, 0, SALE_SKUS - 1)));
        return key;
    }
    /* Two draws among one call's arguments would have another order on another processor. */
    const char *mark = w->plan.changes_people && world_chance(w, 900) ? "#mark" : "";
    sprintf(key, "c%u%s", world_between(w, 0, w->plan.n_messages - 1), mark);
    return key;
}

/* All files have one number, so the end of any makes up for one that was lost. */
static void pack_write(struct world *w, int table, struct buf *out)
{
    Oneid__V1__TableRow rows[ROWS_MAX], *list[ROWS_MAX];
    Oneid__V1__TableCell cells[ROWS_MAX], *cell_list[ROWS_MAX];
    Oneid__V1__TableWrite write = {GENERATED(table_write), .rows = list,
                                   .n_rows = world_between(w, 1, table == GOODS ? 3 : ROWS_MAX)};

    write.file = world_chance(w, 700);
    write.more = write.file && world_chance(w, 300);
    for (size_t i = 0; i < write.n_rows; i++) {
        oneid__v1__table_cell__init(cell_list[i] = &cells[i]);
        cells[i].name = ZONE;
        cells[i].text = ZONE_NAMES[world_between(w, 0, ZONES - 1)];
        oneid__v1__table_row__init(list[i] = &rows[i]);
        rows[i].key = key_of(w, table);
        rows[i].removed = world_chance(w, 150);
        rows[i].cells = &cell_list[i];
        rows[i].n_cells = !rows[i].removed;
    }
    generated_pack(&write.base, out);
}

/* Nobody has the tag. It tells the nodes' commands of one call from those of another. */
static struct bytes count_text(struct world *w, uint32_t number, bool is_joined,
                               const struct lookup *rows)
{
    char *text = arena_zalloc(&w->scratch, TEXT_BYTES + 32);

    sprintf(text, "tag(q%u) or %s", number,
            condition(w, table_of(w, number), (int)(number / 6 % ZONES), is_joined, rows));
    return bytes_of_str(text);
}

void tables_put(struct world *w, uint32_t number, struct buf *out)
{
    struct buf write = {0};

    if (is_count(number)) {
        request_encode(
            &(struct request){.type = REQUEST_COUNT, .expr = count_text(w, number, true, NULL)},
            out);
        return;
    }
    pack_write(w, table_of(w, number), &write);
    request_encode(&(struct request){.type = REQUEST_TABLE_WRITE,
                                     .name = bytes_of_str(NAMES[table_of(w, number)]),
                                     .change = buf_bytes(&write)},
                   out);
    buf_free(&write);
}

/* A version may expire at one node while another shard still names it. */
void tables_on_answer(struct world *w, uint32_t number, const struct response *a)
{
    if (a->code != ERR_OK && !error_is_retryable(a->code) && a->code != ERR_IO &&
        !(a->code == ERR_TOO_OLD && w->plan.expires_tables))
        world_fail(w, "a %s of a table is answered %s: %.*s", is_count(number) ? "count" : "write",
                   error_name(a->code), (int)a->text.len, (const char *)a->text.data);
}

/* --- the node --- */

static struct reply run(struct hosted *h, const struct command *c)
{
    struct state *s = h->live.state;
    struct query_run r = {.schema = catalogue_schema(s->catalogue),
                          .state = s,
                          .command = c,
                          .catalogue = s->catalogue,
                          .arena = &h->world->scratch};
    struct reply out = {0};

    if (!s->catalogue->schema || !index_publish(s->index) || index_is_refilling(s->index))
        return (struct reply){.status = REPLY_ERROR, .error = ERR_BUSY};
    if (!range_fits(s, c, &out) || query_is_other_version(&r, &out))
        return out;
    query_begin(&r, &out);
    enum error_code rc = query_run(&r, &out);
    return rc == ERR_OK ? out : (struct reply){.status = REPLY_ERROR, .error = rc};
}

static struct reply count(struct hosted *h, struct command c)
{
    struct world *w = h->world;
    uint32_t number = (uint32_t)strtoul((const char *)c.expr.data + strlen("tag(q"), NULL, 10);
    uint64_t *named = &w->tables->named[number];

    if (c.tables == 0 || (*named && *named != c.tables))
        world_fail(w, "a count names two versions of the tables, or none (T3)");
    *named = c.tables;
    c.deadline_ms = 0;
    struct reply joined = run(h, &c);
    if (joined.status != REPLY_OK || w->failed)
        return joined;
    w->seen.joins += joined.counts[0].members > 0;
    w->seen.older_joins += c.tables - 1 < machine_tables_version(h->live.state->machine);
    c.expr = count_text(w, number, false, rows_of(w, c.tables - 1));
    c.tables = 0;
    struct reply plain = run(h, &c);
    if (plain.status != REPLY_OK || plain.counts[0].members != joined.counts[0].members)
        world_fail(w, "n%u s%u: a join differs from the list of its keys (T3)", h->node, h->shard);
    return joined;
}

struct mail *tables_serve(struct hosted *h, const struct mail *request)
{
    struct world *w = h->world;
    const struct board *b = node_board(w->nodes[h->node].core);
    const struct envelope *asked = &request->envelope;
    struct buf out = {0};
    struct command *list;
    size_t n;

    if (!w->tables || !h->live.state)
        return NULL;
    if (command_decode(asked->body, asked->items, &w->scratch, &list, &n, NULL) != ERR_OK)
        abort();
    envelope_begin(&out);
    for (const struct command *c = list; c < list + n; c++) {
        struct reply r = {.status = REPLY_ERROR, .error = ERR_INVALID};
        if (c->expr.len > 5 && memcmp(c->expr.data, "tag(q", 5) == 0)
            r = count(h, *c);
        reply_encode(&r, &out);
    }
    batch_clock_put(&out, b->shards[h->shard].clock_ms);
    return mail_answer(&request->peer,
                       &(struct envelope){.type = MESSAGE_SHARD_REPLY,
                                          .shard = h->shard,
                                          .epoch = b->epoch,
                                          .request_id = asked->request_id,
                                          .items = (uint32_t)n},
                       &out);
}
