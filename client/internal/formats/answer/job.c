#include <formats/job.h>

#include <base/decimal.h>

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { DIGEST_BYTES = 8 };

static bool is(const struct edit *e, const char *option)
{
    return strcmp(e->option, option) == 0;
}

bool edit_is_of_tag(const struct edit *e)
{
    return is(e, "tag") || is(e, "untag");
}

/* The tag, trait or counter that it changes. */
static struct bytes name_of(const struct edit *e)
{
    return bytes_of(e->text,
                    is(e, "set") || is(e, "add") ? strcspn(e->text, "=") : strlen(e->text));
}

/* False: the text is no number, and the value stays as it is. */
static bool make_number(struct oneid_value *v)
{
    decimal_t number;
    if (v->type != ONEID_TEXT || !decimal_parse(bytes_of(v->text.data, v->text.len), &number))
        return false;
    if (number % DECIMAL_ONE == 0)
        *v = (struct oneid_value){v->name, ONEID_INTEGER, .integer = number / DECIMAL_ONE};
    else
        *v = (struct oneid_value){v->name, ONEID_REAL, .real = (double)number / DECIMAL_ONE};
    return true;
}

static enum error_code add_value(struct job *j, const struct edit *e, struct error *err)
{
    struct bytes name = name_of(e);
    char *copy = arena_zalloc(&j->names, name.len + 1);
    if (!copy)
        return error_set(err, ERR_NOMEM, "out of memory");
    struct oneid_value v = {.name = memcpy(copy, name.data, name.len), .type = ONEID_NULL};
    if (!is(e, "unset") && e->text[name.len] == '=') {
        v.type = ONEID_TEXT;
        v.text = oneid_str_of(e->text + name.len + 1);
    }
    if (is(e, "set") && v.text.len == 0)
        return error_set(err, ERR_USAGE, "--set: expected TRAIT=VALUE; --unset removes a trait");
    if (is(e, "add") && !make_number(&v))
        return error_set(err, ERR_USAGE, "--add: expected COUNTER=NUMBER, such as points=100");
    if (is(e, "add"))
        j->counters[j->event.n_counters++] = v;
    else
        j->traits[j->event.n_traits++] = v;
    return ERR_OK;
}

static enum error_code add_edit(struct job *j, const struct job_order *o, const struct edit *e,
                                struct error *err)
{
    if (name_of(e).len == 0)
        return error_set(err, ERR_USAGE, "%s%s: the name is missing", o->dashes, e->option);
    for (const struct edit *other = o->edits; other < e; other++) {
        if (edit_is_of_tag(other) == edit_is_of_tag(e) && bytes_equal(name_of(other), name_of(e)))
            return error_set(err, ERR_USAGE, "%s%s and %s%s name the same %s; give one of them",
                             o->dashes, other->option, o->dashes, e->option,
                             edit_is_of_tag(e) ? "tag" : "trait");
    }
    if (is(e, "tag"))
        j->tags_add[j->event.n_tags_add++] = oneid_str_of(e->text);
    else if (is(e, "untag"))
        j->tags_remove[j->event.n_tags_remove++] = oneid_str_of(e->text);
    else
        return add_value(j, e, err);
    return ERR_OK;
}

static int by_option_and_text(const void *a, const void *b)
{
    const struct edit *x = a, *y = b;
    int order = strcmp(x->option, y->option);
    return order ? order : strcmp(x->text, y->text);
}

/* The name, a slash, and a hash of the changes in any order. The Python package makes the same, and
 * a later release must too: another id would count a resumed job twice. */
static void name_message(struct job *j, const struct job_order *o)
{
    struct edit sorted[EDITS_MAX];
    crypto_hash_sha256_state state;
    uint8_t digest[crypto_hash_sha256_BYTES];
    char hex[2 * DIGEST_BYTES + 1];
    memcpy(sorted, o->edits, o->n_edits * sizeof *sorted);
    qsort(sorted, o->n_edits, sizeof *sorted, by_option_and_text);
    (void)crypto_hash_sha256_init(&state);
    for (const struct edit *e = sorted; e < sorted + o->n_edits; e++) {
        (void)crypto_hash_sha256_update(&state, (const uint8_t *)e->option, strlen(e->option) + 1);
        (void)crypto_hash_sha256_update(&state, (const uint8_t *)e->text, strlen(e->text) + 1);
    }
    (void)crypto_hash_sha256_final(&state, digest);
    (void)snprintf(j->message_id, sizeof j->message_id, "%s/%s", o->name ? o->name : "",
                   sodium_bin2hex(hex, sizeof hex, digest, DIGEST_BYTES));
    j->event.message_id = oneid_str_of(j->message_id);
}

enum error_code job_read(struct job *j, const struct job_order *o, struct error *err)
{
    j->event = (struct oneid_event){.size = sizeof j->event,
                                    .tags_add = j->tags_add,
                                    .tags_remove = j->tags_remove,
                                    .traits = j->traits,
                                    .counters = j->counters};
    if (o->name && (o->name[0] == '\0' || strlen(o->name) > JOB_NAME_MAX))
        return error_set(err, ERR_USAGE, "%sjob: expected a name of 1 to %d bytes", o->dashes,
                         JOB_NAME_MAX);
    for (size_t i = 0; i < o->n_edits; i++) {
        if (add_edit(j, o, &o->edits[i], err) != ERR_OK)
            return err->code;
    }
    name_message(j, o);
    return ERR_OK;
}

void job_apply_schema(struct job *j, const struct schema *schema)
{
    for (size_t i = 0; i < j->event.n_traits; i++) {
        const struct schema_trait *t =
            schema_trait_by_name(schema, bytes_of_str(j->traits[i].name));
        if (t && t->type == TRAIT_NUMBER)
            (void)make_number(&j->traits[i]);
    }
}

void job_close(struct job *j)
{
    arena_close(&j->names);
}

/* --- outcomes --- */

void job_begin_listing(struct job_tally *t)
{
    t->done = t->gone = t->failed = t->uncertain = 0;
}

enum job_verdict job_count(struct job_tally *t, enum oneid_code code,
                           const struct oneid_outcome *outcome)
{
    if (code == ONEID_OK && outcome->duplicate) {
        t->done++;
    } else if (code == ONEID_OK && outcome->n_refused > 0) {
        t->failed_in_part++;
        return JOB_NO_ROOM;
    } else if (code == ONEID_OK) {
        t->changed++;
    } else if (code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_ERASED) {
        t->gone++;
    } else {
        t->failed += code != ONEID_ERR_CANCELLED;
        return code == ONEID_ERR_SHORT || code == ONEID_ERR_DENIED || code == ONEID_ERR_OVER_LIMIT
                   ? JOB_REFUSED
                   : JOB_STOPS;
    }
    return JOB_GOES_ON;
}

void job_emit_progress(struct emit *e, const struct job_tally *t)
{
    emit_unsigned(e, "members", t->members);
    emit_unsigned(e, "changed", t->changed);
    emit_unsigned(e, "already_done", t->done);
    emit_unsigned(e, "gone", t->gone);
    emit_unsigned(e, "failed", job_failures(t));
}

void job_emit_summary(struct emit *e, const struct job *j, const struct job_tally *t,
                      bool is_dry_run, bool is_complete)
{
    emit_string(e, "message_id", j->message_id);
    job_emit_progress(e, t);
    emit_unsigned(e, "in_flight_merges", t->uncertain);
    emit_bool(e, "dry_run", is_dry_run);
    emit_bool(e, "complete", is_complete);
}
