/* Leaves out a form's default birthday, and takes it back from the members who came with it before
 * it was known (docs/internals/feeds.md#unknown-birthdays). */
#include "consumer_internal.h"

#include <base/hash.h>
#include <formats/value.h>
#include <proto/facts.h>
#include <proto/request.h>

#include <inttypes.h>
#include <stdlib.h>

enum { NOTING_MS = 2000 };

static uint64_t list_of(const struct consumer *c)
{
    return hash64_seed(bytes_of_str("birthdays"), hash64(bytes_of_str(c->process->feed->name)));
}

void consumer_recall_birthdays(struct consumer *c)
{
    struct birthdays *b = &c->birthdays.dates;
    uint64_t noted[BIRTHDAYS_MAX];
    for (size_t i = key_notes_find_marks(&c->notes, list_of(c), noted, BIRTHDAYS_MAX); i-- > 0;)
        (void)birthdays_add_unknown(b, noted[i]);
    c->birthdays.n_unchecked = CONSUMER_BIRTHDAYS;
}

/* It follows the row by one moment, so every later birthday stays. A member's row has her time in
 * digits, if it has one. */
static void keep_removal(struct consumer_birthday *to, const struct oneid_event *row,
                         const struct oneid_identity *member, const char *trait)
{
    char id[MESSAGE_ID_MAX];
    const msec_t ms = row->time.len > 0 ? strtoll(row->time.data, NULL, 10) : row->ts_ms;
    (void)snprintf(id, sizeof id, "unknown-birthday-%016" PRIx64,
                   hash64_seed(bytes_of_str_of(row->message_id), hash64(bytes_of_str(trait))));
    const struct parcel removal = {
        .event = {.message_id = oneid_str_of(id),
                  .ts_ms = ms + row->order / MOMENTS_A_MS,
                  .order = 1 + row->order % MOMENTS_A_MS,
                  .source = row->source,
                  .ids = member,
                  .n_ids = 1,
                  .traits = &(struct oneid_value){.name = trait, .type = ONEID_NULL},
                  .n_traits = 1,
                  .spares_erased = true,
                  .is_backfill = true}};
    buf_reset(&to->removal);
    parcel_pack(&removal, &to->removal);
}

/* Each member counts once, because messages are read again. A row that may only repeat her cells
 * proves nothing but 1 January: a job may write all members who have their birthday today. */
static void count(struct consumer *c, const struct oneid_value *v, uint64_t day, uint64_t line)
{
    struct consumer_birthdays *b = &c->birthdays;
    const struct oneid_event *e = &c->row.event;
    const rd_kafka_message_t *m = c->window.entries[line % OFFSETS_WINDOW].message;
    const struct oneid_identity *member = consumer_member_of(c, e);
    uint64_t n;
    if (!member ||
        tally_add(&b->dates.counts, hash64_seed(bytes_of_str_of(member->value), day), &n,
                  &(struct error){0}) ||
        n > 1)
        return;
    birthdays_count(&b->dates, day);
    struct consumer_birthday *sent = &b->sent[b->dates.all % CONSUMER_BIRTHDAYS];
    const bool is_proof = e->time.len > 0 || e->is_backfill || strstr(v->text.data, "-01-01");
    if (!is_proof || !birthdays_judge(&b->dates, day)) {
        sent->day = day;
        keep_removal(sent, e, member, v->name);
        return;
    }
    struct key_notes notes = {0};
    const struct key_notes_plan plan = {.list = list_of(c), .mark = day, .deadline_ms = NOTING_MS};
    (void)key_notes_claim(c->process->client, &plan, &notes, &(struct error){0});
    buf_free(&notes.value);
    b->n_unchecked = CONSUMER_BIRTHDAYS;
    consumer_warn(c, FEED_WARNING_BIRTHDAYS, m->partition, m->offset, v->name);
}

void consumer_sift_birthdays(struct consumer *c, uint64_t line)
{
    const struct schema *schema = schema_version_schema(c->decoder.schema);
    struct consumer_birthdays *b = &c->birthdays;
    struct oneid_event *e = &c->row.event;
    buf_reset(&b->traits);
    for (const struct oneid_value *v = e->traits; v < e->traits + e->n_traits; v++) {
        const bool is_birthday =
            v->type == ONEID_TEXT &&
            birthdays_are_in(schema_trait_by_name(schema, bytes_of_str(v->name)));
        const uint64_t day = is_birthday ? birthdays_hash(v->text.data) : 0;
        if (is_birthday && (e->is_listed & EVENT_IS_LIST_ROW) &&
            !birthdays_is_unknown(&b->dates, day))
            count(c, v, day, line);
        buf_put(&b->traits, v, is_birthday && birthdays_is_unknown(&b->dates, day) ? 0 : sizeof *v);
    }
    e->traits = (const void *)b->traits.data;
    e->n_traits = b->traits.len / sizeof *e->traits;
}

bool consumer_take_back_birthday(struct consumer *c)
{
    struct consumer_birthdays *b = &c->birthdays;
    struct parcel removal;
    while (b->n_unchecked > 0) {
        struct consumer_birthday *sent = &b->sent[--b->n_unchecked];
        arena_reset(&b->unpacked);
        if (!sent->day || !birthdays_is_unknown(&b->dates, sent->day) ||
            !parcel_unpack(buf_bytes(&sent->removal), &b->unpacked, &removal))
            continue;
        sent->day = 0;
        c->row = (struct table_event){
            .event = removal.event, .is_update = c->row.is_update, .account = c->row.account};
        return c->has_row = true;
    }
    return false;
}

void consumer_close_birthdays(struct consumer *c)
{
    for (size_t i = 0; i < CONSUMER_BIRTHDAYS; i++)
        buf_free(&c->birthdays.sent[i].removal);
    tally_close(&c->birthdays.dates.counts);
    buf_free(&c->birthdays.traits);
    arena_close(&c->birthdays.unpacked);
}
