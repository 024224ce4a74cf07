#include <base/iso_time.h>
#include <formats/history.h>
#include <formats/profile_api.h>

#include <stdlib.h>

/* Counts an element. True: it is on the page. */
static bool page_takes(struct profile_api_page *page, const char *name)
{
    if ((page->include->is_given && !names_has(page->include, name)) ||
        names_has(page->exclude, name))
        return false;
    size_t at = page->seen++;
    return at >= page->skip && at - page->skip < page->limit;
}

/* Closes the elements and the answer. `next` is "" after the last page. */
static void end_with_cursor(struct emit *e, const char *next, const char *url, size_t limit)
{
    emit_end(e);
    emit_object(e, "cursor");
    emit_string(e, "url", next[0] ? url : "");
    emit_bool(e, "has_more", next[0] != '\0');
    emit_string(e, "next", next);
    emit_unsigned(e, "limit", limit);
    emit_end(e);
    emit_end(e);
}

static void page_end(struct emit *e, const struct profile_api_page *page)
{
    char next[24] = "";
    if (page->seen > page->skip + page->limit)
        (void)snprintf(next, sizeof next, "%zu", page->skip + page->limit);
    end_with_cursor(e, next, page->url, page->limit);
}

/* ISO 8601; 0 is null. */
static void emit_time(struct emit *e, const char *key, int64_t ms)
{
    if (ms <= 0)
        emit_null(e, key);
    else
        emit_string(e, key, iso_time_stamp(ms, ISO_MILLISECONDS).text);
}

static void emit_traits(struct emit *e, const struct oneid_value *v, size_t n,
                        struct profile_api_page *page)
{
    for (size_t i = 0; i < n; i++) {
        if (page_takes(page, v[i].name))
            emit_value(e, v[i].name, &v[i]);
    }
}

void profile_api_traits(struct emit *e, const struct oneid_profile *p,
                        struct profile_api_page *page)
{
    struct oneid_str *sorted = profile_sort_tags(p);
    struct oneid_value level = {
        .name = "level", .type = ONEID_TEXT, .text = oneid_str_of(p->level)};
    struct oneid_value until = {
        .name = "level_until", .type = ONEID_TEXT, .text = oneid_str_of(p->level_until)};
    struct oneid_value tags = {
        .name = "tags", .type = ONEID_LIST, .list = sorted, .n_list = p->n_tags};
    emit_object(e, NULL);
    emit_object(e, "traits");
    emit_traits(e, p->traits, p->n_traits, page);
    emit_traits(e, p->counters, p->n_counters, page);
    emit_traits(e, &level, p->level && !oneid_profile_value(p, "level"), page);
    emit_traits(e, &until, p->level_until != NULL, page);
    emit_traits(e, &tags, p->n_tags > 0 && !oneid_profile_value(p, "tags"), page);
    page_end(e, page);
    free(sorted);
}

void profile_api_audiences(struct emit *e, const struct oneid_preview *p,
                           struct profile_api_page *page)
{
    emit_object(e, NULL);
    emit_object(e, "traits");
    for (size_t i = 0; i < p->n_segments; i++) {
        if (p->segments[i]->now && page_takes(page, p->segments[i]->name.data))
            emit_bool(e, p->segments[i]->name.data, true);
    }
    page_end(e, page);
}

/* Segment's form has no word for the current identity, so it comes first in its namespace. */
static void put_current_first(const struct oneid_profile *p, struct oneid_identity *ids)
{
    for (size_t i = 0, first = 0; i < p->n_ids; i++) {
        struct oneid_identity id = ids[i];
        first = strcmp(id.ns, ids[first].ns) == 0 ? first : i;
        if (profile_is_current(p, &id)) {
            memmove(&ids[first + 1], &ids[first], (i - first) * sizeof *ids);
            ids[first] = id;
        }
    }
}

void profile_api_external_ids(struct emit *e, const struct oneid_profile *p,
                              struct profile_api_page *page)
{
    struct oneid_identity *ids = profile_sort_ids(p);
    put_current_first(p, ids);
    emit_object(e, NULL);
    emit_array(e, "data");
    for (size_t i = 0; i < p->n_ids; i++) {
        if (!page_takes(page, ids[i].ns))
            continue;
        emit_object(e, NULL);
        emit_text(e, "id", bytes_of_str_of(ids[i].value));
        emit_string(e, "type", ids[i].ns);
        emit_string(e, "collection", "users");
        emit_string(e, "encoding", "none");
        emit_end(e);
    }
    page_end(e, page);
    free(ids);
}

static int by_newest(const void *a, const void *b)
{
    const struct oneid_metric *x = a, *y = b;
    if (x->last_ms != y->last_ms)
        return x->last_ms > y->last_ms ? -1 : 1;
    return strcmp(x->event, y->event);
}

static void emit_event(struct emit *e, const struct oneid_history_item *item)
{
    emit_object(e, NULL);
    emit_string(e, "type", "track");
    emit_string(e, "event", item->event);
    emit_time(e, "timestamp", item->ts_ms);
    if (item->source.len > 0)
        emit_text(e, "source_id", bytes_of_str_of(item->source));
    if (item->key.len > 0)
        emit_string(e, "state", history_state_name(item->state));
    emit_object(e, "properties");
    for (size_t i = 0; i < item->n_fields; i++)
        emit_value(e, item->fields[i].name, &item->fields[i]);
    if (item->n_lines > 0 && !oneid_find_value(item->fields, item->n_fields, "products"))
        history_emit_lines(e, "products", item, NULL);
    emit_end(e);
    emit_end(e);
}

void profile_api_history(struct emit *e, const struct oneid_history_page *page, const char *next,
                         const char *url, size_t limit)
{
    emit_object(e, NULL);
    emit_array(e, "data");
    for (size_t i = 0; i < page->n_items; i++)
        emit_event(e, page->items[i]);
    end_with_cursor(e, next, url, limit);
}

static void emit_last_event(struct emit *e, const struct oneid_metric *m)
{
    emit_event(e, &(struct oneid_history_item){.event = m->event,
                                               .ts_ms = m->last_ms,
                                               .fields = m->last_fields,
                                               .n_fields = m->n_last_fields});
}

void profile_api_events(struct emit *e, const struct oneid_profile *p,
                        struct profile_api_page *page)
{
    struct buf room = {0};
    struct oneid_metric *all = (void *)buf_reserve(&room, p->n_metrics * sizeof *all);
    for (size_t i = 0; i < p->n_metrics; i++)
        all[i] = *p->metrics[i];
    qsort(all, p->n_metrics, sizeof *all, by_newest);
    emit_object(e, NULL);
    emit_array(e, "data");
    for (size_t i = 0; i < p->n_metrics; i++) {
        if (page_takes(page, all[i].event))
            emit_last_event(e, &all[i]);
    }
    page_end(e, page);
    buf_free(&room);
}

static void widen(int64_t span[2], int64_t first_ms, int64_t last_ms)
{
    if (first_ms != 0 && (span[0] == 0 || first_ms < span[0]))
        span[0] = first_ms;
    if (last_ms > span[1])
        span[1] = last_ms;
}

void profile_api_metadata(struct emit *e, const struct oneid_profile *p,
                          struct profile_api_page *page)
{
    int64_t span[2] = {0, 0};
    (void)page;
    for (size_t i = 0; i < p->n_channels; i++)
        widen(span, p->channels[i]->first_ms, p->channels[i]->last_ms);
    for (size_t i = 0; i < p->n_metrics; i++)
        widen(span, p->metrics[i]->first_ms, p->metrics[i]->last_ms);
    emit_object(e, NULL);
    emit_one_id(e, "segment_id", p->one_id);
    emit_object(e, "metadata");
    emit_time(e, "created_at", span[0]);
    emit_time(e, "updated_at", span[1]);
    emit_null(e, "expires_at");
    emit_end(e);
    emit_end(e);
}

void profile_api_links(struct emit *e, const struct oneid_profile *p, struct profile_api_page *page)
{
    (void)p;
    emit_object(e, NULL);
    emit_array(e, "data");
    page_end(e, page);
}
