#include "preview.h"

#include "brake.h"
#include "cluster_facts.h"
#include "figure.h"
#include "changed.h"
#include "runs.h"
#include "sync.h"
#include "totals.h"

#include <base/alloc.h>
#include <base/text.h>
#include <client/sent_rows.h>

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

enum { SAMPLES = 3, SHOWN_BYTES = 60, REASONS_MAX = 10, SLOW_US = 500000 };
enum { PROGRESS_FIRST_US = 2000000, PROGRESS_EVERY_US = 10000000, QUIET_MINUTES = 60 };

/* Rows by their reason, with a few keys of each. Zero it to start. */
struct reasons {
    struct reason {
        char text[320];
        uint64_t rows;
        struct buf keys;
    } reasons[REASONS_MAX];
    size_t n_reasons;
    uint64_t others; /* rows with further reasons */
};

struct previewed {
    const char *name;
    struct query_file file;
    struct paging pages;
    uint32_t number; /* in the list of sent rows; 0: it has sent nothing */
};

struct preview {
    const struct cluster_config *config;
    const struct cluster_feed *feed;
    struct oneid_client *client; /* NULL: no cluster answers */
    struct cluster_facts cluster;
    struct paging_database database;
    struct sync *sync;
    struct sql_totals *totals;
    struct previewed *queries;
    struct letter_case spellings;
};

/* The pass of one query. */
struct trial {
    struct preview *preview;
    struct previewed *query;
    size_t place; /* of the query in the feed */
    struct sql_answer answer;
    struct runs names; /* of the rows that were read, if the query has entries */
    struct arena scratch;
    struct reasons refused, doubts;
    uint64_t n_keys, n_rows, n_new, n_changed, n_same, n_closing, n_erased, n_refused;
    size_t n_samples;
    usec_t began_us, progress_us, read_us, slowest_us;
};

/* --- printing --- */

#define SAY(label, format, ...) (void)printf("  %-9s " format "\n", label, __VA_ARGS__)

static double seconds(usec_t us)
{
    return (double)us / 1e6;
}

/* A shop's customer wrote the text, so it must not steer the terminal. */
static void put_shown(struct bytes text, struct buf *out)
{
    size_t len = text.len < SHOWN_BYTES ? text.len : SHOWN_BYTES;
    while (len > 0 && len < text.len && (text.data[len] & 0xc0) == 0x80)
        len--;
    for (size_t i = 0; i < len; i++) {
        bool is_c1 = text.data[i] == 0xc2 && i + 1 < len && text.data[i + 1] < 0xa0;
        buf_put_u8(out, is_c1 || text.data[i] < ' ' || text.data[i] == 0x7f ? ' ' : text.data[i]);
        i += is_c1;
    }
    text_put(out, len < text.len ? "..." : "");
}

/* For MySQL, 'Amy' and 'amy' are usually one member's number. WeChat's and WeCom's ids keep their
 * case. Their namespace's name shows them, or else their form. */
static void note_case(const struct trial *t, size_t i, struct bytes cell)
{
    const struct query_file *q = &t->query->file;
    const struct column *c = csv_column_of(&q->map, bytes_of_str(t->answer.columns[i].name));
    if (t->answer.columns[i].ignores_case && cell.data && c && c->role == COLUMN_ID &&
        c->ns->normalize == NORMALIZE_NONE &&
        strspn((const char *)cell.data, "0123456789") < cell.len && !strstr(c->ns->name, "open") &&
        !strstr(c->ns->name, "union") && !strstr(c->ns->name, "wecom") &&
        !strstr(c->ns->name, "external") && !(cell.len == 28 && *cell.data == 'o') &&
        !(cell.len == 32 && *cell.data == 'w'))
        SAY("note",
            "in oneid, the identity '%s' minds the case of letters; if the database does not, give "
            "it normalize: lower before the first load",
            c->ns->name);
}

static void show_samples(struct trial *t)
{
    const struct sql_answer *a = &t->answer;
    struct buf line = {0};
    for (size_t row = 0; row < a->n_rows && t->n_samples < SAMPLES; row++, t->n_samples++) {
        buf_reset(&line);
        for (size_t i = 0; i < a->n_columns; i++) {
            text_put(&line, i > 0 ? " | " : "");
            text_put(&line, a->columns[i].name);
            text_put(&line, ": ");
            put_shown(sql_cell(a, row, i).data ? sql_cell(a, row, i) : bytes_of_str("NULL"), &line);
        }
        SAY("sample", "%.*s", (int)line.len, (const char *)line.data);
        for (size_t i = 0; t->n_samples == 0 && i < a->n_columns; i++)
            note_case(t, i, sql_cell(a, row, i));
    }
    buf_free(&line);
}

static void reasons_add(struct reasons *t, const char *text, struct bytes key)
{
    struct reason *r = t->reasons;
    while (r < t->reasons + t->n_reasons && strncmp(r->text, text, sizeof r->text - 1) != 0)
        r++;
    if (r == t->reasons + REASONS_MAX) {
        t->others++;
        return;
    }
    if (r->rows++ == 0)
        (void)snprintf(t->reasons[t->n_reasons++].text, sizeof r->text, "%s", text);
    const char *between = r->rows > 1 ? ", " : " ";
    for (struct reader parts = reader_of(key); r->rows <= SAMPLES && reader_left(&parts) > 0;) {
        text_put(&r->keys, between);
        put_shown(reader_bytes(&parts), &r->keys);
        between = "/";
    }
}

/* Frees them too. */
static void reasons_show(struct reasons *t, const char *label)
{
    for (struct reason *r = t->reasons; r < t->reasons + t->n_reasons; r++) {
        SAY(label, "%" PRIu64 " row%s (key%s%.*s%s): %s", r->rows, text_plural(r->rows),
            text_plural(r->rows), (int)r->keys.len, (const char *)r->keys.data,
            r->rows > SAMPLES ? ", ..." : "", r->text);
        buf_free(&r->keys);
    }
    if (t->others > 0)
        SAY(label, "%" PRIu64 " more, for other reasons", t->others);
}

/* --- a page --- */

static void rest(struct trial *t)
{
    usec_t left_us = t->preview->database.rested_us - clock_mono_us();
    if (left_us > 0)
        (void)nanosleep(&(struct timespec){left_us / 1000000, left_us % 1000000 * 1000}, NULL);
    usec_t now_us = clock_mono_us();
    if (now_us < t->progress_us)
        return;
    t->progress_us = now_us + PROGRESS_EVERY_US;
    (void)fprintf(stderr, "%s: %" PRIu64 " rows read in %.0f s\n", t->query->name, t->n_rows,
                  seconds(now_us - t->began_us));
}

static enum error_code read_rows(void *trial, const struct bytes *keys, size_t n,
                                 const struct sql_answer **answer, struct error *err)
{
    struct trial *t = trial;
    if (*t->query->pages.scan && t->read_us == 0)
        SAY("scan", "%s", t->query->pages.scan);
    enum error_code rc = paging_read(&t->query->pages, keys, n, &t->answer, err);
    usec_t took_us = t->answer.took_us;
    if (took_us > SLOW_US && t->slowest_us <= SLOW_US)
        SAY("slow",
            "a page of %zu key%s took %.1f s; index the columns of the joins, and check with "
            "EXPLAIN that a condition on the key reads only those rows",
            n, text_plural(n), seconds(took_us));
    t->slowest_us = took_us > t->slowest_us ? took_us : t->slowest_us;
    t->read_us += took_us;
    show_samples(t);
    *answer = &t->answer;
    return rc;
}

static enum error_code read_unfiltered(void *trial, const struct bytes *keys, size_t n,
                                       struct sql_answer *answer, struct error *err)
{
    return paging_read_unfiltered(&((struct trial *)trial)->query->pages, keys, n, answer, err);
}

/* A row counts without the identities that are not linked. */
static void note_doubts(struct trial *t, const struct query_row *row)
{
    struct query_file *file = &t->query->file;
    struct complaint why;
    struct bytes normal;
    char text[sizeof t->doubts.reasons->text];
    const struct csv_event *e = query_row_read(file, row, &why);
    if (row->lacks_birthday)
        reasons_add(&t->doubts, "the birthday is a date that stands for none, so it is left out",
                    row->key);
    for (size_t i = 0; e && i < e->event.n_ids; i++) {
        const struct oneid_identity *id = &e->event.ids[i];
        const char *problem = csv_identity_problem(file->map.schema, id, &t->scratch, &normal);
        if (!problem)
            continue;
        (void)snprintf(text, sizeof text, "the %s %s, so it is not linked", id->ns, problem);
        reasons_add(&t->doubts, text, row->key);
    }
}

static enum error_code note_name(struct trial *t, struct sent_name name, struct error *err)
{
    return t->query->number ? runs_add(&t->names, &name, err) : ERR_OK;
}

static enum error_code count_row(struct trial *t, const struct sync_row *r, struct error *err)
{
    if (!r->row)
        return ERR_OK;
    t->n_rows++;
    sql_totals_put(t->preview->totals, t->place, r->name.id, r->row->figure, SQL_STANDING_READ);
    if (r->outcome == SYNC_REFUSED) {
        t->n_refused++;
        reasons_add(&t->refused, r->reason, r->key);
    } else if (r->outcome == SYNC_ERASED) {
        t->n_erased++;
    } else {
        ++*(r->outcome == SYNC_SAME   ? &t->n_same
            : r->outcome == SYNC_HELD ? &t->n_closing
            : r->is_new               ? &t->n_new
                                      : &t->n_changed);
        note_doubts(t, r->row);
    }
    return note_name(t, r->name, err);
}

/* It halves a page as the feed does. But if one key alone is too slow, the others are too, and the
 * user should not wait for each. */
static enum error_code try_keys(struct trial *t, const struct bytes *keys, size_t n_keys,
                                struct error *err)
{
    const struct sync_query query = {&t->query->file, t->query->number, read_rows, t, NULL,
                                     read_unfiltered};
    const struct sync_options options = {.is_preview = true,
                                         .is_backfill = query.number == 0,
                                         .backfill_before_ms =
                                             query.number == 0 ? clock_wall_ms() : 0};
    for (size_t n = n_keys; n_keys > 0; rest(t)) {
        struct sync_result result = {0};
        n = n < n_keys ? n : n_keys;
        arena_reset(&t->scratch);
        enum error_code rc = sync_page(t->preview->sync, &query, keys, n, &options, &result, err);
        if (paging_may_halve(rc) && n > 1) {
            n /= 2;
            continue;
        }
        for (size_t i = 0; rc == ERR_OK && i < result.n_rows; i++)
            rc = count_row(t, &result.rows[i], err);
        if (paging_may_halve(rc) && rc != ERR_TIMEOUT) {
            t->n_rows++;
            t->n_refused++;
            reasons_add(&t->refused, err->msg, *keys);
            rc = note_name(t, sent_name_of(*keys), err);
        }
        if (rc != ERR_OK)
            return rc;
        keys += n;
        n_keys -= n;
        n *= 2;
    }
    return ERR_OK;
}

/* --- a query --- */

static int order_names(const void *a, const void *b)
{
    return sent_name_compare(*(const struct sent_name *)a, *(const struct sent_name *)b);
}

/* Counts the rows that oneid has, and those of them that the pass has not read. */
static enum error_code find_vanished(struct trial *t, uint64_t *known, uint64_t *vanished,
                                     struct error *err)
{
    struct sent_scan scan = {.query = t->query->number, .is_done = t->query->number == 0};
    enum error_code rc = scan.is_done ? ERR_OK : runs_sort(&t->names, err);
    while (rc == ERR_OK && !scan.is_done) {
        struct sent_brief *entries = NULL;
        size_t n = 0;
        arena_reset(&t->scratch);
        rc = sent_rows_scan(t->preview->client, &scan, &t->scratch, &entries, &n, err);
        for (size_t i = 0; rc == ERR_OK && i < n; i++) {
            const void *read = runs_first(&t->names);
            for (; !rc && read && order_names(read, &entries[i].name) < 0;
                 read = rc ? NULL : runs_first(&t->names))
                rc = runs_take(&t->names, err);
            if (!sync_is_missed(entries[i].flags & ~(uint32_t)SYNC_FLAG_SPARED))
                continue;
            ++*known;
            *vanished += !read || order_names(read, &entries[i].name) != 0;
        }
        rest(t);
    }
    return rc;
}

static enum error_code show_changes(struct trial *t, struct error *err)
{
    const struct query_file *file = &t->query->file;
    uint64_t known = 0, vanished = 0;
    if (find_vanished(t, &known, &vanished, err) != ERR_OK)
        return err->code;
    SAY("rows", "%" PRIu64 ", of the %" PRIu64 " keys in %s", t->n_rows, t->n_keys,
        file->keys.table);
    SAY("changes",
        "%" PRIu64 " new, %" PRIu64 " changed, %" PRIu64 " unchanged, %" PRIu64 " refused",
        t->n_new, t->n_changed, t->n_same, t->n_refused);
    if (vanished > 0)
        SAY("vanished", "%" PRIu64 ", which oneid would %s", vanished,
            file->keeps_deleted ? "keep" : "take out");
    if (t->n_closing > 0)
        SAY("closing", "%" PRIu64 ", which are closed, left out or without lines now",
            t->n_closing);
    if (t->n_erased > 0)
        SAY("erased", "%" PRIu64 ", which belong to erased people and are not sent", t->n_erased);
    const struct brake_facts facts = {.waiting =
                                          t->n_closing + (file->keeps_deleted ? 0 : vanished),
                                      .known = known,
                                      .max_removed = file->keys.max_removed,
                                      .is_empty = t->n_rows == 0};
    if (facts.waiting > 0 && brake_holds(&(struct brake){0}, &facts))
        SAY("brake", "these would wait for --confirm %s=%" PRIu64, t->query->name, facts.waiting);
    return ERR_OK;
}

/* In a busy shop, a last change that is hours away shows that the times are of another zone. */
static enum error_code show_last_change(struct paging *p, msec_t now_ms, struct error *err)
{
    msec_t last_ms = 0;
    if (changed_last_time(p, now_ms - MSEC_PER_DAY, &last_ms, err) != ERR_OK)
        return err->code;
    int64_t minutes = (last_ms - now_ms) / 60000;
    if (last_ms > 0 && (minutes > 0 || minutes <= -QUIET_MINUTES))
        SAY("zone",
            "the last change is %" PRId64 " minutes %s the clock in %s; if the database's times "
            "are of another zone, write that as the file's timezone",
            minutes > 0 ? minutes : -minutes, minutes > 0 ? "ahead of" : "behind", p->zone);
    return ERR_OK;
}

/* Runs `changed` as a quick pass would. */
static enum error_code try_changed(struct trial *t, struct error *err)
{
    struct paging *p = &t->query->pages;
    msec_t now_ms = 0;
    if (changed_clock(p, &now_ms, err) != ERR_OK)
        return err->code;
    enum error_code rc = changed_run(p, now_ms - t->preview->feed->overlap_ms, &t->answer, err);
    if (rc != ERR_OK && rc != ERR_TOO_LARGE)
        return rc;
    SAY("changed", "names %zu row%s now, in %.3f s%s", t->answer.n_rows,
        text_plural(t->answer.n_rows), seconds(t->answer.took_us),
        rc ? "; that is too many, so full passes would run instead" : "");
    if (t->answer.took_us > SLOW_US)
        SAY("slow", "`changed` runs every %g s; index the columns of its condition",
            t->preview->feed->every_ms / 1e3);
    return changed_has_since(p) ? show_last_change(p, now_ms, err) : ERR_OK;
}

static enum error_code read_all(struct trial *t, struct error *err)
{
    struct key_list keys = {0};
    struct buf last = {0};
    enum error_code rc;
    sql_totals_begin(t->preview->totals, t->place);
    while ((rc = paging_next_keys(&t->query->pages, &last, &keys, err)) == ERR_OK && keys.n > 0 &&
           (rc = try_keys(t, keys.keys, keys.n, err)) == ERR_OK)
        t->n_keys += keys.n;
    if (rc == ERR_OK)
        sql_totals_end(t->preview->totals, t->place);
    key_list_free(&keys);
    buf_free(&last);
    return rc;
}

/* An order's number is unique only for one person, and no comparison sees other channels. */
static void warn_of_earlier_orders(const struct preview *p, const struct previewed *q)
{
    const struct schema_event *event = sql_figure_event(&q->file.map);
    double n = 0;
    if (p->client && event && !q->number && !column_map_find(&q->file.map, COLUMN_REFUND) &&
        cluster_facts_measure(p->client, event->name, "count", &n) && n > 0)
        SAY("warning",
            "oneid has %.0f of '%s' already. Those that this query has too count twice, unless it "
            "gives them the same number and person; else undo their import first%s",
            n, event->name,
            event->is_searched ? ""
                               : ". Give the event `search: true`, or the feed cannot find them");
}

static enum error_code try_query(struct preview *p, size_t place, struct error *err)
{
    struct previewed *q = &p->queries[place];
    struct trial t = {.preview = p,
                      .query = q,
                      .place = place,
                      .names = {.item_size = sizeof(struct sent_name), .order = order_names}};
    bool has_null = false;
    (void)printf("\n%s\n", q->name);
    if (q->file.map.warning)
        SAY("warning", "%s", q->file.map.warning);
    warn_of_earlier_orders(p, q);
    p->spellings.client = p->client;
    q->file.spellings = &p->spellings;
    q->file.place = place;
    q->file.is_scanning = true;
    enum error_code rc = q->pages.changed ? try_changed(&t, err) : ERR_OK;
    if (rc == ERR_OK)
        rc = paging_find_null(&q->pages, &has_null, err);
    if (has_null)
        SAY("warning",
            "%s has rows with NULL in the key, which are never read; take the primary key",
            q->pages.table);
    t.began_us = clock_mono_us();
    t.progress_us = t.began_us + PROGRESS_FIRST_US;
    if (rc == ERR_OK)
        rc = read_all(&t, err);
    if (rc == ERR_OK)
        rc = show_changes(&t, err);
    reasons_show(&t.refused, "refused");
    reasons_show(&t.doubts, "doubt");
    if (rc == ERR_OK)
        SAY("full pass",
            "about %.1f s with its rests; the query took %.1f s, its slowest page %.3f s",
            seconds(clock_mono_us() - t.began_us), seconds(t.read_us), seconds(t.slowest_us));
    sql_answer_free(&t.answer);
    runs_close(&t.names);
    arena_close(&t.scratch);
    return rc;
}

/* --- the feed --- */

static enum error_code learn_schema(struct preview *p, struct error *err)
{
    if (p->client && cluster_facts_read(&p->cluster, p->client, err) == ERR_OK)
        return ERR_OK;
    (void)printf(
        "The cluster is not reached, so the schema is that of the file, and each row counts "
        "as new: %s\n",
        p->client ? err->msg : "there is no key for it");
    p->client = NULL;
    schema_version_drop(p->cluster.schema);
    p->cluster.schema = NULL;
    return schema_version_open(1, p->config->schema_text, &p->cluster.schema, err);
}

static enum error_code learn_numbers(struct preview *p, struct error *err)
{
    struct arena arena = {0};
    const Oneid__V1__SentQueries *all = NULL;
    enum error_code rc = p->client ? sent_rows_list_queries(p->client, &arena, &all, err) : ERR_OK;
    for (size_t k = 0; rc == ERR_OK && all && k < all->n_queries; k++) {
        const Oneid__V1__SentQuery *sent = all->queries[k];
        size_t i = 0;
        if (strcmp(sent->feed, p->feed->name) != 0)
            continue;
        while (i < p->feed->n_queries && strcmp(p->queries[i].name, sent->name) != 0)
            i++;
        if (i < p->feed->n_queries)
            p->queries[i].number = sent->number;
        else
            (void)printf("The feed has sent rows of a query '%s' that it no longer declares. New "
                         "queries wait for --rename, --forget or --remove.\n",
                         sent->name);
    }
    arena_close(&arena);
    return rc;
}

static enum error_code open_query(struct preview *p, size_t place, struct error *err)
{
    struct previewed *q = &p->queries[place];
    q->name = p->feed->queries[place].name;
    if (query_file_open(&q->file, p->feed->queries[place].mapping, err) != ERR_OK)
        return err->code;
    paging_init(&q->pages, &p->database, &q->file.keys, p->config->timezone);
    if (paging_describe(&q->pages, err) || changed_check_since(&q->pages, err))
        return err->code;
    if (query_file_bind(&q->file, p->cluster.schema, &q->pages.shape, err) == ERR_OK) {
        for (size_t i = 0; i < place; i++) {
            if (query_file_check_pair(&p->queries[i].file, &q->file, err))
                return err->code;
        }
        return ERR_OK;
    }
    struct schema_version *own = NULL;
    struct error ignored;
    if (schema_version_open(1, p->config->schema_text, &own, &ignored) == ERR_OK &&
        query_file_bind(&q->file, own, &q->pages.shape, &ignored) == ERR_OK)
        (void)error_wrap(err, "run `oneidctl schema apply` first");
    schema_version_drop(own);
    return err->code;
}

/* Names the mistakes of all files at once, before any long pass. */
static enum error_code open_queries(struct preview *p, struct error *err)
{
    size_t n_failed = 0;
    bool has_members = false;
    for (size_t i = 0; i < p->feed->n_queries; i++) {
        struct previewed *q = &p->queries[i];
        if (open_query(p, i, err) != ERR_OK) {
            (void)fprintf(stderr, "oneid-feed: query %s: %s\n", q->name, err->msg);
            n_failed++;
            continue;
        }
        query_file_rank(&q->file, &has_members);
        sql_totals_declare(p->totals, i, &q->file.map, q->file.keys.compare_where);
    }
    if (n_failed > 0)
        return error_set(err, ERR_CONFIG, "%zu of %zu queries cannot run", n_failed,
                         p->feed->n_queries);
    return ERR_OK;
}

static enum error_code show_totals(struct preview *p, struct error *err)
{
    for (struct sql_comparison c; sql_totals_compare(p->totals, clock_wall_ms(), &c);) {
        if (!c.totals)
            return error_set(err, c.failure.code, "totals: %s", c.failure.msg);
        (void)printf("\nTotals of the database by month, less refunds:");
        for (size_t i = 0; i < p->feed->n_queries; i++)
            (void)printf(c.queries >> i & 1 ? " %s" : "%.0s", p->queries[i].name);
        (void)printf("\n");
        sql_totals_show(stdout, c.totals);
    }
    return ERR_OK;
}

static enum error_code run(struct preview *p, struct error *err)
{
    const struct cluster_database *d = p->feed->database;
    if (sql_connect(p->database.connection, err) != ERR_OK)
        return err->code;
    (void)printf("Feed %s reads %s of %s at %s, port %u, %s. This preview stores nothing.\n",
                 p->feed->name, d->name, sql_server(p->database.connection), d->host,
                 (unsigned)d->port, d->has_tls ? "with verified TLS" : "without TLS");
    if (learn_schema(p, err) || open_queries(p, err) || learn_numbers(p, err))
        return err->code;
    p->sync = sync_open(p->client);
    for (size_t i = 0; i < p->feed->n_queries; i++) {
        if (try_query(p, i, err) != ERR_OK)
            return error_wrap(err, "query %s", p->queries[i].name);
    }
    return show_totals(p, err);
}

enum error_code preview_run(const struct cluster_config *config, const struct cluster_feed *feed,
                            struct oneid_client *client, struct error *err)
{
    struct preview p = {
        .config = config,
        .feed = feed,
        .client = client,
        .database = {.connection = sql_open(feed->database), .kind = feed->database->kind},
        .totals = sql_totals_open(NULL),
        .queries = zalloc_or_abort(feed->n_queries * sizeof *p.queries)};
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    enum error_code rc = run(&p, err);
    sync_close(p.sync);
    letter_case_close(&p.spellings);
    sql_totals_close(p.totals);
    for (size_t i = 0; i < feed->n_queries; i++) {
        paging_close(&p.queries[i].pages);
        query_file_close(&p.queries[i].file);
    }
    free(p.queries);
    schema_version_drop(p.cluster.schema);
    sql_close(p.database.connection);
    return rc;
}
