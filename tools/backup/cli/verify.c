/* verify: reads the whole archive, and with --deep tries a restore. */
#include "options.h"

#include <base/emit.h>
#include <base/iso_time.h>
#include <restore/choice.h>
#include <restore/deep.h>

#include <inttypes.h>
#include <stdlib.h>

struct verifying {
    const struct options *o;
    struct emit json;
    uint64_t n_faults;
    struct archive_verified read;
    struct deep_result deep;
};

static void show_progress(void *ctx, uint64_t done, uint64_t total)
{
    const struct verifying *v = ctx;
    char what[64];
    (void)snprintf(what, sizeof what, "read %" PRIu64 " of %" PRIu64 " objects", done, total);
    progress_show(what, v->read.bytes, 0);
}

static void tell(struct verifying *v, const char *kind, const char *text)
{
    progress_show(NULL, 0, 0);
    if (!v->o->is_json) {
        (void)printf("%s: %s\n", kind, text);
        return;
    }
    emit_object(&v->json, NULL);
    emit_string(&v->json, "kind", kind);
    emit_string(&v->json, "text", text);
    emit_end(&v->json);
}

static void tell_of_object(void *ctx, bool is_damage, const char *text)
{
    struct verifying *v = ctx;
    v->n_faults += is_damage;
    tell(v, is_damage ? "damage" : "gap", text);
}

static void tell_of_data(void *ctx, const char *text)
{
    struct verifying *v = ctx;
    v->n_faults++;
    tell(v, "data", text);
}

static enum error_code try_restore(struct verifying *v, struct archive *a, struct error *err)
{
    struct work w = {.config = v->o->config,
                     .archive = a,
                     .is_stopped = v->o->is_stopped,
                     .progress = progress_show};
    enum error_code rc = work_open(&w, err);
    if (rc == ERR_OK)
        rc = deep_verify(&w, v->o->generation, tell_of_data, v, &v->deep, err);
    work_close(&w);
    return rc;
}

static enum error_code find_a_backup(struct archive *a, struct error *err)
{
    struct spans spans = {0};
    const struct archive_span *span;
    enum error_code rc = archive_list(a, &spans.list, &spans.n, err);
    if (rc == ERR_OK)
        rc = choice_of_span(spans, 0, false, &span, err);
    free(spans.list);
    return rc;
}

static enum error_code verify(struct verifying *v, struct archive *a, struct error *err)
{
    struct archive_verifier hooks = {v, show_progress, tell_of_object};
    enum error_code rc = archive_verify(a, &hooks, &v->read, err);
    if (rc == ERR_OK && v->n_faults == 0)
        rc = find_a_backup(a, err);
    if (rc == ERR_OK && v->n_faults == 0 && v->o->is_deep)
        rc = try_restore(v, a, err);
    if (rc == ERR_OK && v->n_faults > 0)
        rc = error_set(err, ERR_CORRUPT, "the archive has %" PRIu64 " faults; take a new backup",
                       v->n_faults);
    return rc;
}

static void show_success(const struct verifying *v)
{
    (void)printf("intact: bases: %" PRIu64 ", rounds of the log: %" PRIu64 ", gaps: %" PRIu64 "\n",
                 v->read.bases, v->read.rounds, v->read.gaps);
    if (v->deep.at_ms)
        (void)printf("consistent: %" PRIu64 " people at %s in generation %u%s\n", v->deep.people,
                     iso_time_local(v->deep.at_ms).text, v->deep.generation,
                     v->deep.has_compared_copies ? "; the replay equals the newest copies" : "");
    else if (v->o->is_deep)
        (void)printf("not replayed: the archive has only a salvage; see 'oneid-backup plan'\n");
}

static void end_json(struct verifying *v, bool is_ok)
{
    emit_end(&v->json);
    emit_bool(&v->json, "ok", is_ok);
    emit_unsigned(&v->json, "bases", v->read.bases);
    emit_unsigned(&v->json, "rounds", v->read.rounds);
    emit_unsigned(&v->json, "gaps", v->read.gaps);
    if (v->deep.at_ms) {
        emit_string(&v->json, "at", iso_time_stamp(v->deep.at_ms, ISO_MILLISECONDS).text);
        emit_unsigned(&v->json, "generation", v->deep.generation);
        emit_unsigned(&v->json, "people", v->deep.people);
        emit_bool(&v->json, "copies_compared", v->deep.has_compared_copies);
    }
    emit_end(&v->json);
}

enum error_code verify_command(const struct options *o, struct error *err)
{
    struct verifying v = {.o = o};
    struct archive *a;
    if (o->generation != LINES_MAIN && !o->is_deep)
        return error_set(err, ERR_USAGE, "verify reads all generations; --generation needs --deep");
    enum error_code rc = options_open_archive(o, false, &a, err);
    if (rc != ERR_OK)
        return rc;
    if (o->is_json) {
        v.json = emit_begin(stdout);
        emit_array(&v.json, "findings");
    }
    rc = verify(&v, a, err);
    progress_show(NULL, 0, 0);
    if (o->is_json)
        end_json(&v, rc == ERR_OK);
    else if (rc == ERR_OK)
        show_success(&v);
    archive_close(a);
    return rc;
}
