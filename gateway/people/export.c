/* All data of one person in one file. As any export, it is not masked. The file is held until it is
 * whole, so each source makes one at a time. */
#include "sight.h"
#include "turns.h"

#include <base/hash.h>
#include <exporter/person_file.h>
#include <people/people.h>
#include <proto/grant.h>

struct export_job {
    struct key key;
    struct person_file file;
};

static void note_if_hidden(struct job *j, enum datum kind, const char *prefix, const char *name)
{
    struct export_job *e = j->ctx;
    if (kind == DATUM_ID ? !sight_sees(j, name)
                         : !grant_may_see(exchange_limits(j->x)->grant, kind, bytes_of_str(name)))
        person_file_leave_out(&e->file, prefix, name);
}

/* The list must not depend on the person, or it would tell which hidden data she has. */
static void note_left_out(struct job *j, struct person_file *f)
{
    const struct schema *s = job_schema(j);
    unsigned rights = exchange_source(j->x)->rights;
    for (size_t i = 0; i < s->n_namespaces; i++)
        note_if_hidden(j, DATUM_ID, "id:", s->namespaces[i].name);
    for (size_t i = 0; i < s->n_traits; i++)
        note_if_hidden(j, DATUM_TRAIT, "trait:", s->traits[i].name);
    for (size_t i = 0; i < s->n_events; i++) {
        if (!s->events[i].parent)
            note_if_hidden(j, DATUM_EVENT, "event:", s->events[i].name);
    }
    for (size_t i = 0; i < s->n_consents; i++)
        note_if_hidden(j, DATUM_CONSENT, "consent:", s->consents[i].name);
    note_if_hidden(j, DATUM_TAG, "tags", "");
    note_if_hidden(j, DATUM_LEVEL, "level", "");
    note_if_hidden(j, DATUM_CHANNELS, "channels", "");
    if (sight_hides(j))
        person_file_leave_out(f, "", "proofs_and_message_ids");
    if (sight_hides(j) || !(rights & SOURCE_GRAPH))
        person_file_leave_out(f, "", "links");
    if (!(rights & SOURCE_STATEMENT))
        person_file_leave_out(f, "", "statement");
}

/* ENDS. */
static void end(struct job *j, enum oneid_code code, const char *text)
{
    struct person_file *f = &((struct export_job *)j->ctx)->file;
    if (code == ONEID_OK) {
        exchange_write(j->x, buf_bytes(&f->head));
        exchange_write(j->x, buf_bytes(&f->history));
    }
    person_file_close(f);
    turns_leave(j);
    if (code == ONEID_OK)
        exchange_send(j->x, 200, EXCHANGE_JSON);
    else
        exchange_fail_call(j->x, code, text);
}

static void ask(struct job *j);

static void on_result(void *ctx, const struct oneid_result *r)
{
    struct job *j = ctx;
    struct person_file *f = &((struct export_job *)j->ctx)->file;
    enum oneid_code code = person_file_take(f, r);
    if (code != ONEID_OK || f->step == PERSON_FILE_DONE)
        end(j, code, f->text);
    else if (exchange_is_gone(j->x))
        end(j, ONEID_ERR_CANCELLED, "");
    else
        ask(j);
}

static void ask(struct job *j)
{
    struct person_file *f = &((struct export_job *)j->ctx)->file;
    struct oneid_client *c = f->step == PERSON_FILE_GRAPH ? job_client(j) : exchange_client(j->x);
    enum oneid_code code = oneid_then(person_file_ask(f, c), on_result, j);
    if (code != ONEID_OK)
        end(j, code, oneid_error_text());
}

static void begin(struct job *j)
{
    struct export_job *e = j->ctx;
    e->file = (struct person_file){.id = key_id(&e->key), .one_id = e->key.one_id};
    note_left_out(j, &e->file);
    ask(j);
}

static void await_turn(struct job *j)
{
    struct export_job *e = j->ctx = exchange_alloc(j->x, sizeof *e);
    if (!(exchange_source(j->x)->rights & SOURCE_READ))
        job_fail(j, 403, "forbidden", "the export of a person also needs the right 'read'");
    else if (job_key(j, "key", j->query.key, &e->key))
        turns_await(j, hash_checksum(bytes_of_str(exchange_source(j->x)->name)), begin);
}

void people_export(struct exchange *x)
{
    job_begin(x, "key", await_turn);
}
