/* A change of the catalogue: shard 0 takes it, and the result is carried to the other shards. */
#include "notes.h"
#include "sending.h"

#include <cluster/rules.h>
#include <cluster/schema_defaults.h>
#include <proto/versions.h>

void change_carry(struct gather *g, msec_t now, struct gather_effects *fx)
{
    sending_rest_all(g);
    g->phase = PHASE_CARRYING;
    g->carry_until_ms = now + GATHER_CARRY_MS;
    sending_fill_sync(g);
    for (shard_id i = 0; i < g->n_shards; i++) {
        bool has_it = i == AUTHORITY || (g->versions && g->versions[i] >= g->catalogue->version);
        if (has_it) {
            g->parts[i].state = PART_ANSWERED;
            g->n_answered++;
        } else {
            sending_ask(g, i, PART_ASKED, now, fx);
        }
    }
    if (g->n_answered == g->n_shards)
        sending_finish(g, fx);
}

static bool is_drop(const struct gather *g)
{
    return g->type == REQUEST_SEGMENT_DROP || g->type == REQUEST_TRAIT_DROP;
}

static const struct catalogue_entry *find_definition(const struct gather *g)
{
    return (gather_is_of_traits(g) ? catalogue_find_trait : catalogue_find)(g->catalogue, g->name);
}

enum error_code change_check_version(struct gather *g)
{
    if (g->expected == 0 || g->type == REQUEST_AUTOMATION_BEGIN)
        return ERR_OK;
    if (g->type == REQUEST_AUTOMATION_END || g->command.type == COMMAND_AUTOMATION) {
        const uint64_t stored = automations_version(g);
        const bool is_not_found = stored == 0 && g->type != REQUEST_AUTOMATION_DEFINE;
        return is_not_found ? ERR_OK : version_compare(g->expected, stored, &g->err);
    }
    const struct catalogue_entry *e = find_definition(g);
    return version_compare(g->expected, e ? version_of(segment_text(e->segment)) : 0, &g->err);
}

/* Does the catalogue already have the requested change? */
static bool is_reached(const struct gather *g)
{
    if (g->change.type == COMMAND_AUTOMATION)
        return bytes_equal(catalogue_automation(g->catalogue, g->change.name), g->change.content);
    if (g->type == REQUEST_UPGRADE)
        return g->catalogue->rules >= g->command.rules;
    if (g->type == REQUEST_UNDO)
        return catalogue_has_undone(g->catalogue, g->command.import);
    if (g->type == REQUEST_SCHEMA_APPLY)
        return g->catalogue->schema &&
               bytes_equal(schema_version_text(g->catalogue->schema), g->command.content);
    const struct catalogue_entry *e = find_definition(g);
    if (is_drop(g))
        return !e;
    return e && e->code == ERR_OK && bytes_equal(segment_text(e->segment), g->command.expr);
}

/* False: no memory. */
static bool add_default_keys(struct gather *g)
{
    struct buf text = {0};
    if (g->type != REQUEST_SCHEMA_APPLY || g->catalogue->rules < RULES_ONE_MODEL)
        return true;
    const struct schema_version *in_force = g->catalogue->schema;
    schema_defaults_put(g->command.content,
                        in_force ? schema_version_text(in_force) : bytes_of(NULL, 0), &text);
    g->command.content = arena_copy(&g->arena, buf_bytes(&text));
    buf_free(&text);
    return g->command.content.data != NULL;
}

void change_advance(struct gather *g, msec_t now, struct gather_effects *fx)
{
    if (!add_default_keys(g)) {
        sending_fail_with(g, ERR_NOMEM, "schema", fx);
        return;
    }
    g->answer.catalogue = g->catalogue->version;
    g->change = g->command;
    const bool is_planned =
        (g->command.type != COMMAND_AUTOMATION || automations_plan(g) == ERR_OK) &&
        automations_check_change(g) == ERR_OK;
    /* Shard 0 takes the change only onto this catalogue, so the comparison is atomic. A change that
     * is there already passes, because a client repeats a late request. */
    if ((!(is_planned && is_reached(g)) && change_check_version(g) != ERR_OK) || !is_planned) {
        sending_fail(g, g->err.code, fx);
        return;
    }
    if (is_reached(g)) {
        notes_take_definition(g);
        if (is_drop(g) && !g->wanted_there)
            sending_fail_with(g, ERR_NOT_FOUND, gather_not_found_text(g), fx);
        else
            change_carry(g, now, fx);
        return;
    }
    g->wanted_there = true;
    sending_rest_all(g);
    g->phase = PHASE_CHANGING;
    g->change.catalogue = g->catalogue->version;
    schema_version_drop(g->replaced);
    g->replaced = schema_version_keep(g->catalogue->schema);
    if (++g->rounds > ROUNDS_MAX)
        sending_fail_with(g, ERR_UNAVAILABLE, "schema and saved segments change too fast", fx);
    else
        sending_ask(g, AUTHORITY, PART_ASKED, now, fx);
}
