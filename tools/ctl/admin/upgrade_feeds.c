#include "upgrade_feeds.h"

#include "schema.h"

#include <base/file.h>
#include <importer/messages.h>

static void show_table(const struct cluster_feed *feed, const struct cluster_feed_table *t,
                       struct schema_version *schema, FILE *out)
{
    struct messages *m = messages_open(messages_format_of(feed), schema);
    struct buf text = {0};
    struct error err;
    char *room = (char *)buf_reserve(&text, TABLE_MAP_MAX);
    if (file_read_start(t->mapping, room, TABLE_MAP_MAX, &text.len) == 0 &&
        messages_add_feed_table(m, feed, t, buf_bytes(&text), &err) != ERR_OK)
        (void)fprintf(out, "the feed '%s' reads nothing until you correct this: %s\n", feed->name,
                      err.msg);
    buf_free(&text);
    messages_close(m);
}

void upgrade_show_feeds(struct session *s, FILE *out)
{
    struct schema_version *schema = NULL;
    if (!s->config || s->config->n_feeds == 0 || schema_fetch(s, &schema) != EXIT_OK)
        return;
    for (size_t i = 0; i < s->config->n_feeds; i++) {
        const struct cluster_feed *feed = &s->config->feeds[i];
        for (size_t k = 0; k < feed->n_tables; k++)
            show_table(feed, &feed->tables[k], schema, out);
    }
    schema_version_drop(schema);
}
