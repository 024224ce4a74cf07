/* The catalogue: a cluster's saved segments and computed traits, the schema they are parsed with,
 * its active rules and the fate of its imports, under one increasing version.
 *
 * A catalogue is immutable and reference-counted. A change creates a new catalogue that shares the
 * unchanged definitions, so a query keeps the one it started with. Any thread may read, keep and
 * drop.
 *
 * A definition that no longer fits the schema, or refers to one that does not, stays in the
 * catalogue with its error. Queries and new definitions that use it are refused.
 *
 * An automation is a computed trait that carries its definition, which the catalogue never opens.
 * So it protects all that it uses, as any trait does. Lists of computed traits leave it out. */
#ifndef SEGMENT_CATALOGUE_H
#define SEGMENT_CATALOGUE_H

#include <cluster/rules.h>
#include <cluster/schema_version.h>
#include <segment/measure.h>

enum {
    CATALOGUE_SEGMENTS_MAX = 1000,
    CATALOGUE_TRAITS_MAX = 1000,
    CATALOGUE_AUTOMATIONS_MAX = 128, /* among those; see catalogue_automations_max */
    CATALOGUE_BYTES_MAX = 4 << 20,   /* all names and texts, so that it fits one message */
    CATALOGUE_DEPTH_MAX = 16,        /* nesting of definitions */
    CATALOGUE_NODES_MAX = 50000,     /* per definition, with all references expanded */
    SEGMENT_NAME_MAX = NAME_MAX_LEN
};

static inline size_t catalogue_automations_max(uint32_t rules)
{
    return rules < RULES_CAMPAIGNS ? 32 : CATALOGUE_AUTOMATIONS_MAX;
}

/* The computed trait of an automation has this before the automation's name. */
#define CATALOGUE_AUTOMATION_PREFIX "automation__"

/* The definition of a saved segment or a computed trait. Several catalogues may share it. */
struct segment;

/* One definition as this catalogue sees it. */
struct catalogue_entry {
    struct segment *segment;
    enum error_code code; /* ERR_OK: it and all that it refers to are usable */
    uint32_t depth;       /* 1: it refers to no other definition */
    uint64_t nodes;       /* with all references expanded */
};

struct catalogue {
    uint64_t version; /* the initial, empty catalogue has 1 */
    uint32_t rules;   /* cluster/rules.h */
    /* Decides nothing. It is a byte of the row of the rules, so a replay needs it to reach the same
     * digest: one switch led from RULES_OLDEST to RULES_UNREADABLE or later. */
    bool replay_mark;
    struct schema_version *schema;   /* NULL: the log has none yet */
    struct catalogue_entry *entries; /* saved segments, sorted by name */
    size_t n;
    struct catalogue_entry *traits; /* computed traits, likewise */
    size_t n_traits;
    /* From rules 20. No import that began before this time is open, or being undone. */
    int64_t relinks_from_ms;
    /* From rules 17. The imports up to this id are closed, unless they are undone. */
    uint32_t closed_import;
    struct buf undone_imports; /* their ids, each as u32, rising */
    struct buf former_steps;   /* from rules 25; see cluster/former_steps.h */
    size_t bytes;              /* of names and texts */
    uint32_t refs;             /* atomic */
};

/* The `reads_lines` of its scope. `c` may be NULL. */
static inline bool catalogue_reads_lines(const struct catalogue *c)
{
    return c && c->rules >= RULES_ONE_MODEL;
}

struct bytes segment_name(const struct segment *s);
struct bytes segment_text(const struct segment *s);
/* NULL: it does not fit the schema. */
const struct expr *segment_expr(const struct segment *s);
/* The same of a computed trait. */
const struct measure *segment_measure(const struct segment *s);
/* A packed Automation. Empty: it is an ordinary definition. */
struct bytes segment_automation(const struct segment *s);

/* Version 1 without segments and schema; NULL when out of memory. */
struct catalogue *catalogue_new(void);
struct catalogue *catalogue_keep(struct catalogue *c);
void catalogue_drop(struct catalogue *c); /* accepts NULL */

/* The catalogue's schema, or an empty schema if it has none. */
const struct schema *catalogue_schema(const struct catalogue *c);

bool catalogue_has_undone(const struct catalogue *c, uint32_t import);

/* The segment, NULL: there is none. */
const struct catalogue_entry *catalogue_find(const struct catalogue *c, struct bytes name);
/* For index_query: the expression of a usable segment. `catalogue` is a struct catalogue. */
const struct expr *catalogue_expr(void *catalogue, struct bytes name);

/* The computed trait, NULL: there is none. */
const struct catalogue_entry *catalogue_find_trait(const struct catalogue *c, struct bytes name);
/* The definition of a usable computed trait, or NULL. */
const struct measure *catalogue_trait(const struct catalogue *c, struct bytes name);
/* The packed Automation that has the computed trait `field`. Empty: there is none. */
struct bytes catalogue_automation(const struct catalogue *c, struct bytes field);
/* The name of an automation that uses this computed trait, also through other definitions. Empty:
 * there is none. */
struct bytes catalogue_automation_using(const struct catalogue *c, struct bytes trait);
/* Can an expression have this name without quotes? */
bool catalogue_is_word(struct bytes name);
/* For parsing: the usable computed traits, and the catalogue's schema or else `fallback`. `c` may
 * be NULL. Keep it for as long as a tree that was parsed in this scope. */
struct expr_scope catalogue_scope(const struct catalogue *c, const struct schema *fallback);

/* Does it refer to saved segments or computed traits? */
bool catalogue_is_needed(const struct expr *e);
bool catalogue_is_needed_by_measure(const struct measure *m);
/* Checks that all referenced segments exist and are usable, and that the expanded expression is not
 * too large. ERR_UNKNOWN_NAME, ERR_INVALID, ERR_TOO_LARGE with the column. */
enum error_code catalogue_check(const struct catalogue *c, const struct expr *e, struct error *err);
enum error_code catalogue_check_measure(const struct catalogue *c, const struct measure *m,
                                        struct error *err);
/* A hash of its text and of all definitions it refers to, directly or indirectly. */
uint64_t catalogue_digest(const struct catalogue *c, const struct expr *e);
uint64_t catalogue_digest_measure(const struct catalogue *c, const struct measure *m);

/* --- changes: a new catalogue with the next version; `c` stays as it is ---
 *
 * Here and below, `schema` is the fallback for a catalogue without its own. */

/* Defines or replaces a segment. An identical definition returns `c` with a new reference.
 * ERR_INVALID (name, cycle), ERR_TOO_LARGE, and the errors of expr_parse and catalogue_check. */
enum error_code catalogue_define(struct catalogue *c, struct bytes name, struct bytes text,
                                 const struct schema *schema, struct catalogue **out,
                                 struct error *err);
/* ERR_NOT_FOUND; ERR_INVALID if other definitions use it (the message names them). */
enum error_code catalogue_remove(struct catalogue *c, struct bytes name, struct catalogue **out,
                                 struct error *err);
/* The same for a computed trait. ERR_CONFLICT: the rules are too old, or another definition would
 * stop fitting or change its meaning. */
enum error_code catalogue_define_trait(struct catalogue *c, struct bytes name, struct bytes text,
                                       const struct schema *schema, struct catalogue **out,
                                       struct error *err);
enum error_code catalogue_remove_trait(struct catalogue *c, struct bytes name,
                                       struct catalogue **out, struct error *err);

/* Opens a schema's text with the built-in events that `c` has, those that the text needs, and those
 * in `more`, which has a bit for each enum built_in. ERR_CONFIG: the text is invalid. ERR_CONFLICT:
 * both names of an event are taken. */
enum error_code catalogue_open_schema(const struct catalogue *c, uint32_t number, struct bytes text,
                                      unsigned more, struct schema_version **out,
                                      struct error *err);
/* Gives the schema a built-in event, in a new version. Returns `c` with a new reference if it has
 * it. ERR_CONFLICT: the rules are too old, or both names are taken. */
enum error_code catalogue_take_built_in(struct catalogue *c, enum built_in kind,
                                        struct catalogue **out, struct error *err);
/* Gives the schema the built-in event of automations, in a new version. Returns `c` with a new
 * reference if it has it. ERR_CONFLICT: the rules are too old, or both names are taken. */
enum error_code catalogue_take_steps(struct catalogue *c, struct catalogue **out,
                                     struct error *err);
/* Stores an automation with its computed trait `field`, and takes the steps in the same version. An
 * empty `automation` removes it. The errors are those of a computed trait. */
enum error_code catalogue_set_automation(struct catalogue *c, struct bytes field, struct bytes text,
                                         struct bytes automation, struct catalogue **out,
                                         struct error *err);

/* Reparses all definitions with another schema, and keeps that schema. ERR_CONFLICT names one that
 * would no longer fit. */
enum error_code catalogue_take_schema(struct catalogue *c, struct schema_version *schema,
                                      struct catalogue **out, struct error *err);

/* Switches to newer rules. ERR_MISMATCH: this release does not support them. */
enum error_code catalogue_take_rules(struct catalogue *c, uint32_t rules, struct catalogue **out,
                                     struct error *err);

/* Closes the imports up to `closed`, and undoes the import `undone`. Either may be 0. ERR_NOMEM. */
enum error_code catalogue_decide_imports(struct catalogue *c, uint32_t closed, uint32_t undone,
                                         struct catalogue **out, struct error *err);

/* --- encoding --- */

void catalogue_encode(const struct catalogue *c, struct buf *out);
/* Shares unchanged segments with `base` (may be NULL). ERR_MALFORMED, ERR_TOO_LARGE, ERR_NOMEM;
 * ERR_MISMATCH: it has rules that this release does not support. */
enum error_code catalogue_decode(struct bytes in, const struct schema *schema,
                                 const struct catalogue *base, struct catalogue **out,
                                 struct error *err);

/* --- building from stored rows --- */

struct catalogue_row {
    struct bytes name, text;
    bool is_trait;
    struct bytes automation; /* only of a trait; see segment_automation */
};
/* Rows in any order; keeps `own`, which may be NULL. The rules are those of `base`, or else
 * RULES_OLDEST. The same errors as catalogue_decode. */
enum error_code catalogue_of_rows(uint64_t version, struct schema_version *own,
                                  const struct catalogue_row *rows, size_t n,
                                  const struct schema *schema, const struct catalogue *base,
                                  struct catalogue **out, struct error *err);
/* Gives a catalogue that nobody reads yet its rules, and parses again what they change. False: no
 * memory. */
bool catalogue_set_rules(struct catalogue *c, uint32_t rules, const struct schema *schema);

#endif
