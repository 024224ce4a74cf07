#include "runs.h"
#include "filing.h"
#include "marks.h"
#include "person.h"

#include <automation/automation.h>
#include <base/hash.h>
#include <cluster/rules.h>
#include <proto/generated.h>
#include <segment/catalogue.h>

#include <assert.h>
#include <stdio.h>

/* A person's newest run of one automation. It lives in the scratch arena. */
struct newest_run {
    struct newest_run *next;
    struct standing entry; /* its first record */
    struct bytes key;      /* of that record */
    bool has_ended;
};

static name_id field_id(const char *name)
{
    return name_id_of(NAME_FIELD, bytes_of_str(name));
}

struct record_value runs_field(const struct standing *s, const char *name)
{
    const struct record_value *v = record_values_find(s->fields, field_id(name));
    return v ? *v : (struct record_value){0};
}

/* Records come oldest first. */
static void note_record(struct machine *m, const struct step_record *record,
                        struct newest_run **all)
{
    const struct standing s = record->standing;
    const struct bytes name = runs_field(&s, "automation").text;
    const decimal_t period = runs_field(&s, "run").number;
    struct newest_run *r = *all;
    while (r && !bytes_equal(runs_field(&r->entry, "automation").text, name))
        r = r->next;
    if (!r) {
        r = arena_must(&m->scratch, sizeof *r);
        *r = (struct newest_run){*all, s, record->sheet.key, false};
        *all = r;
    } else if (period > runs_field(&r->entry, "run").number) {
        *r = (struct newest_run){r->next, s, record->sheet.key, false};
    }
    if (period == runs_field(&r->entry, "run").number)
        r->has_ended |= bytes_equal(runs_field(&s, "state").text, bytes_of_str("ended"));
}

/* `campaigns` and `after` may be NULL. */
static struct step_record *list_steps(struct machine *m, const struct profile *p,
                                      const struct schema_event *campaigns,
                                      const struct sheet_place *after)
{
    struct step_record *first = NULL, **last = &first;
    struct book book;
    struct sheet_head h;
    struct sheet sheet;
    if ((!m->o.schema->steps && !campaigns) || !p->rec.book || !book_open(m, p->rec.book, &book))
        return NULL;
    for (struct book_walk w = book_newer_than(&book, after); book_next(&w, &h);) {
        if (h.kind != SHEET_COUNTS ||
            !(runs_is_event(m->o.schema->steps, h.event) || runs_is_event(campaigns, h.event)))
            continue;
        h.all = arena_must_copy(&m->scratch, h.all);
        if (!book_read(&book, &h, &sheet))
            continue;
        *last = arena_must(&m->scratch, sizeof **last);
        **last = (struct step_record){.sheet = sheet, .standing = standing_of(&sheet, &m->scratch)};
        last = &(*last)->next;
    }
    return first;
}

struct step_record *runs_list_steps(struct machine *m, const struct profile *p)
{
    return list_steps(m, p, NULL, NULL);
}

struct step_record *runs_list_since(struct machine *m, const struct profile *p, msec_t since)
{
    return list_steps(m, p, NULL, &(struct sheet_place){since, 0});
}

bool runs_find(struct machine *m, const struct profile *p, struct bytes key,
               struct step_record *out)
{
    const name_id event = m->o.schema->steps->id;
    const struct sheet like = {
        .place.hash = sheet_hash(event, key), .event = event, .kind = SHEET_COUNTS, .key = key};
    struct book book;
    if (!p->rec.book || !book_open(m, p->rec.book, &book) || !book_get(&book, &like, &out->sheet))
        return false;
    out->standing = standing_of(&out->sheet, &m->scratch);
    return out->standing.best != NULL;
}

const Oneid__V1__Automation *runs_unpack(struct machine *m, struct bytes packed)
{
    struct error err;
    return generated_unpack(&oneid__v1__automation__descriptor, packed, &m->scratch, &err);
}

const Oneid__V1__Automation *runs_automation(struct machine *m, struct bytes name)
{
    struct buf field = {0};
    buf_put(&field, CATALOGUE_AUTOMATION_PREFIX, strlen(CATALOGUE_AUTOMATION_PREFIX));
    buf_put(&field, name.data, name.len);
    const Oneid__V1__Automation *a =
        runs_unpack(m, catalogue_automation(m->catalogue, buf_bytes(&field)));
    buf_free(&field);
    return a && a->when.len > 0 ? a : NULL;
}

const struct expr *runs_parse(struct machine *m, struct bytes condition)
{
    const struct expr_scope scope = catalogue_scope(m->catalogue, m->o.schema);
    struct expr *when = NULL;
    struct error err;
    return expr_parse_in(condition, &scope, &m->scratch, &when, &err) == ERR_OK ? when : NULL;
}

const struct expr *runs_condition(struct machine *m, const Oneid__V1__Automation *a)
{
    return a ? runs_parse(m, bytes_of_binary(a->when)) : NULL;
}

/* It goes by the time of the entry, so a birthday that has passed since then still holds. */
static bool would_have_entered(struct machine *m, struct profile *p, const struct standing *entry)
{
    const struct expr *when =
        runs_condition(m, runs_automation(m, runs_field(entry, "automation").text));
    struct error err;
    bool matches = false;
    if (!when)
        return false;
    profile_load_view(m, p);
    struct person *person =
        person_open(m, p, moment_of(entry->day, moment_now_of_ms(entry->ts)), NULL);
    enum error_code rc = person_matches(person, when, &matches, &err);
    person_close(person);
    return rc == ERR_OK && matches;
}

/* welcome/exit/2026 for welcome/gift/2026. */
static void put_exit_key(struct buf *out, const struct newest_run *r)
{
    const struct bytes name = runs_field(&r->entry, "automation").text;
    size_t at = r->key.len;
    while (at > 0 && r->key.data[at - 1] != '/')
        at--;
    buf_put(out, name.data, name.len);
    buf_put(out, "/exit/", strlen("/exit/"));
    buf_put(out, r->key.data + at, r->key.len - at);
}

/* Those of `entry` as a last, skipped record, with another text in one field. */
static void put_mark_fields(struct buf *out, const struct standing *entry, const char *field,
                            struct bytes text)
{
    struct record_value items[RECORD_VALUES_MAX];
    size_t n = 0;
    assert(entry->fields.n <= RECORD_VALUES_MAX);
    for (size_t i = 0; i < entry->fields.n; i++) {
        struct record_value v = entry->fields.items[i];
        if (v.id == field_id(field))
            v.text = text;
        else if (v.id == field_id("outcome"))
            v.text = bytes_of_str("skipped");
        else if (v.id == field_id("state"))
            v.text = bytes_of_str("ended");
        if (v.id != field_id("post") && v.id != field_id("points"))
            items[n++] = v;
    }
    record_values_put(out, (struct record_values){items, n});
}

static struct version mark_version(struct bytes key, struct bytes fields, msec_t ts, int32_t day)
{
    return (struct version){.flags = VERSION_IS_ORIGINAL,
                            .ts = ts,
                            .day = day,
                            .updated = ts * 1000,
                            .digest = hash64(key),
                            .source = bytes_of_str(STEP_SOURCE),
                            .fields = fields};
}

static struct identity identity_of(struct machine *m, const struct profile *p,
                                   struct runs_mark mark)
{
    if (mark.identity && record_find(&p->rec, *mark.identity) >= 0)
        return *mark.identity;
    for (size_t i = 0; mark.owner && i < p->rec.n_ids; i++) {
        if (p->rec.ids[i].handle == mark.owner)
            return p->rec.ids[i].id;
    }
    return p->rec.ids[profile_witness(m, &p->rec)].id;
}

static void file_mark(struct machine *m, const struct profile *p, struct runs_mark mark,
                      struct bytes fields)
{
    struct buf record = {0};
    struct identity witness = identity_of(m, p, mark);
    witness.value = arena_must_copy(&m->scratch, witness.value);
    struct record_message message = {.event = m->o.schema->steps->id,
                                     .key = mark.key,
                                     .version = mark_version(mark.key, fields, m->clock, m->today)};
    struct version *v = &message.version;
    if (mark.follows) {
        v->flags &= ~(unsigned)VERSION_IS_ORIGINAL;
        v->updated = v->updated > mark.follows ? v->updated : mark.follows + 1;
        v->digest = hash64_seed(fields, (uint64_t)v->updated);
    }
    record_message_encode(&message, &record);
    apply_spare(m, &(struct command){.type = COMMAND_UPDATE,
                                     .profile = p->id,
                                     .ids = &witness,
                                     .n_ids = 1,
                                     .message_id = message.key,
                                     .scope = mark.follows ? v->digest : (uint64_t)m->clock,
                                     .ts = m->clock,
                                     .import = mark.import,
                                     .record = buf_bytes(&record)});
    buf_free(&record);
}

static void record_exit(struct machine *m, const struct profile *p, const struct newest_run *r)
{
    struct buf key = {0}, fields = {0};
    put_exit_key(&key, r);
    put_mark_fields(&fields, &r->entry, "step", bytes_of_str("exit"));
    file_mark(m, p, (struct runs_mark){.key = buf_bytes(&key)}, buf_bytes(&fields));
    buf_free(&key);
    buf_free(&fields);
}

/* Sorted by id, and without the key and `original`. */
static void put_fields(struct buf *out, const struct schema_event *steps,
                       const struct automation_field *fields, size_t n_fields)
{
    struct record_value items[AUTOMATION_FIELDS_MAX];
    size_t n = 0;
    for (const struct automation_field *f = fields; f < fields + n_fields; f++) {
        const struct schema_field *declared = schema_field_by_name(steps, bytes_of_str(f->name));
        if (!declared)
            continue;
        size_t at = n++;
        for (; at > 0 && items[at - 1].id > declared->id; at--)
            items[at] = items[at - 1];
        items[at] = (struct record_value){.id = declared->id,
                                          .type = declared->type,
                                          .text = bytes_of_str(f->text ? f->text : ""),
                                          .number = f->number * DECIMAL_ONE + f->millionths};
    }
    record_values_put(out, (struct record_values){items, n});
}

void runs_file_mark(struct machine *m, const struct profile *p, struct runs_mark mark,
                    const struct automation_field *fields, size_t n)
{
    struct buf packed = {0};
    put_fields(&packed, m->o.schema->steps, fields, n);
    file_mark(m, p, mark, buf_bytes(&packed));
    buf_free(&packed);
}

void runs_record_before(struct machine *m, const struct profile *p, struct bytes field,
                        uint32_t run, uint32_t import)
{
    const size_t prefix = strlen(CATALOGUE_AUTOMATION_PREFIX);
    char name[AUTOMATION_NAME_MAX + 1];
    struct automation_record r;
    if (field.len <= prefix || snprintf(name, sizeof name, "%.*s", (int)(field.len - prefix),
                                        (const char *)field.data + prefix) > AUTOMATION_NAME_MAX)
        return;
    automation_record_of(&(struct automation){.name = name},
                         &(struct automation_due){.kind = AUTOMATION_BEFORE, .run = run}, &r);
    runs_file_mark(m, p, (struct runs_mark){.key = bytes_of_str(r.key), .import = import}, r.fields,
                   r.n_fields);
}

void runs_end_undone(struct machine *m, one_id person, uint32_t import)
{
    struct profile p;
    /* A preview would show the exits as a change of the import's events. */
    if (!m->o.schema->steps || m->imports.tried || !profile_load(m, person, &p))
        return;
    struct newest_run *all = NULL;
    for (const struct step_record *r = runs_list_steps(m, &p); r; r = r->next)
        note_record(m, r, &all);
    for (const struct newest_run *r = all; r; r = r->next) {
        if (!r->has_ended && runs_follows_import(r->entry.ts, import) &&
            profile_load(m, person, &p) && !would_have_entered(m, &p, &r->entry))
            record_exit(m, &p, r);
    }
}

bool runs_follows_import(msec_t ts, uint32_t import)
{
    return import_id_at(ts + IMPORT_AHEAD_MS) >= import;
}

/* --- messages of parted people (docs/internals/automations.md) --- */

/* Only a claim's key has a `~` inside. Those of marks begin with it. */
struct step_record *runs_list_sent(struct machine *m, const struct profile *p, uint32_t linked)
{
    if (machine_rules(m) < RULES_MESSAGES || m->imports.tried)
        return NULL;
    struct step_record *all = list_steps(m, p, m->o.schema->campaign_steps, NULL);
    for (struct step_record **at = &all, *r; (r = *at);) {
        const uint8_t *tilde = memchr(r->sheet.key.data, '~', r->sheet.key.len);
        if (tilde == r->sheet.key.data ||
            (tilde && runs_follows_import(r->standing.ts, linked) &&
             !bytes_equal(runs_field(&r->standing, "outcome").text, bytes_of_str("skipped"))))
            at = &r->next;
        else
            *at = r->next;
    }
    return all;
}

static struct bytes with_prefix(struct machine *m, struct bytes text)
{
    buf_reset(&m->join);
    if (text.len == 0 || *text.data != *AUTOMATION_RESTORED_PREFIX)
        buf_put(&m->join, AUTOMATION_RESTORED_PREFIX, 1);
    buf_put(&m->join, text.data, text.len);
    return arena_must_copy(&m->scratch, buf_bytes(&m->join));
}

static void add_sent_mark(struct filing *f, const struct step_record *r, uint64_t owner)
{
    struct machine *m = f->book.m;
    const struct standing *s = &r->standing;
    struct buf fields = {0};
    const char *field = runs_is_event(m->o.schema->steps, s->event) ? "automation" : "campaign";
    put_mark_fields(&fields, s, field, with_prefix(m, runs_field(s, field).text));
    const struct bytes key = with_prefix(m, r->sheet.key);
    struct sheet_version v = {.owner = owner,
                              .v = mark_version(key, buf_bytes(&fields), s->ts, s->day)};
    struct sheet mark = sheet_of_versions(&r->sheet, &v, 1);
    mark.key = key;
    mark.place.hash = sheet_hash(mark.event, key);
    (void)filing_add(f, &mark);
    buf_free(&fields);
}

void runs_mark_sent(struct machine *m, const struct step_record *sent, struct profile *side)
{
    if (!sent)
        return;
    struct filing f = filing_open(m, side);
    const struct arena_mark start = arena_mark(&m->scratch);
    f.member = 0;
    for (struct sheet own; sent; sent = sent->next) {
        if (!book_get(&f.book, &sent->sheet, &own))
            add_sent_mark(&f, sent, side->rec.ids[profile_witness(m, &side->rec)].handle);
        arena_rewind(&m->scratch, start);
    }
    filing_close(&f, side);
}
