/* Previews and changes of the schema. An edit fetches the schema in force, makes the wanted one,
 * counts the holders of removed names, and then answers or applies. */
#include <design/design.h>

#include "moves.h"
#include "sample.h"

#include <baseline/thresholds.h>
#include <cluster/schema_addition.h>
#include <formats/design.h>
#include <formats/schema_preview.h>
#include <formats/segments.h>
#include <http/account.h>
#include <recommend/shown.h>
#include <base/coded.h>

#include <stdlib.h>

static const char NEW_HASH[] = CODED(
    hash_needs_command,
    "A new hash needs its key on the routers' machines, and links the people who are there. Add it "
    "with 'oneidctl schema apply'.");
static const char NO_VERSION[] =
    CODED(schema_version_missing,
          "the cluster has no such version of the schema: see GET /v1/schema/versions");

struct edit;
/* Takes a complete result. False: it has ended the exchange. */
typedef bool (*step_cb)(struct edit *d, const struct oneid_result *r);

/* It outlives its exchange, so that one place frees it. */
struct edit {
    struct exchange *x;
    struct design_edit wanted;
    bool applies;
    struct schema_preview preview;
    struct moves *moves; /* NULL: they are not counted */
    struct thresholds thresholds;
    step_cb next;
};

/* --- calls --- */

static bool fail(struct edit *d, enum oneid_code code, const char *text)
{
    exchange_fail_call(d->x, code, text);
    return false;
}

static bool take(struct edit *d, const struct oneid_result *r)
{
    if (oneid_result_code(r) != ONEID_OK)
        return fail(d, oneid_result_code(r), oneid_result_text(r));
    if (exchange_is_gone(d->x))
        return fail(d, ONEID_ERR_CANCELLED, NULL);
    return d->next(d, r);
}

static void close_edit(struct edit *d)
{
    schema_preview_close(&d->preview);
    free(d);
}

static void on_result(void *ctx, const struct oneid_result *r)
{
    struct edit *d = ctx;
    if (!take(d, r))
        close_edit(d);
}

static bool ask(struct edit *d, struct oneid_call *call, step_cb next)
{
    d->next = next;
    enum oneid_code code = oneid_then(call, on_result, d);
    return code == ONEID_OK || fail(d, code, oneid_error_text());
}

/* --- the steps, last first --- */

/* `in_force` 0: it is left out. */
static bool answer(struct edit *d, uint32_t in_force)
{
    struct error err;
    struct emit e = emit_begin(exchange_out(d->x));
    schema_preview_emit(&d->preview, &e);
    emit_bool(&e, "needs_convert", d->preview.needs_convert);
    if (in_force)
        emit_unsigned(&e, "version", in_force);
    if (!d->applies && d->wanted.sample.len > 0 &&
        sample_emit(d->wanted.sample, schema_version_schema(d->preview.to), exchange_arena(d->x),
                    &e, &err) != ERR_OK)
        return fail(d, ONEID_ERR_INVALID, err.msg);
    if (d->moves)
        moves_emit(d->moves, &e);
    emit_end(&e);
    exchange_send(d->x, 200, EXCHANGE_JSON);
    return false;
}

static bool on_applied(struct edit *d, const struct oneid_result *r)
{
    return answer(d, oneid_result_schema(r)->version);
}

static bool apply(struct edit *d)
{
    const struct schema_preview *p = &d->preview;
    struct bytes refusal = schema_preview_first_refusal(p), wanted = schema_version_text(p->to);
    if (refusal.len > 0) {
        exchange_fail(d->x, 409, "refused", "%.*s", (int)refusal.len, (const char *)refusal.data);
        return false;
    }
    if (schema_preview_is_same(p))
        return answer(d, p->from->number);
    const char *text = exchange_keep(d->x, wanted);
    return ask(d,
               oneid_schema_apply(exchange_client(d->x), text, p->from->number, p->may_convert, 0),
               on_applied);
}

static void on_moves(void *ctx)
{
    (void)answer(ctx, 0);
    close_edit(ctx);
}

static bool finish(struct edit *d)
{
    if (d->thresholds.leaves_out && d->thresholds.code != ONEID_OK)
        return fail(d, d->thresholds.code, d->thresholds.reason);
    if (exchange_is_gone(d->x))
        return fail(d, ONEID_ERR_CANCELLED, NULL);
    struct error err;
    if (d->applies && !d->wanted.leaves_out && !d->wanted.lets_in &&
        thresholds_refuse_entrants(&d->preview, &err) != ERR_OK)
        return fail(d, ONEID_ERR_CONFLICT, err.msg);
    if (d->applies)
        return apply(d);
    bool counts = d->wanted.counts_moves && d->preview.n_refused == 0;
    return (counts && moves_count(d->x, &d->preview, on_moves, d, &d->moves)) || answer(d, 0);
}

static void on_entrants(void *ctx)
{
    if (!finish(ctx))
        close_edit(ctx);
}

/* A restricted source may not see automations. */
static bool count_entrants(struct edit *d)
{
    d->thresholds = (struct thresholds){.client = exchange_gateway(d->x)->client,
                                        .preview = &d->preview,
                                        .leaves_out = d->applies && d->wanted.leaves_out,
                                        .done = on_entrants,
                                        .ctx = d};
    if (exchange_limits(d->x)->grant && !d->thresholds.leaves_out)
        return finish(d);
    return thresholds_start(&d->thresholds) || finish(d);
}

static bool on_holders(struct edit *d, const struct oneid_result *r);

static bool advance(struct edit *d)
{
    const char *held_by = schema_preview_question(&d->preview);
    if (held_by)
        return ask(d, oneid_count(exchange_client(d->x), held_by, 0), on_holders);
    return count_entrants(d);
}

static bool on_holders(struct edit *d, const struct oneid_result *r)
{
    if (oneid_result_is_partial(r))
        return fail(d, ONEID_ERR_UNAVAILABLE,
                    CODED(removed_name_unchecked,
                          "not every shard answered, so a removed name may be in use: try again"));
    schema_preview_take(&d->preview, result_totals(r));
    return advance(d);
}

static bool compare(struct edit *d, uint32_t number, struct bytes text)
{
    struct schema_preview *p = &d->preview;
    struct error err;
    if (schema_version_open(number, text, &p->to, &err) != ERR_OK)
        return fail(d, ONEID_ERR_INVALID, err.msg);
    if (schema_preview_has_new_hash(p))
        schema_preview_add_refusal(p, NEW_HASH);
    size_t at = 0;
    for (const struct cluster_source *s;
         p->is_guarded && (s = exchange_next_file_source(d->x, &at));)
        shown_guard_schema(p, s);
    schema_preview_compare(p);
    return advance(d);
}

/* The canonical text is read again, as the cluster will read it: with its fields sorted. */
static bool compare_draft(struct edit *d)
{
    struct schema_version *draft = NULL;
    struct error err;
    enum error_code rc =
        d->wanted.set.len > 0 ? schema_addition_set(d->preview.from, d->wanted.set, &draft, &err)
        : d->wanted.addition.len > 0
            ? schema_addition_apply(d->preview.from, d->wanted.addition, &draft, &err)
            : schema_version_open(0, d->wanted.text, &draft, &err);
    if (rc != ERR_OK)
        return fail(d, ONEID_ERR_INVALID, err.msg);
    if (draft->config->warning)
        schema_preview_add_note(&d->preview, draft->config->warning);
    bool goes_on = compare(d, 0, schema_version_text(draft));
    schema_version_drop(draft);
    return goes_on;
}

/* NULL: the history lacks it. */
static const char *text_of(const struct oneid_result *r, uint32_t number)
{
    const struct oneid_schema_history *h = oneid_result_schema_history(r);
    for (size_t i = 0; i < h->n_versions; i++) {
        if (h->versions[i]->version == number)
            return h->versions[i]->text;
    }
    return NULL;
}

static bool on_history(struct edit *d, const struct oneid_result *r)
{
    const char *text = text_of(r, d->wanted.version);
    return text ? compare(d, d->wanted.version, bytes_of_str(text))
                : fail(d, ONEID_ERR_NOT_FOUND, NO_VERSION);
}

static bool open_live(struct edit *d, const struct oneid_schema *live)
{
    struct error err;
    schema_preview_note_built_in(&d->preview, live->built_in_events);
    d->preview.rules = live->rules;
    return schema_version_open(live->version, bytes_of_str(live->text), &d->preview.from, &err) ==
               ERR_OK ||
           fail(d, ONEID_ERR_UNAVAILABLE,
                CODED(gateway_too_old_for_schema,
                      "this gateway cannot read the schema: upgrade it"));
}

static bool on_schema(struct edit *d, const struct oneid_result *r)
{
    const struct oneid_schema *live = oneid_result_schema(r);
    if (d->wanted.replaces && d->wanted.replaces != live->version) {
        exchange_fail(
            d->x, 409, "conflict",
            CODED(schema_preview_stale,
                  "version %u of the schema is in force, not %u: preview the change again"),
            live->version, d->wanted.replaces);
        return false;
    }
    if (!open_live(d, live))
        return false;
    return d->wanted.version ? ask(d, oneid_schema_history(exchange_client(d->x), 0), on_history)
                             : compare_draft(d);
}

static bool on_version(struct edit *d, const struct oneid_result *r)
{
    const char *text = text_of(r, d->wanted.version);
    if (!text)
        return fail(d, ONEID_ERR_NOT_FOUND, NO_VERSION);
    struct emit e = emit_begin(exchange_out(d->x));
    emit_unsigned(&e, "version", d->wanted.version);
    emit_string(&e, "text", text);
    emit_end(&e);
    exchange_send(d->x, 200, EXCHANGE_JSON);
    return false;
}

static bool on_programme(struct edit *d, const struct oneid_result *r)
{
    struct error err;
    if (!open_live(d, oneid_result_schema(r)))
        return false;
    struct emit e = emit_begin(exchange_out(d->x));
    emit_unsigned(&e, "version", d->preview.from->number);
    emit_object(&e, "programme");
    if (schema_addition_emit(d->preview.from, &e, &err) != ERR_OK)
        return fail(d, ONEID_ERR_NOMEM, NULL);
    emit_end(&e);
    emit_end(&e);
    exchange_send(d->x, 200, EXCHANGE_JSON);
    return false;
}

/* --- the routes --- */

static void start(struct edit first, struct oneid_call *(*fetch)(struct oneid_client *, uint32_t))
{
    struct edit *d = malloc(sizeof *d);
    if (!d) {
        exchange_fail_call(first.x, ONEID_ERR_NOMEM, NULL);
        return;
    }
    *d = first;
    if (!ask(d, fetch(exchange_client(d->x), 0), d->next))
        free(d);
}

static void start_edit(struct exchange *x, bool applies)
{
    struct edit d = {.x = x, .applies = applies, .next = on_schema};
    struct error err;
    if (design_read_edit(exchange_body(x), exchange_arena(x), &d.wanted, &err) != ERR_OK) {
        exchange_fail_input(x, &err);
    } else if (d.wanted.set.len == 0 && !(exchange_source(x)->rights & SOURCE_DESIGN)) {
        /* The changed lines of other edits can show blocked identities. */
        exchange_fail(x, 403, "forbidden",
                      "only an admin may preview text, add or version: send set");
    } else if (applies && !d.wanted.replaces) {
        exchange_fail(x, 400, "invalid", "replaces: missing. Send the `from` of the preview");
    } else {
        d.preview = (struct schema_preview){.is_guarded = true, .may_convert = d.wanted.convert};
        start(d, oneid_schema_get);
    }
}

void design_schema_preview(struct exchange *x)
{
    if (exchange_source(x)->is_account)
        start_edit(x, false);
    else
        exchange_fail(x, 403, "forbidden",
                      CODED(source_lacks_right, "the source lacks the permission for this path"));
}

void design_schema_programme(struct exchange *x)
{
    if (exchange_limits(x)->grant)
        exchange_fail(
            x, 403, "forbidden",
            CODED(programme_restricted,
                  "the programme names all fields, so it needs an unrestricted source or account"));
    else
        start((struct edit){.x = x, .next = on_programme}, oneid_schema_get);
}

void design_schema_put(struct exchange *x)
{
    start_edit(x, true);
}

void design_schema_version(struct exchange *x)
{
    char *end;
    unsigned long number = strtoul(exchange_param(x, "version"), &end, 10);
    if (*end || number > UINT32_MAX)
        exchange_fail_call(x, ONEID_ERR_NOT_FOUND, NO_VERSION);
    else
        start((struct edit){.x = x, .wanted.version = (uint32_t)number, .next = on_version},
              oneid_schema_history);
}
