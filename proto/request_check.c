#include <cluster/built_in_tables.h>
#include <cluster/placement.h>
#include <cluster/tables.h>
#include <proto/audit_job.h>
#include <proto/bookmark.h>
#include <proto/campaign.h>
#include <proto/model.h>
#include <proto/coupon_kind.h>
#include <proto/directory.h>
#include <proto/ignored.h>
#include <proto/facts.h>
#include <proto/history.h>
#include <proto/imports.h>
#include <proto/reason.h>
#include <proto/row_hold.h>
#include <proto/sent_row.h>
#include <proto/request.h>
#include <proto/watch.h>

#include <math.h>
#include <proto/search.h>

enum {
    WATCH_CURSOR_MAX = 2 << 20, /* enough for the largest number of shards */
    CHANGE_MAX = 1024,
    RESHAPE_MAX = 64 * 1024, /* a step for each shard, and one for each split */
    CURSOR_TEXT_MAX = 1024,
    IGNORED_TEXT_MAX = 1024
};

enum { SIDEBAR_FIELDS_BYTES = 128 << 10 };
enum { FIELD_TEXT_MAX = 1024 }; /* bytes of a field to export or to break down by */

/* Worded like the segment parser's errors. */
static const char TOO_LONG[] =
    CODED(request_expression_too_long, "column 1: expected at most 65536 bytes, found more");
_Static_assert(COMMAND_TEXT_MAX == 65536 && COMMAND_LIMIT_MAX == 1000000, "error texts name these");

/* Counts the bytes of an event while its parts are checked. */
struct checker {
    struct error *err;
    enum error_code code; /* the first error */
    size_t bytes;
};

static bool fail(struct checker *c, enum error_code code, const char *what)
{
    if (c->code == ERR_OK)
        c->code = error_set(c->err, code, "%s", what);
    return false;
}

static bool check_text(struct checker *c, struct bytes b, size_t most, const char *too_long)
{
    c->bytes += b.len;
    if (b.len > most)
        return fail(c, ERR_TOO_LARGE, too_long);
    if (!bytes_is_utf8(b))
        return fail(c, ERR_INVALID, "not UTF-8");
    return true;
}

static bool check_ids(struct checker *c, const struct event_message *e)
{
    if (e->profile)
        return e->n_ids + e->n_current == 0 ||
               fail(c, ERR_INVALID, "one_id: it stands in place of ids and current; send only one");
    if (e->n_ids == 0)
        return fail(c, ERR_NO_IDENTITY,
                    CODED(identity_needed, "ids: at least one identity is expected"));
    if (e->n_ids > EVENT_IDENTITIES_MAX)
        return fail(c, ERR_TOO_LARGE, CODED(over_64_identities, "ids: more than 64 identities"));
    for (size_t i = 0; i < e->n_ids; i++)
        c->bytes += e->ids[i].ns.len + e->ids[i].value.len;
    return true;
}

/* An empty part counts too, or an event could have millions. */
static void count_part(struct checker *c, size_t bytes)
{
    c->bytes += bytes ? bytes : 1;
}

static void count_list(struct checker *c, const struct bytes *list, size_t n)
{
    for (size_t i = 0; i < n; i++)
        count_part(c, list[i].len);
}

/* NULL: none. A client that forgets the type would otherwise remove the trait, and one that picks
 * the wrong field would store a zero. */
static const char *mistake_of_value(const struct named_value *v)
{
    if (!value_type_is_known(v->type))
        return "has an unknown type; use a ValueType of client.proto";
    unsigned filled = (unsigned)(v->integer != 0) << VALUE_INTEGER |
                      (unsigned)(fpclassify(v->real) != FP_ZERO) << VALUE_REAL |
                      (unsigned)(v->text.len > 0) << VALUE_TEXT |
                      (unsigned)(v->n_list > 0) << VALUE_LIST;
    if (filled == 0 || filled >> v->type & 1)
        return NULL;
    return v->type == VALUE_NULL
               ? "has a value but no type; set its type"
               : "has its value in the field of another type; set the field that its type names";
}

static bool check_values(struct checker *c, const char *where, const struct named_value *values,
                         size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const char *mistake = mistake_of_value(&values[i]);
        if (mistake) {
            if (c->code == ERR_OK)
                c->code = error_set(c->err, ERR_INVALID, "%s[%zu] %s", where, i, mistake);
            return false;
        }
        count_part(c, values[i].name.len + values[i].text.len);
        count_list(c, values[i].list, values[i].n_list);
    }
    return true;
}

static bool check_time(struct checker *c, const struct event_message *e)
{
    if (e->time.len > 0 && e->ts != 0)
        return fail(c, ERR_INVALID, "ts and time: one of them is expected");
    if (e->sender_ts < 0 || e->sender_ts > INT64_C(253402300799999)) /* the end of the year 9999 */
        return fail(c, ERR_INVALID, "sender_ts is out of range");
    return e->order <= MOMENTS_A_MS || fail(c, ERR_INVALID, "order is out of range");
}

_Static_assert(EVENT_IDENTITIES_MAX == 64 && MESSAGE_ID_MAX == 128 && SOURCE_MAX_LEN == 64 &&
                   EVENT_MAX_SIZE == 32 * 1024 && EVENT_LINES_MAX == 2000 &&
                   EVENT_LINES_MAX_SIZE == 256 * 1024,
               "what the errors of an event say");

static bool check_lines(struct checker *c, const struct event_message *e)
{
    if (e->n_lines > EVENT_LINES_MAX)
        return fail(c, ERR_TOO_LARGE,
                    CODED(event_too_many_lines, "lines: more than 2000; send the event in parts"));
    c->bytes = 0;
    for (size_t i = 0; i < e->n_lines; i++) {
        if (!check_values(c, "a line's fields", e->lines[i].fields, e->lines[i].n_fields))
            return false;
    }
    return c->bytes <= EVENT_LINES_MAX_SIZE ||
           fail(c, ERR_TOO_LARGE, "lines: more than 256 KiB; leave out long texts");
}

static bool check_import_id(struct checker *c, uint32_t import)
{
    return import <= IMPORT_ID_MAX || fail(c, ERR_INVALID, "import: not the id of an import");
}

static bool check_event(struct checker *c, const struct event_message *e)
{
    if (e->message_id.len == 0 && e->n_fields == 0) /* else a field may be the key of a record */
        return fail(c, ERR_INVALID, CODED(message_id_missing, "message_id: missing"));
    if (!check_text(c, e->message_id, MESSAGE_ID_MAX, "message_id: more than 128 bytes") ||
        !check_text(c, e->source, SOURCE_MAX_LEN, "source: more than 64 bytes"))
        return false;
    if (!check_time(c, e) || !check_ids(c, e) || !check_import_id(c, e->import))
        return false;
    if (e->event.len == 0 && (e->n_fields || e->n_lines))
        return fail(c, ERR_INVALID, "event: fields without a name");
    if (e->n_ignored > EVENT_IGNORED_MAX)
        return fail(c, ERR_TOO_LARGE, "too many ignored parts");
    for (size_t i = 0; i < e->n_ignored; i++) {
        if (e->ignored[i].len > IGNORED_TEXT_MAX)
            return fail(c, ERR_TOO_LARGE, "ignored: a text has more than 1024 bytes");
    }
    if (!check_values(c, "traits", e->traits, e->n_traits) ||
        !check_values(c, "traits_remove", e->traits_remove, e->n_traits_remove) ||
        !check_values(c, "counters", e->counters, e->n_counters) ||
        !check_values(c, "spends", e->spends, e->n_spends) ||
        !check_values(c, "fields", e->fields, e->n_fields))
        return false;
    count_list(c, e->traits_replace, e->n_traits_replace);
    for (size_t i = 0; i < e->n_current; i++)
        count_part(c, e->current[i].ns.len + e->current[i].value.len);
    count_list(c, e->tags_add, e->n_tags_add);
    count_list(c, e->tags_remove, e->n_tags_remove);
    for (size_t i = 0; i < e->n_consents; i++)
        count_part(c, e->consents[i].name.len + e->consents[i].at.len + e->consents[i].proof.len);
    c->bytes += e->event.len + e->time.len + e->last_day.len;
    if (c->bytes > EVENT_MAX_SIZE)
        return fail(c, ERR_TOO_LARGE, CODED(event_over_size, "the event has more than 32 KiB"));
    return check_lines(c, e);
}

static bool check_name(struct checker *c, const struct request *r)
{
    if (r->name.len == 0)
        return fail(c, ERR_INVALID, "missing name of a segment");
    return check_text(c, r->name, NAME_MAX_LEN,
                      CODED(segment_name_too_long, "name of a segment: more than 64 bytes"));
}

static bool check_overlap(struct checker *c, const struct request *r)
{
    if (r->n_exprs == 0)
        return fail(c, ERR_INVALID, "missing segments");
    if (r->n_exprs > COMMAND_EXPRS_MAX)
        return fail(c, ERR_TOO_LARGE, "at most 8 segments can overlap");
    for (size_t i = 0; i < r->n_exprs; i++) {
        if (r->exprs[i].len == 0)
            return fail(c, ERR_INVALID, CODED(expression_missing, "missing expression"));
        if (!check_text(c, r->exprs[i], COMMAND_TEXT_MAX, TOO_LONG))
            return false;
    }
    return true;
}

static bool check_fields(struct checker *c, const struct request *r)
{
    if (r->n_fields > COMMAND_FIELDS_MAX)
        return fail(c, ERR_TOO_LARGE,
                    CODED(too_many_export_fields, "at most 64 fields can be exported"));
    for (size_t i = 0; i < r->n_fields; i++) {
        if (r->fields[i].len == 0)
            return fail(c, ERR_INVALID, "an empty name of a field");
        if (!check_text(c, r->fields[i], FIELD_TEXT_MAX, "the name of a field is too long"))
            return false;
    }
    return true;
}

static bool check_query(struct checker *c, const struct request *r)
{
    if (r->expr.len == 0)
        return fail(c, ERR_INVALID, CODED(expression_missing, "missing expression"));
    return check_text(c, r->expr, COMMAND_TEXT_MAX, TOO_LONG);
}

static bool check_breakdown(struct checker *c, const struct request *r)
{
    if (r->expr.len > 0 && r->by.len == 0)
        return fail(c, ERR_INVALID, "missing name to break down by");
    return check_query(c, r) &&
           check_text(c, r->by, FIELD_TEXT_MAX, "name to break down by is too long") &&
           check_text(c, r->by2, FIELD_TEXT_MAX, "name to break down by is too long");
}

/* Clients may only begin and cancel node tasks; the cluster makes all other map changes itself. */
static bool check_change(struct checker *c, const struct request *r)
{
    struct bytes change = r->change;
    struct map_change p;
    bool is_read = map_change_decode(change, &p, NULL) == ERR_OK;
    if (change.len > (node_task_has_steps(&p.request) ? RESHAPE_MAX : CHANGE_MAX))
        return fail(c, ERR_TOO_LARGE, "the map change is too large");
    if (!is_read || (p.op != MAP_CHANGE_BEGIN && p.op != MAP_CHANGE_CANCEL))
        return fail(c, ERR_INVALID, "expected a map change that begins or cancels a node task");
    if (p.op == MAP_CHANGE_BEGIN && !bytes_is_utf8(p.request.listen))
        return fail(c, ERR_INVALID, "not UTF-8");
    return true;
}

static bool check_schema(struct checker *c, const struct request *r)
{
    if (r->change.len == 0)
        return fail(c, ERR_INVALID, "missing schema");
    return check_text(c, r->change, COMMAND_SCHEMA_MAX, "the schema: more than 1 MiB");
}

static bool check_id_count(struct checker *c, size_t n, size_t least, size_t most)
{
    if (n < least)
        return fail(c, ERR_INVALID, "missing identity");
    return n <= most || fail(c, ERR_TOO_LARGE, "too many identities");
}

static bool check_profile(struct checker *c, const struct request *r)
{
    bool parts = r->aspect == ASPECT_UNLINK || r->aspect == ASPECT_FREE;
    if ((unsigned)r->aspect >= ASPECT_END)
        return fail(c, ERR_INVALID, "unknown aspect");
    if (r->aspect == ASPECT_HISTORY)
        return fail(c, ERR_INVALID, "a history needs a request of the type HISTORY");
    if (r->aspect == ASPECT_STATEMENT_ROWS || r->aspect == ASPECT_BOOKED_ROWS)
        return fail(c, ERR_INVALID, "these rows need a request of the type STATEMENT_ROWS");
    if (r->aspect == ASPECT_SIDEBAR)
        return fail(c, ERR_INVALID, "a sidebar needs a request of the type SIDEBAR");
    if (r->id.ns.len == 0 && (r->profile == 0 || parts))
        return fail(c, ERR_INVALID, parts ? "missing identity" : "missing identity or One-ID");
    if (r->aspect == ASPECT_UNLINK)
        return check_id_count(c, r->n_ids, 1, EVENT_IDENTITIES_MAX - 1);
    return check_id_count(c, r->n_ids, 0, 0);
}

_Static_assert(HISTORY_LIMIT_MAX == 1000 && HISTORY_NAMES_MAX == 64, "error texts name these");

static bool check_event_names(struct checker *c, const struct bytes *names, size_t n)
{
    if (n > HISTORY_NAMES_MAX)
        return fail(c, ERR_TOO_LARGE, "event: more than 64 names");
    for (size_t i = 0; i < n; i++) {
        if (!check_text(c, names[i], FIELD_TEXT_MAX, "event: the name is too long"))
            return false;
    }
    return true;
}

static bool check_history(struct checker *c, const struct request *r)
{
    struct history_position at;
    if (r->id.ns.len == 0 && r->profile == 0)
        return fail(c, ERR_INVALID, "missing identity or One-ID");
    if (r->limit > HISTORY_LIMIT_MAX)
        return fail(c, ERR_TOO_LARGE, "limit: a page of a history has at most 1000 items");
    if (r->cursor.len > 0 && !history_cursor_parse(r->cursor, &at))
        return fail(c, ERR_INVALID, "cursor: not of a history; pass that of the page before");
    return check_event_names(c, r->events, r->n_events) &&
           check_event_names(c, r->excluded, r->n_excluded);
}

static bool check_statement_rows(struct checker *c, const struct request *r)
{
    if (r->profile == 0)
        return fail(c, ERR_INVALID, "missing One-ID");
    return check_text(c, r->name, NAME_MAX_LEN, "counter: the name is too long");
}

static bool check_sidebar_fields(struct checker *c, const struct request *r)
{
    if (r->n_fields > COMMAND_FIELDS_MAX)
        return fail(c, ERR_TOO_LARGE, "fields: more than 64");
    size_t bytes = 0;
    for (size_t i = 0; i < r->n_fields; i++)
        bytes += r->fields[i].len;
    return bytes <= SIDEBAR_FIELDS_BYTES || fail(c, ERR_TOO_LARGE, "fields: more than 128 KiB");
}

static bool check_reason(struct checker *c, const struct request *r)
{
    bool is_known = request_is(r->type, REQUEST_IS_ADJUSTMENT) ? reason_is_of_adjustment(r->reason)
                                                               : reason_is_known(r->reason);
    if (r->reason.len > 0 && !is_known)
        return fail(c, ERR_INVALID, "reason: not one of the known words");
    return r->ticket.len == 0 || reason_is_ticket(r->ticket) ||
           fail(c, ERR_INVALID,
                CODED(ticket_malformed, "ticket: not a short code that begins with a letter"));
}

static bool check_sidebar(struct checker *c, const struct request *r)
{
    if (r->id.ns.len == 0 && r->profile == 0)
        return fail(c, ERR_INVALID, "missing identity or One-ID");
    if (r->cursor.len > RECORD_KEY_MAX)
        return fail(c, ERR_INVALID, "cursor: it is not that of an event");
    return check_sidebar_fields(c, r);
}

static bool check_person(struct checker *c, const struct request *r, size_t least_ids,
                         size_t most_ids)
{
    if (r->profile == 0)
        return fail(c, ERR_INVALID, "missing One-ID");
    return check_id_count(c, r->n_ids, least_ids, most_ids) && check_reason(c, r);
}

static bool check_ingest(struct checker *c, const struct request *r)
{
    return r->event ? check_event(c, r->event) && check_sidebar_fields(c, r)
                    : fail(c, ERR_INVALID, "missing event");
}

static bool check_adjust(struct checker *c, const struct request *r)
{
    bool redeems = bytes_equal(r->reason, bytes_of_str(REASON_REDEEM)) && r->ticket.len == 0;
    bool claims = bytes_equal(r->reason, bytes_of_str(REASON_CLAIM)) && r->ticket.len == 0;
    return check_ingest(c, r) && (redeems || claims || check_reason(c, r));
}

static bool check_resolve(struct checker *c, const struct request *r)
{
    return r->id.ns.len > 0 || fail(c, ERR_INVALID, "missing identity");
}

static bool check_unlink(struct checker *c, const struct request *r)
{
    return check_person(c, r, 2, EVENT_IDENTITIES_MAX);
}

static bool check_free(struct checker *c, const struct request *r)
{
    return check_person(c, r, 1, 1);
}

static bool check_erase(struct checker *c, const struct request *r)
{
    return check_person(c, r, 0, 0);
}

static bool check_link(struct checker *c, const struct request *r)
{
    return check_id_count(c, r->n_ids, 2, 2) && check_reason(c, r);
}

static bool check_refused(struct checker *c, const struct request *r)
{
    return check_id_count(c, r->n_ids, 0, EVENT_IDENTITIES_MAX);
}

static bool check_job(struct checker *c, const struct request *r)
{
    return r->change.len <= AUDIT_JOB_BYTES || fail(c, ERR_TOO_LARGE, "change: more than 64 KiB");
}

static bool check_page(struct checker *c, const struct request *r)
{
    return check_query(c, r) && check_job(c, r);
}

static bool check_export(struct checker *c, const struct request *r)
{
    return check_page(c, r) && check_fields(c, r);
}

static bool check_figures(struct checker *c, const struct request *r)
{
    return check_query(c, r) &&
           (r->change.len <= COMMAND_TEXT_MAX ||
            fail(c, ERR_TOO_LARGE, "by, measure and sort: more than 64 KiB together"));
}

static bool check_top(struct checker *c, const struct request *r)
{
    return check_figures(c, r) && check_fields(c, r);
}

static bool check_define(struct checker *c, const struct request *r)
{
    return check_name(c, r) && check_query(c, r);
}

static bool check_segments(struct checker *c, const struct request *r)
{
    return r->name.len == 0 || check_name(c, r);
}

static bool check_trait_name(struct checker *c, const struct request *r)
{
    if (r->name.len == 0)
        return fail(c, ERR_INVALID, "missing name of a computed trait");
    return check_text(
        c, r->name, NAME_MAX_LEN,
        CODED(computed_name_too_long, "name of a computed trait: more than 64 bytes"));
}

static bool check_trait_define(struct checker *c, const struct request *r)
{
    return check_trait_name(c, r) && check_query(c, r);
}

static bool check_traits(struct checker *c, const struct request *r)
{
    return r->name.len == 0 || check_trait_name(c, r);
}

static bool check_automation(struct checker *c, const struct request *r)
{
    if (r->name.len == 0)
        return fail(c, ERR_INVALID, "missing name of an automation");
    return check_text(c, r->name, NAME_MAX_LEN,
                      CODED(automation_name_too_long, "name of an automation: too long"));
}

static bool check_automation_text(struct checker *c, const struct request *r)
{
    if (r->change.len == 0)
        return fail(c, ERR_INVALID, "missing definition of the automation");
    return check_automation(c, r) &&
           check_text(c, r->change, 64 << 10, "definition: more than 64 KiB");
}

static bool check_automation_pause(struct checker *c, const struct request *r)
{
    return check_automation(c, r) && check_text(c, r->change, 256, "reason: more than 256 bytes");
}

static bool check_automation_resume(struct checker *c, const struct request *r)
{
    return check_automation(c, r) && check_text(c, r->change, 256, "skip: more than 256 bytes");
}

static bool check_automations(struct checker *c, const struct request *r)
{
    return r->name.len == 0 || check_automation(c, r);
}

static bool check_watch_cursor(struct checker *c, const struct request *r)
{
    return r->cursor.len <= WATCH_CURSOR_MAX || fail(c, ERR_TOO_LARGE, "cursor: more than 2 MiB");
}

static bool check_watch(struct checker *c, const struct request *r)
{
    return check_name(c, r) && check_watch_cursor(c, r);
}

static bool check_watch_consenting(struct checker *c, const struct request *r)
{
    if (r->by.len == 0)
        return fail(c, ERR_INVALID, "missing name of a consent");
    return check_text(c, r->by, 2 * NAME_MAX_LEN + 1, "name of a consent: too long") &&
           check_watch(c, r);
}

static bool check_watch_fields(struct checker *c, const struct request *r)
{
    if (r->n_fields == 0)
        return fail(c, ERR_INVALID, "missing fields to watch");
    if (r->n_fields > WATCH_FIELDS_MAX)
        return fail(c, ERR_TOO_LARGE,
                    CODED(too_many_watched_fields, "a watch has at most 16 fields"));
    return check_fields(c, r) && check_watch_cursor(c, r);
}

static bool check_source(struct checker *c, const struct request *r)
{
    return check_text(c, r->name, SOURCE_MAX_LEN, "source: more than 64 bytes");
}

static bool check_report(struct checker *c, const struct request *r)
{
    if (r->change.len == 0)
        return fail(c, ERR_INVALID, "missing report");
    return r->change.len <= IGNORED_PACKED_MAX ||
           fail(c, ERR_TOO_LARGE, "report: more than 384 KiB");
}

static bool check_directory(struct checker *c, const struct request *r)
{
    return r->change.len <= DIRECTORY_QUERY_MAX ||
           fail(c, ERR_TOO_LARGE, "name of an entry: more than 128 bytes");
}

static bool check_entry(struct checker *c, const struct request *r)
{
    struct arena arena = {0};
    struct error err;
    const Oneid__V1__DirectoryChange *e = directory_change_take(r->change, &arena, &err);
    if (!e)
        (void)fail(c, err.code == ERR_MALFORMED ? ERR_INVALID : err.code, err.msg);
    else if (r->type == REQUEST_DIRECTORY_PASSWORD &&
             (e->kind != DIRECTORY_ACCOUNT || e->value.len > 0 || e->secret.len == 0 ||
              e->secret.len > DIRECTORY_PASSWORD_MAX))
        (void)fail(c, ERR_INVALID, "password: expected only an account's secret of 1 to 256 bytes");
    arena_close(&arena);
    return c->code == ERR_OK;
}

static bool check_coupon_kinds(struct checker *c, const struct request *r)
{
    return r->change.len <= (size_t)COUPON_KINDS_PAGE_MAX * (NAME_MAX_LEN + 8) ||
           fail(c, ERR_TOO_LARGE, "kinds of coupon: ask for at most 1000 in one request");
}

static bool check_coupon_name(struct checker *c, const struct request *r)
{
    return coupon_kind_is_name(r->name) ||
           fail(c, ERR_INVALID,
                CODED(bad_coupon_kind_name, "name of a kind of coupon: expected at most 64 letters "
                                            "a-z, digits and _, a letter first"));
}

static bool check_coupon_define(struct checker *c, const struct request *r)
{
    return check_coupon_name(c, r) &&
           (r->change.len <= COUPON_KIND_BYTES_MAX + DIRECTORY_QUERY_MAX ||
            fail(c, ERR_TOO_LARGE, "kind of coupon: more than 128 KiB"));
}

static bool check_campaigns(struct checker *c, const struct request *r)
{
    return r->change.len <= CAMPAIGN_CHANGE_MAX ||
           fail(c, ERR_TOO_LARGE, "definition: more than 64 KiB");
}

static bool check_campaign(struct checker *c, const struct request *r)
{
    if (r->name.len == 0)
        return fail(c, ERR_INVALID, "missing name of a campaign");
    return check_text(c, r->name, NAME_MAX_LEN, "name of a campaign: too long") &&
           check_campaigns(c, r);
}

static bool check_models(struct checker *c, const struct request *r)
{
    return check_text(c, r->name, NAME_MAX_LEN,
                      CODED(model_name_too_long, "name of a model: more than 64 bytes"));
}

static bool check_model(struct checker *c, const struct request *r)
{
    if (r->name.len == 0)
        return fail(c, ERR_INVALID, "missing name of a prediction or a recommender");
    return check_models(c, r) &&
           (r->change.len <= MODEL_CHANGE_MAX || fail(c, ERR_TOO_LARGE, "model: more than 64 KiB"));
}

static bool check_table_name(struct checker *c, const struct request *r)
{
    return coupon_kind_is_name(r->name) || built_in_table(r->name) ||
           fail(c, ERR_INVALID,
                CODED(bad_table_name, "name of a table: expected at most 64 letters a-z, digits "
                                      "and _, a letter first"));
}

static bool check_table_write(struct checker *c, const struct request *r)
{
    return check_table_name(c, r) &&
           (r->change.len <= TABLE_BATCH_MAX ||
            fail(c, ERR_TOO_LARGE,
                 CODED(table_batch_too_large,
                       "a write to a table has at most 256 KiB: send fewer rows at a time")));
}

static bool check_table_read(struct checker *c, const struct request *r)
{
    return (r->name.len == 0 || check_table_name(c, r)) && /* its query may name a field */
           (r->change.len <= (size_t)(TABLE_READ_MAX + 64) * (TABLE_KEY_MAX + 4) ||
            fail(c, ERR_TOO_LARGE, "a read of a table has at most 1000 keys of 256 bytes"));
}

static bool check_bookmarks(struct checker *c, const struct request *r)
{
    return check_text(c, r->name, NAME_MAX_LEN, "name of a bookmark: more than 64 bytes");
}

static bool check_bookmark(struct checker *c, const struct request *r)
{
    if (r->name.len == 0)
        return fail(c, ERR_INVALID, "missing name of a bookmark");
    if (r->change.len > BOOKMARK_VALUE_MAX)
        return fail(c, ERR_TOO_LARGE, "value of a bookmark: more than 40 KiB");
    return check_bookmarks(c, r);
}

static bool check_search(struct checker *c, const struct request *r)
{
    bool ok = r->n_exprs > 0 && r->n_exprs <= SEARCH_TEXTS_MAX;
    for (size_t i = 0; ok && i < r->n_exprs; i++)
        ok = r->exprs[i].len > 0 && r->exprs[i].len <= STRING_VALUE_MAX;
    return ok || fail(c, ERR_INVALID, "search: expected 1 to 4 texts of 1 to 1024 bytes");
}

static bool check_holder(struct checker *c, const struct request *r)
{
    if (r->name.len == 0)
        return fail(c, ERR_INVALID, "missing holder of the allowances");
    return check_text(c, r->name, NAME_MAX_LEN, "holder: more than 64 bytes");
}

static bool check_reservation(struct checker *c, const struct request *r)
{
    enum { PACKED_MAX = 8192 };
    if (r->change.len == 0 || r->change.len > PACKED_MAX)
        return fail(c, ERR_INVALID, "reservation: expected an id, and 1 to 64 charges");
    return check_holder(c, r);
}

static bool check_row_holds(struct checker *c, const struct request *r)
{
    return r->change.len <= ROW_HOLD_REQUEST_MAX ||
           fail(c, ERR_TOO_LARGE, "rows to hold: more than 2 MiB; send fewer in one request");
}

static bool check_sent_rows(struct checker *c, const struct request *r)
{
    return r->change.len <= SENT_REQUEST_MAX ||
           fail(c, ERR_TOO_LARGE, "sent rows: more than 2 MiB; send fewer in one request");
}

static bool check_look_up(struct checker *c, const struct request *r)
{
    return r->change.len > 0 || fail(c, ERR_INVALID, "change: expected the orders to look up");
}

static bool check_node(struct checker *c, const struct request *r)
{
    return (r->node > 0 && r->node <= UINT16_MAX) ||
           fail(c, ERR_INVALID, "node: expected 1 to 65535");
}

static bool check_rules(struct checker *c, const struct request *r)
{
    return r->rules > 0 || fail(c, ERR_INVALID, "missing rules");
}

static bool check_imports(struct checker *c, const struct request *r)
{
    return check_import_id(c, r->import);
}

static bool check_import(struct checker *c, const struct request *r)
{
    return r->import ? check_imports(c, r) : fail(c, ERR_INVALID, "missing id of an import");
}

static bool check_preview_of_undo(struct checker *c, const struct request *r)
{
    return (r->rules && !r->import) || check_import(c, r);
}

static bool check_import_entry(struct checker *c, const struct request *r)
{
    return r->change.len <= CHANGE_MAX ||
           fail(c, ERR_TOO_LARGE, "the import's description: more than 1024 bytes");
}

static bool check_import_begin(struct checker *c, const struct request *r)
{
    return r->fingerprint ? check_import_entry(c, r)
                          : fail(c, ERR_INVALID, "fingerprint: missing; send a random number");
}

static bool check_import_end(struct checker *c, const struct request *r)
{
    return check_import(c, r) && check_import_entry(c, r);
}

static bool check_nothing(struct checker *c, const struct request *r)
{
    (void)c;
    (void)r;
    return true;
}

/* A frame far beyond a key's limit closes the connection, which other requests share. So every part
 * of a request needs a bound that the sender can check. */
static bool check_identities_and_cursor(struct checker *c, const struct request *r)
{
    size_t bytes = r->id.ns.len + r->id.value.len;
    for (size_t i = 0; r->ids && i < r->n_ids; i++)
        bytes += r->ids[i].ns.len + r->ids[i].value.len;
    if (bytes > EVENT_MAX_SIZE)
        return fail(c, ERR_TOO_LARGE, "identities: more than 32 KiB");
    if (r->type == REQUEST_UNDO_PREVIEW)
        return r->cursor.len <= UNDO_CURSOR_MAX ||
               fail(c, ERR_TOO_LARGE, "cursor: more than 1 MiB");
    return request_reads_watch(r->type) || r->cursor.len <= CURSOR_TEXT_MAX ||
           fail(c, ERR_TOO_LARGE, "cursor: more than 1024 bytes");
}

static bool (*const CHECKS[REQUEST_TYPE_END])(struct checker *c, const struct request *r) = {
#define X(name, wire, text, role, kind, command, check, ...) [wire] = (check),
    REQUEST_TYPE_LIST(X)
#undef X
};

enum error_code request_check(const struct request *r, struct error *err)
{
    struct checker c = {.err = err};
    if (r->limit > REQUEST_LIMIT_MAX)
        (void)fail(&c, ERR_TOO_LARGE, "limit: more than 1000000");
    if ((unsigned)r->type < REQUEST_TYPE_END && CHECKS[r->type])
        (void)CHECKS[r->type](&c, r);
    else
        (void)fail(&c, ERR_INVALID, "unknown type");
    if (c.code == ERR_OK)
        (void)check_identities_and_cursor(&c, r);
    return c.code;
}
