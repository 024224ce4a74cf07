#include "upgrade_changes.h"

#include "schema.h"
#include "show.h"

#include <base/text.h>
#include <cluster/schema_defaults.h>
#include <formats/harmless.h>
#include <formats/value.h>

#include <inttypes.h>

/* The list also has refusals, doubts and the notes of gateways. */
static bool is_lost_part(struct bytes what)
{
    static const char *const HEADS[] = {
        "ids:",   "traits:",   "tags:",       "counters:",       "add:",    "event:",
        "lines:", "consent:",  "current",     "source:",         "coupon:", "grant:",
        "paid:",  "last_day:", "unknown key", "doubt: tag_limit"};
    bool is_part = false;
    for (size_t i = 0; i < sizeof HEADS / sizeof *HEADS; i++)
        is_part |= text_begins_with(what, HEADS[i]);
    return is_part && (!harmless_is_note(what) || text_begins_with(what, "traits:"));
}

void upgrade_show_senders(struct session *s, FILE *out)
{
    struct oneid_result *r = session_wait(oneid_ignored_get(s->client, NULL, 0));
    const struct oneid_ignored_list *list = oneid_result_ignored(r);
    size_t n = 0;
    if (!list)
        complain("the senders whose events will be refused are not known: %s",
                 oneid_result_text(r));
    for (size_t i = 0; list && i < list->n_rows; i++) {
        const struct oneid_ignored *row = list->rows[i];
        if (!is_lost_part(bytes_of_str_of(row->what)))
            continue;
        if (n++ == 0)
            (void)fputs("events with these parts will be refused, unless the value is blank, or "
                        "comes from an SDK or a public source; correct their senders first:\n",
                        out);
        (void)fprintf(out, "%10" PRIu64 "  ", row->count);
        show_time(out, row->last_ms);
        (void)fputs("  ", out);
        show_text(out, row->source.len ? row->source : oneid_str_of("-"));
        (void)fputs("  ", out);
        show_text(out, row->what);
        (void)fputc('\n', out);
    }
    oneid_result_free(r);
}

/* The caller drops `*out`. */
static int fetch_completed(struct session *s, struct schema_version **out, struct buf *gains)
{
    const int rc = schema_fetch(s, out);
    if (rc != EXIT_OK)
        return rc;
    (void)clock_set_timezone((*out)->config->timezone);
    /* The cluster has no history of traits for earlier days. */
    schema_defaults_add(out, bytes_of(NULL, 0), clock_day_of_ms(clock_wall_ms()), gains);
    return EXIT_OK;
}

void upgrade_show_schema(struct session *s, FILE *out)
{
    struct schema_version *v = NULL;
    struct buf gains = {0};
    if (fetch_completed(s, &v, &gains) == EXIT_OK && gains.len > 0)
        (void)fprintf(out, "the schema gains these keys; the cluster file needs no change:\n%.*s",
                      (int)gains.len, (const char *)gains.data);
    schema_version_drop(v);
    buf_free(&gains);
}

int upgrade_complete_schema(struct session *s, FILE *out)
{
    struct schema_version *v = NULL;
    struct buf gains = {0}, text = {0};
    int rc = fetch_completed(s, &v, &gains);
    if (gains.len > 0) {
        buf_put(&text, schema_version_text(v).data, schema_version_text(v).len);
        buf_put_u8(&text, 0);
        struct oneid_result *r = session_wait(
            oneid_schema_apply(s->client, (const char *)text.data, v->number, false, 0));
        rc = result_check(r);
        if (rc == EXIT_OK && out)
            (void)fprintf(out, "version %u of the schema has the new keys\n",
                          oneid_result_schema(r)->version);
        oneid_result_free(r);
    }
    if (rc != EXIT_OK)
        complain("the schema may still lack its new keys: run 'oneidctl upgrade' again");
    schema_version_drop(v);
    buf_free(&gains);
    buf_free(&text);
    return rc;
}
