/* test_library.py builds this with one version of the headers and runs it with another version of
 * the library. It uses only the first interface of the soname. Usage: compat ROUTER */
#include <oneid/admin.h>
#include <oneid/people.h>
#include <oneid/segments.h>

#include <err.h>
#include <stdio.h>
#include <string.h>

/* Copies a sized struct in front of garbage, which a newer library must not read. */
static const void *fenced(const void *sized)
{
    static _Alignas(max_align_t) char room[1024];
    memset(room, 0xa5, sizeof room);
    return memcpy(room, sized, *(const size_t *)sized);
}

static struct oneid_result *must(struct oneid_call *call)
{
    struct oneid_result *r = oneid_wait(call);
    if (oneid_result_code(r) != ONEID_OK)
        errx(1, "%s", oneid_result_text(r));
    return r;
}

static void send_twice(struct oneid_client *c, const char *member, const char *name)
{
    struct oneid_event e = {.size = sizeof e, .name = name, .n_ids = 1};
    e.message_id = e.source = oneid_str_of(name);
    e.ids = &(struct oneid_identity){"member", oneid_str_of(member)};
    struct oneid_result *first = must(oneid_ingest(c, fenced(&e), 0));
    struct oneid_result *again = must(oneid_ingest(c, oneid_result_event(first), 0));
    if (!oneid_result_outcome(again)->duplicate)
        errx(1, "the event has counted twice");
    oneid_result_free(first);
    oneid_result_free(again);
}

static void preview(struct oneid_client *c)
{
    const struct oneid_identity ann = {"member", oneid_str_of("ann")};
    struct oneid_change erase = {
        .size = sizeof erase, .kind = ONEID_ERASE, .ids = &ann, .n_ids = 1};
    struct oneid_result *r = must(oneid_preview_change(c, fenced(&erase), 0));
    const struct oneid_profile *p = oneid_result_preview(r)->leaves;
    for (size_t i = 0; i < p->n_metrics; i++)
        printf("metric %s %d\n", p->metrics[i]->event, (int)p->metrics[i]->count);
    for (size_t i = 0; i < p->n_channels; i++)
        printf("channel %s\n", p->channels[i]->source.data);
    oneid_result_free(r);
}

static void watch(struct oneid_client *c)
{
    oneid_result_free(must(oneid_segment_define(c, "buyers", "count(order, 30d) >= 1", 0)));
    struct oneid_watch_options o = {
        .size = sizeof o, .namespaces = (const char *[]){"member"}, .n_namespaces = 1};
    struct oneid_result *r = NULL;
    for (size_t seen = 0; seen < 2;) {
        struct oneid_result *last = r;
        r = must(
            oneid_watch(c, "buyers", last ? oneid_result_cursor(last) : "start", fenced(&o), 0));
        oneid_result_free(last);
        const struct oneid_transitions *batch = oneid_result_transitions(r);
        for (size_t i = 0; i < batch->n_transitions; i++, seen++)
            printf("enter %s\n", batch->transitions[i]->ids[0].value.data);
    }
    oneid_result_free(r);
}

static void list_shards(struct oneid_client *c)
{
    struct oneid_result *r = must(oneid_nodes(c, false, 0));
    const struct oneid_map *map = oneid_result_map(r);
    for (size_t i = 0; i < map->n_shards; i++)
        printf("shard %d at %d\n", map->shards[i]->shard, map->shards[i]->holders[0]->node);
    oneid_result_free(r);
}

int main(int argc, char **argv)
{
    struct oneid_options o = {.size = sizeof o,
                              .routers = (const char *const *)argv + 1,
                              .n_routers = (size_t)argc - 1,
                              .deadline_ms = 60000};
#ifdef SET_LATER
    o.later = 1;
#endif
    struct oneid_client *c;
    enum oneid_code code = oneid_open(fenced(&o), &c);
    if (code != ONEID_OK) {
        puts(code == ONEID_ERR_USAGE ? "options refused" : oneid_error_text());
        return 0;
    }
    send_twice(c, "ann", "order");
    send_twice(c, "ann", "purchase");
    send_twice(c, "bob", "order");
    preview(c);
    watch(c);
    list_shards(c);
    return oneid_close(c) != ONEID_OK;
}
