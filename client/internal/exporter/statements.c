/* Each statement is saved in a temporary file. If a later one shows that its person has merged or
 * parted since, the saved rows are reversed, and the new ones take their place. Fingerprints, as
 * for histories, would not do: many people have the same gift and the same expiry. */
#include "statements.h"

#include <base/coded.h>
#include <base/hash.h>
#include <cluster/slot.h>
#include <formats/value.h>
#include <importer/scratch.h>
#include <oneid/v1/statement.pb-c.h>
#include <proto/generated.h>
#include <segment/report.h>

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum { AT_TIME, AT_DAY, AT_KIND, AT_AMOUNT, AT_SOURCE, AT_MESSAGE, AT_COLUMNS };

/* In place of an offset in the file. */
static const uint64_t UNREAD = UINT64_MAX, ABSORBED = UINT64_MAX - 1;

/* The member's cell for each column follows, and then the packed rows. */
struct saved_head {
    uint64_t is_listed; /* by the second listing */
    uint64_t one_id, len, n_absorbed, parted;
};

/* --- columns --- */

static bool find_field(const struct schema *schema, const char *name, struct statements_column *c)
{
    size_t len = strcspn(name, ".");
    const struct schema_event *e = schema_event_by_name(schema, bytes_of(name, len));
    const struct schema_field *f =
        e && e->key && name[len] ? schema_field_by_name(e, bytes_of_str(name + len + 1)) : NULL;
    if (!f || f->type != FIELD_ENUM)
        return false;
    c->event = e->id;
    c->field = f->id;
    (void)snprintf(c->text, sizeof c->text, "last(\"%s\")", e->name);
    return true;
}

static int by_text(const void *a, const void *b)
{
    return strcmp(((const struct statements_column *)a)->text,
                  ((const struct statements_column *)b)->text);
}

/* Sorts them by name: the cluster does not keep the order of its file. False: too many. */
static bool take_all_fields(struct statements *s, const struct schema *schema)
{
    for (size_t i = 0; i < schema->n_events; i++) {
        const struct schema_event *e = &schema->events[i];
        for (size_t k = 0; e->key && k < e->n_fields; k++) {
            if (e->fields[k].type != FIELD_ENUM)
                continue;
            if (s->n_columns == NAMES_MAX - AT_COLUMNS)
                return false;
            struct statements_column *c = &s->columns[s->n_columns++];
            *c = (struct statements_column){.event = e->id, .field = e->fields[k].id};
            (void)snprintf(c->text, sizeof c->text, "%s.%s", e->name, e->fields[k].name);
        }
    }
    qsort(s->columns, s->n_columns, sizeof *s->columns, by_text);
    return true;
}

/* The router judges the listing's fields by the key's permissions, and audits them. */
static size_t list_field(struct statements *s, const char *name)
{
    size_t at = 0;
    while (at < s->listed.n && strcmp(s->listed.names[at], name) != 0)
        at++;
    s->listed.names[at] = name;
    s->listed.n += at == s->listed.n;
    return at;
}

static enum error_code plan_export(struct statements *s, const struct exporter_options *o,
                                   struct error *err)
{
    const struct names *asked = &o->plan->fields;
    bool fits = asked->n ? asked->n <= NAMES_MAX - AT_COLUMNS : take_all_fields(s, o->schema);
    for (size_t k = 0; fits && k < asked->n; k++) {
        fits = find_field(o->schema, asked->names[k], &s->columns[s->n_columns++]);
        (void)list_field(s, s->columns[k].text);
    }
    if (!fits)
        return error_set(err, ERR_USAGE,
                         "fields: name up to %d enum fields of events with a key, as in order.shop",
                         NAMES_MAX - AT_COLUMNS);
    s->plan = *o->plan;
    s->plan.fields =
        (struct names){{"time", "day", "kind", "amount", "source", "message_id"}, .n = AT_COLUMNS};
    for (size_t k = 0; k < s->n_columns; k++)
        s->plan.fields.names[s->plan.fields.n++] = asked->n ? asked->names[k] : s->columns[k].text;
    return ERR_OK;
}

static enum error_code plan_days(struct statements *s, const char *during, struct error *err)
{
    int32_t today = clock_day_of_ms(s->began_ms);
    if (report_parse_days(bytes_of_str(during ? during : "ever"), today, &s->arena, &s->first_day,
                          &s->last_day, err) != ERR_OK) {
        err->code = ERR_USAGE;
        return error_wrap(err, "during");
    }
    s->shows_pending = s->last_day >= today;
    return ERR_OK;
}

static void plan_member_key(struct statements *s, const struct schema *schema, const char *name,
                            struct statements_column *c)
{
    const struct schema_trait *t = schema_trait_by_name(schema, bytes_of_str(name));
    c->is_source = !t && strcmp(name, "source") == 0;
    s->source_is_open |= c->is_source;
    if (c->is_source)
        return;
    c->listed = list_field(s, name);
    s->may_name_people |= t ? t->type != TRAIT_ENUM : strcmp(name, "level") != 0;
}

void statements_settle_source(struct statements *s, const struct oneid_computed_traits *computed)
{
    bool is_trait = false;
    for (size_t i = 0; computed && i < computed->n_traits; i++)
        is_trait |= bytes_equal(bytes_of_str_of(computed->traits[i]->name), bytes_of_str("source"));
    size_t listed = list_field(s, is_trait ? "source" : "channels");
    for (struct statements_column *c = s->columns; c < s->columns + s->n_columns; c++) {
        if (c->is_source && is_trait)
            *c = (struct statements_column){.listed = listed};
    }
    s->may_name_people |= is_trait;
    s->source_is_open = false;
}

static enum error_code plan_report(struct statements *s, const struct exporter_options *o,
                                   struct error *err)
{
    unsigned periods = 0;
    if (o->by->n > POINTS_KEYS_MAX)
        return error_set(err, ERR_USAGE, "by: expected up to %d keys", POINTS_KEYS_MAX);
    for (size_t k = 0; k < o->by->n; k++) {
        const char *name = o->by->names[k];
        struct statements_column *c = &s->columns[s->n_columns++];
        c->date_len = strcmp(name, "year") == 0    ? strlen("2027")
                      : strcmp(name, "month") == 0 ? strlen("2027-01")
                      : strcmp(name, "day") == 0   ? strlen("2027-01-31")
                                                   : 0;
        if (c->date_len)
            periods |= 1U << k;
        else if (find_field(o->schema, name, c))
            (void)list_field(s, c->text);
        else if (name[strcspn(name, ".(")] == '.')
            return error_set(
                err, ERR_USAGE,
                "by: key %zu is no enum field of an event with a key, such as order.shop", k + 1);
        else
            plan_member_key(s, o->schema, name, c);
    }
    if (plan_days(s, o->during, err) != ERR_OK)
        return err->code;
    s->sums = points_sums_open(o->by, periods);
    return s->sums ? ERR_OK : error_set(err, ERR_NOMEM, "out of memory");
}

enum error_code statements_init(struct statements *s, const struct exporter_options *o,
                                struct written *written, struct exporter_progress *progress,
                                struct error *err)
{
    const struct schema_trait *t = schema_trait_by_name(o->schema, bytes_of_str(o->counter));
    if (!t || !t->has_ledger)
        return error_set(
            err, ERR_USAGE,
            "%s: name a counter of the schema; before rules 26 it needs 'ledger: true'",
            o->by ? "counter" : "statement");
    s->fd = scratch_open();
    if (s->fd < 0)
        return scratch_error(errno, err);
    s->written = written;
    s->progress = progress;
    s->began_ms = clock_wall_us() / 1000;
    (void)list_field(s, t->name);
    return o->by ? plan_report(s, o, err) : plan_export(s, o, err);
}

void statements_close(struct statements *s)
{
    if (s->written)
        (void)close(s->fd);
    points_sums_close(s->sums);
    buf_free(&s->saved);
    arena_close(&s->arena);
}

/* --- rows --- */

static enum error_code refuse_groups(struct error *err)
{
    return error_set(
        err, ERR_USAGE,
        CODED(points_too_many_groups,
              "by: a report of points has at most %d groups; "
              "use fewer keys, or export the statements, or choose fewer days with --during"),
        POINTS_GROUPS_MAX);
}

static struct bytes field_of(const Oneid__V1__StatementRow *row, const struct statements_column *c)
{
    for (size_t i = 0; row->event == c->event && i < row->n_fields && i < row->n_values; i++) {
        if (row->fields[i] == c->field)
            return bytes_of_binary(row->values[i]);
    }
    return bytes_of(NULL, 0);
}

static enum points_kind kind_of(const Oneid__V1__StatementRow *row)
{
    return (unsigned)row->kind < POINTS_KINDS ? (enum points_kind)row->kind : POINTS_CARRIED;
}

static struct oneid_value value_of(struct bytes text)
{
    return (struct oneid_value){.type = text.len ? ONEID_TEXT : ONEID_NULL,
                                .text = {(const char *)text.data, text.len}};
}

static void write_row(struct statements *s, const struct statements_person *p,
                      const Oneid__V1__StatementRow *row, const char *day,
                      const struct bytes *cells, struct buf *out)
{
    static const char *const KINDS[POINTS_KINDS] = {"carried",  "earned",  "spent",       "expired",
                                                    "adjusted", "pending", "written_off", "debt"};
    struct iso_text time = row->ts ? iso_time_local(row->ts) : (struct iso_text){""};
    struct oneid_value values[NAMES_MAX];
    const struct oneid_row *only = &(struct oneid_row){p->one_id, values};
    values[AT_TIME] = value_of(bytes_of_str(time.text));
    values[AT_DAY] = value_of(bytes_of_str(day));
    values[AT_KIND] = value_of(bytes_of_str(KINDS[kind_of(row)]));
    values[AT_AMOUNT] = (struct oneid_value){.type = ONEID_INTEGER, .integer = row->amount};
    values[AT_SOURCE] = value_of(bytes_of_binary(row->source));
    values[AT_MESSAGE] = value_of(bytes_of_binary(row->message_id));
    for (size_t k = 0; k < s->n_columns; k++)
        values[AT_COLUMNS + k] = value_of(cells[k]);
    export_write_page(out, &s->plan, &(struct oneid_rows){&only, 1, s->plan.fields.n}, p->ids);
    s->progress->rows++;
}

/* `cells` comes with the member's values. The rows before a report's days are carried. */
static enum error_code put_rows(struct statements *s, const struct statements_person *p,
                                const Oneid__V1__StatementRows *all, struct bytes *cells,
                                struct buf *out, struct error *err)
{
    for (size_t i = 0; i < all->n_rows; i++) {
        const Oneid__V1__StatementRow *row = all->rows[i];
        enum points_kind kind = kind_of(row);
        int32_t day = row->day;
        if (s->sums && day && (kind == POINTS_PENDING ? !s->shows_pending : day > s->last_day))
            continue;
        if (s->sums && day < s->first_day && kind != POINTS_PENDING) {
            day = 0;
            kind = kind == POINTS_DEBT ? kind : POINTS_CARRIED;
        }
        s->day = day ? iso_time_date(day) : (struct iso_text){""};
        for (size_t k = 0; k < s->n_columns; k++) {
            if (s->columns[k].event)
                cells[k] = field_of(row, &s->columns[k]);
            else if (s->columns[k].date_len)
                cells[k] = bytes_of(s->day.text, day ? s->columns[k].date_len : 0);
            else if (s->columns[k].is_source)
                cells[k] = bytes_of_binary(row->source);
        }
        if (!s->sums)
            write_row(s, p, row, s->day.text, cells, out);
        else if (!points_sums_add(s->sums, cells, kind, row->amount))
            return refuse_groups(err);
    }
    return ERR_OK;
}

/* --- each person once --- */

static Oneid__V1__StatementRows *unpack(struct statements *s, struct bytes packed,
                                        struct error *err)
{
    return generated_unpack(&oneid__v1__statement_rows__descriptor, packed, &s->arena, err);
}

static enum error_code load(const struct statements *s, uint64_t at, void *to, size_t len,
                            struct error *err)
{
    ssize_t n = pread(s->fd, to, len, (off_t)at);
    return n == (ssize_t)len ? ERR_OK : scratch_error(n < 0 ? errno : EIO, err);
}

static enum error_code store(const struct statements *s, uint64_t at, const void *from, size_t len,
                             struct error *err)
{
    ssize_t n = pwrite(s->fd, from, len, (off_t)at);
    return n == (ssize_t)len ? ERR_OK : scratch_error(n < 0 ? errno : ENOSPC, err);
}

/* Fills `head` if `*at` is an offset. It may be NULL. */
static enum error_code find_saved(struct statements *s, uint64_t person, uint64_t *at,
                                  struct saved_head *head, struct error *err)
{
    uint64_t found[WRITTEN_TWINS_MAX] = {UNREAD};
    size_t n;
    enum error_code rc = written_find(s->written, hash_u64(person), found, &n, err);
    *at = found[0];
    return rc == ERR_OK && head && *at < ABSORBED ? load(s, *at, head, sizeof *head, err) : rc;
}

/* Reverses the person's saved rows, if there are any, and notes their new place. */
static enum error_code supersede(struct statements *s, const struct statements_person *p,
                                 uint64_t place, struct buf *out, struct error *err)
{
    struct saved_head head = {0};
    struct bytes cells[NAMES_MAX];
    uint64_t at;
    if (find_saved(s, p->one_id, &at, &head, err) ||
        written_put(s->written, hash_u64(p->one_id), 0, place, err))
        return err->code;
    if (head.len == 0)
        return ERR_OK;
    buf_reset(&s->saved);
    if (load(s, at + sizeof head, buf_reserve(&s->saved, head.len), head.len, err))
        return err->code;
    struct reader r = reader_of(bytes_of(s->saved.data, head.len));
    for (size_t k = 0; k < s->n_columns; k++)
        cells[k] = reader_bytes(&r);
    Oneid__V1__StatementRows *all = unpack(s, reader_take(&r, reader_left(&r)), err);
    for (size_t i = 0; all && i < all->n_rows; i++)
        all->rows[i]->amount = wide_bounded(-(wide_t)all->rows[i]->amount);
    return all ? put_rows(s, p, all, cells, out, err) : err->code;
}

static enum error_code save(struct statements *s, const struct statements_person *p,
                            const Oneid__V1__StatementRows *all, const struct bytes *cells,
                            struct error *err)
{
    struct saved_head head = {
        .one_id = p->one_id, .n_absorbed = all->n_absorbed, .parted = all->parted};
    buf_reset(&s->saved);
    buf_put(&s->saved, &head, sizeof head);
    for (size_t k = 0; k < s->n_columns; k++)
        buf_put_bytes(&s->saved, cells[k]);
    buf_put(&s->saved, p->packed.data, p->packed.len);
    head.len = s->saved.len - sizeof head;
    memcpy(s->saved.data, &head, sizeof head);
    uint64_t at = s->file_bytes;
    s->file_bytes += s->saved.len;
    return store(s, at, s->saved.data, s->saved.len, err);
}

static enum error_code take_member(struct statements *s, const struct statements_person *p,
                                   struct bytes *cells, struct error *err)
{
    for (size_t k = 0; k < s->n_columns; k++) {
        struct statements_column *c = &s->columns[k];
        const struct oneid_value *v = &p->values[c->listed];
        cells[k] = bytes_of(NULL, 0);
        if (c->event || c->date_len || c->is_source || v->type == ONEID_NULL)
            continue;
        if (v->type == ONEID_INTEGER)
            (void)snprintf(c->text, sizeof c->text, "%" PRId64, v->integer);
        else if (v->type == ONEID_REAL)
            (void)snprintf(c->text, sizeof c->text, "%.15g", v->real);
        else if (v->type != ONEID_TEXT)
            return error_set(
                err, ERR_USAGE,
                "by: key %zu has several values for a member; select one of them in the condition",
                k + 1);
        cells[k] = v->type == ONEID_TEXT ? bytes_of_str_of(v->text) : bytes_of_str(c->text);
    }
    return ERR_OK;
}

enum error_code statements_take(struct statements *s, const struct statements_person *p,
                                struct buf *out, struct error *err)
{
    struct saved_head was = {0};
    struct bytes cells[NAMES_MAX];
    uint64_t at;
    if (p->packed.len == 0)
        return ERR_OK;
    arena_reset(&s->arena);
    const Oneid__V1__StatementRows *all = unpack(s, p->packed, err);
    if (!all || find_saved(s, p->one_id, &at, &was, err) || take_member(s, p, cells, err))
        return err->code;
    bool is_newer = at == UNREAD || all->n_absorbed > was.n_absorbed || all->parted > was.parted;
    if (at == ABSORBED || !is_newer)
        return ERR_OK;
    if ((msec_t)one_id_lamport(all->parted) + ONE_ID_EPOCH_MS > s->began_ms && all->parted)
        (void)snprintf(s->progress->note, sizeof s->progress->note,
                       CODED(points_people_parted,
                             "people were separated meanwhile, such as %016" PRIx64
                             ", and their points may be missing; run it again"),
                       all->parted);
    for (size_t i = 0; i < all->n_absorbed; i++) {
        struct statements_person other = {.one_id = all->absorbed[i], .ids = p->ids};
        if (supersede(s, &other, ABSORBED, out, err))
            return err->code;
    }
    if (supersede(s, p, s->file_bytes, out, err) || save(s, p, all, cells, err))
        return err->code;
    return put_rows(s, p, all, cells, out, err);
}

/* --- chains of merges: if A merges into B and B into C, then C's statement names only B --- */

enum error_code statements_mark_listed(struct statements *s, uint64_t member, struct error *err)
{
    static_assert(offsetof(struct saved_head, is_listed) == 0, "the mark begins a head");
    uint64_t at, is_listed = true;
    enum error_code rc = find_saved(s, member, &at, NULL, err);
    return rc == ERR_OK && at < ABSORBED ? store(s, at, &is_listed, sizeof is_listed, err) : rc;
}

enum error_code statements_next_unlisted(struct statements *s, uint64_t *people, size_t most,
                                         size_t *n, struct error *err)
{
    struct saved_head head;
    for (*n = 0; most > 0 && s->scanned_bytes < s->file_bytes; most--) {
        if (load(s, s->scanned_bytes, &head, sizeof head, err))
            return err->code;
        s->scanned_bytes += sizeof head + head.len;
        if (!head.is_listed || most == 1)
            people[(*n)++] = head.one_id;
    }
    return ERR_OK;
}

enum error_code statements_recheck(struct statements *s, uint64_t member,
                                   const struct statements_person *p, struct buf *out,
                                   struct error *err)
{
    struct saved_head own, winner = {0};
    uint64_t at, winner_at;
    if (p->packed.len == 0 || p->one_id == member)
        return ERR_OK;
    arena_reset(&s->arena);
    const Oneid__V1__StatementRows *all = unpack(s, p->packed, err);
    if (!all || find_saved(s, member, &at, &own, err) ||
        find_saved(s, p->one_id, &winner_at, &winner, err))
        return err->code;
    bool is_once = at == ABSORBED;
    for (size_t i = 0; i < all->n_absorbed; i++)
        is_once |= all->absorbed[i] == member;
    if (is_once)
        return ERR_OK;
    if (winner_at < ABSORBED && winner.n_absorbed == all->n_absorbed)
        return supersede(s, &(struct statements_person){.one_id = member, .ids = p->ids}, ABSORBED,
                         out, err);
    (void)snprintf(s->progress->note, sizeof s->progress->note,
                   CODED(points_people_merged,
                         "people merged several times meanwhile, such as %016" PRIx64
                         ", and their points may be included twice; run it again"),
                   p->one_id);
    return ERR_OK;
}

enum error_code statements_finish(struct statements *s, struct error *err)
{
    if (!s->sums || s->progress->sums)
        return ERR_OK;
    if (!points_sums_finish(s->sums))
        return refuse_groups(err);
    s->progress->sums = s->sums;
    return ERR_OK;
}
