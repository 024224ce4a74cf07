/* The difference between two schemas and its effects, as oneidctl and the gateway show it. A name
 * may be removed only while nobody has it. The preview never waits; its owner counts:
 *
 *     schema_preview_compare(&p);
 *     while (schema_preview_question(&p))
 *         schema_preview_take(&p, totals of a complete count of that expression);
 */
#ifndef FORMATS_SCHEMA_PREVIEW_H
#define FORMATS_SCHEMA_PREVIEW_H

#include <base/emit.h>
#include <cluster/schema_version.h>
#include <oneid/segments.h>

struct schema_preview {
    struct schema_version *from, *to; /* owned. The number of `to` is 0 for a new text */
    bool is_guarded;                  /* `from` is in force, so changes may be refused */
    bool may_convert, needs_convert;
    uint32_t rules;          /* the cluster's, if `from` is in force; else 0 */
    const char *grant_event; /* the name that the cluster has for it; NULL: none */
    size_t n_refused;
    struct buf changes;   /* each u8 effect, then text, held_by and advice with their NULs */
    size_t judged;        /* bytes of `changes` that have their sentence */
    struct buf sentences; /* in their order, each u8 kind and `bytes` */
    struct buf entrants;  /* each `bytes` automation, varint people, u8 approximate, u8 left out */
    char uncounted[256];  /* why `entrants` may lack some; empty: it lacks none */
};

bool schema_preview_is_same(const struct schema_preview *p);
/* Does `to` declare a hash that `from` does not have? */
bool schema_preview_has_new_hash(const struct schema_preview *p);
/* `built_in` names the cluster's built-in events, with commas between them. */
void schema_preview_note_built_in(struct schema_preview *p, const char *built_in);
/* May replace `from` and `to`. */
void schema_preview_compare(struct schema_preview *p);
/* NULL: all effects and refusals are known. */
const char *schema_preview_question(const struct schema_preview *p);
void schema_preview_take(struct schema_preview *p, struct oneid_totals holders);
void schema_preview_add_note(struct schema_preview *p, const char *text);
void schema_preview_add_refusal(struct schema_preview *p, const char *text);
/* The change lets so many people into the automation, unless they are left out. */
void schema_preview_add_entrants(struct schema_preview *p, const char *automation, uint64_t people,
                                 bool is_approximate, bool are_left_out);
/* Prints a line for each of those automations. */
void schema_preview_print_entrants(const struct schema_preview *p, FILE *out);
/* Empty: there is none. */
struct bytes schema_preview_first_refusal(const struct schema_preview *p);
/* Prints the changed lines, then the sentences. */
void schema_preview_print(const struct schema_preview *p, FILE *out);
/* Adds the same to an open object. */
void schema_preview_emit(const struct schema_preview *p, struct emit *e);
void schema_preview_close(struct schema_preview *p);

#endif
