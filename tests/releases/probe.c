/* Prints what liboneid answers about the cluster of story.py. A frozen release keeps a copy, which
 * is built with that release's headers and runs with today's library.
 *
 *     probe ROUTER             prints
 *     probe ROUTER BOOKMARK    stores that bookmark */
#include <oneid/admin.h>
#include <oneid/people.h>
#include <oneid/segments.h>

#include <err.h>
#include <inttypes.h>
#include <stdio.h>

#define SAY(format, ...) (void)printf(format "\n", __VA_ARGS__)

/* The result is valid until the next call. */
static const struct oneid_result *ask(struct oneid_call *call)
{
    static struct oneid_result *last;
    oneid_result_free(last);
    last = oneid_wait(call);
    if (oneid_result_code(last) != ONEID_OK)
        errx(1, "%s", oneid_result_text(last));
    return last;
}

static struct oneid_identity id_of(const char *ns, const char *value)
{
    return (struct oneid_identity){ns, oneid_str_of(value)};
}

static void say_values(const char *what, const struct oneid_value *values, size_t n)
{
    for (const struct oneid_value *v = values; v < values + n; v++) {
        if (v->type == ONEID_INTEGER)
            SAY("%s %s integer %" PRId64, what, v->name, v->integer);
        else if (v->type == ONEID_REAL)
            SAY("%s %s real %.6f", what, v->name, v->real);
        else if (v->type == ONEID_TEXT)
            SAY("%s %s text %s", what, v->name, v->text.data);
        else if (v->type == ONEID_NULL)
            SAY("%s %s null", what, v->name);
        for (size_t i = 0; v->type == ONEID_LIST && i < v->n_list; i++)
            SAY("%s %s item %s", what, v->name, v->list[i].data);
    }
}

static void say_profile(const struct oneid_profile *p)
{
    SAY("profile %016" PRIx64 " level %s", p->one_id, p->level ? p->level : "-");
    for (size_t i = 0; i < p->n_ids; i++)
        SAY("id %s %s", p->ids[i].ns, p->ids[i].value.data);
    for (size_t i = 0; i < p->n_current; i++)
        SAY("current %s", p->current[i].value.data);
    say_values("trait", p->traits, p->n_traits);
    say_values("counter", p->counters, p->n_counters);
    for (size_t i = 0; i < p->n_tags; i++)
        SAY("tag %s", p->tags[i].data);
    for (size_t i = 0; i < p->n_channels; i++) {
        const struct oneid_channel *c = p->channels[i];
        SAY("channel %s %" PRId64 " %" PRId64, c->source.data, c->first_ms, c->last_ms);
    }
    for (size_t i = 0; i < p->n_metrics; i++) {
        const struct oneid_metric *m = p->metrics[i];
        SAY("metric %s %" PRId64 " %" PRId64 " %" PRId64, m->event, m->count, m->first_ms,
            m->last_ms);
        say_values("sum", m->sums, m->n_sums);
        say_values("last", m->last_fields, m->n_last_fields);
    }
}

static void read_points(struct oneid_client *c)
{
    struct oneid_identity saver = id_of("member", "saver1");
    const struct oneid_statement *s = oneid_result_statement(ask(oneid_points(c, &saver, 0, 0)));
    for (size_t k = 0; k < s->n_accounts; k++) {
        const struct oneid_account *a = s->accounts[k];
        SAY("account %s %" PRId64 " %" PRId64, a->counter, a->balance, a->carried);
        for (size_t i = 0; i < a->n_lots; i++) {
            struct oneid_date d = a->lots[i]->last_day;
            SAY("lot %d-%d-%d %" PRId64, d.year, d.month, d.day, a->lots[i]->amount);
        }
        for (size_t i = 0; i < a->n_entries; i++) {
            const struct oneid_entry *e = a->entries[i];
            SAY("entry %" PRId64 " %" PRId64 " %s", e->ts_ms, e->amount,
                e->is_expiry ? "expired" : e->message_id.data);
        }
    }
}

static void read_people(struct oneid_client *c)
{
    struct oneid_identity ids[] = {id_of("member", "c1-3"), id_of("openid", "o1-3")};
    struct oneid_identity mother = id_of("member", "mother1"), gone = id_of("member", "erased1-1");
    uint64_t one_id = oneid_result_one_id(ask(oneid_resolve(c, &ids[1], 0)));
    say_profile(oneid_result_profile(ask(oneid_get(c, NULL, one_id, 0))));
    struct oneid_change unlink = {
        .size = sizeof unlink, .kind = ONEID_UNLINK, .ids = ids, .n_ids = 2};
    say_profile(oneid_result_preview(ask(oneid_preview_change(c, &unlink, 0)))->leaves);
    SAY("path %zu", oneid_result_why(ask(oneid_ask_why(c, &ids[0], &ids[1], 0)))->n_path);

    const struct oneid_graph *g = oneid_result_graph(ask(oneid_graph_of(c, &mother, 0, 0)));
    for (size_t i = 0; i < g->n_edges; i++) {
        const struct oneid_edge *e = g->edges[i];
        SAY("edge %s %s %s", g->nodes[e->a]->id.ns, g->nodes[e->b]->id.ns, e->message_id.data);
    }
    for (size_t i = 0; i < g->n_separations; i++)
        SAY("apart %016" PRIx64 " %" PRId64, g->separations[i]->number, g->separations[i]->at_ms);

    const struct oneid_receipt *r = oneid_result_receipt(ask(oneid_erased(c, &gone, 0, 0)));
    SAY("receipt %" PRId64 " %d %" PRIu64, r->at_ms, r->forever, r->identities);
    const struct oneid_refused_links *refused =
        oneid_result_refused_links(ask(oneid_refused(c, NULL, 1000, 0)));
    for (size_t i = 0; i < refused->n_links; i++) {
        const struct oneid_refused_link *l = refused->links[i];
        SAY("refused %s %s %" PRIu64, l->id.value.data, l->reason, l->times);
    }
    struct oneid_result *missing = oneid_wait(oneid_get(c, &gone, 0, 0));
    SAY("code %d", (int)oneid_result_code(missing));
    oneid_result_free(missing);
}

static void read_segments(struct oneid_client *c)
{
    const char *exprs[] = {"segment(vips)", "segment(loyal)"}, *fields[] = {"city", "points"};
    const struct oneid_totals *t = oneid_result_totals(ask(oneid_count(c, exprs[1], 0)));
    SAY("count %" PRIu64 " of %" PRIu64, t->count, t->population);
    const struct oneid_groups *g =
        oneid_result_groups(ask(oneid_breakdown(c, "true", "city", NULL, 0)));
    for (size_t i = 0; i < g->n_groups; i++)
        SAY("group %s %" PRIu64, g->groups[i]->none ? "-" : g->groups[i]->value.data,
            g->groups[i]->members);
    const struct oneid_combos *combos = oneid_result_combos(ask(oneid_overlap(c, exprs, 2, 0)));
    for (size_t i = 0; i < combos->n_combos; i++)
        SAY("combination %zu %" PRIu64, i, combos->members[i]);
    const struct oneid_members *m = oneid_result_members(ask(oneid_list(c, exprs[0], "", 100, 0)));
    for (size_t i = 0; i < m->n_one_ids; i++)
        SAY("member %016" PRIx64, m->one_ids[i]);
    const struct oneid_rows *rows =
        oneid_result_rows(ask(oneid_export(c, exprs[0], fields, 2, NULL, 100, 0)));
    for (size_t i = 0; i < rows->n_rows; i++)
        say_values("row", rows->rows[i]->values, rows->n_fields);
    const struct oneid_catalogue *saved = oneid_result_catalogue(ask(oneid_segments(c, NULL, 0)));
    for (size_t i = 0; i < saved->n_segments; i++)
        SAY("segment %s: %s", saved->segments[i]->name.data, saved->segments[i]->expr.data);
}

static void read_cluster(struct oneid_client *c)
{
    const struct oneid_bookmark *b =
        oneid_result_bookmarks(ask(oneid_bookmarks(c, "mark1", 0)))->bookmarks[0];
    SAY("bookmark %s %s %" PRIu32, b->name, b->value.data, b->version);
    SAY("schema %" PRIu32, oneid_result_schema(ask(oneid_schema_get(c, 0)))->version);
    const struct oneid_figures *f = oneid_result_figures(ask(oneid_stats(c, 0)));
    for (size_t i = 0; i < f->n_shards; i++) {
        const struct oneid_shard *s = f->shards[i];
        SAY("shard %d %" PRIu64 " %" PRIu64, s->shard, s->profiles, s->events);
    }
    const struct oneid_reports *reports = oneid_result_reports(ask(oneid_status(c, 0)));
    for (size_t i = 0; i < reports->n_nodes; i++)
        SAY("node %d has %zu", reports->nodes[i]->node, reports->nodes[i]->n_replicas);
    const struct oneid_map *map = oneid_result_map(ask(oneid_nodes(c, false, 0)));
    for (size_t i = 0; i < map->n_nodes; i++)
        SAY("node %d leads %" PRIu32, map->nodes[i]->node, map->nodes[i]->leads);
}

int main(int argc, char **argv)
{
    if (argc != 2 && argc != 3)
        errx(2, "usage: probe ROUTER [BOOKMARK]");
    struct oneid_options o = {.size = sizeof o,
                              .routers = (const char *const *)argv + 1,
                              .n_routers = 1,
                              .deadline_ms = 60000};
    struct oneid_client *c;
    if (oneid_open(&o, &c) != ONEID_OK)
        errx(1, "%s", oneid_error_text());
    if (argc == 3) {
        ask(oneid_bookmark_set(c, argv[2], oneid_str_of("a place"), 0, 0));
    } else {
        read_people(c);
        read_points(c);
        read_segments(c);
        read_cluster(c);
    }
    return oneid_close(c) != ONEID_OK;
}
