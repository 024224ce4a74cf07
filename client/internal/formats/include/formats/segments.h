/* Answers about segments as JSON (docs/reference/cli.md, "JSON answers"), for oneidctl and the
 * gateway. Each function writes a whole object from a successful result, unless its comment says
 * otherwise. */
#ifndef FORMATS_SEGMENTS_H
#define FORMATS_SEGMENTS_H

#include <formats/value.h>
#include <oneid/segments.h>

/* All zero if the result has none. */
struct oneid_totals result_totals(const struct oneid_result *r);

/* Writes the keys into an object that is open. */
void segments_emit_count(struct emit *e, const struct oneid_result *r);
/* Adds the key `notes` to an open object, if the result has any. */
void segments_emit_notes(struct emit *e, const struct oneid_result *r);
/* `two`: the breakdown is by two traits. */
struct value_names; /* may be NULL */
void segments_emit_groups(struct emit *e, const struct oneid_result *r, bool two,
                          const struct value_names *names);
/* The caller writes the members' One-IDs between these two. */
void segments_begin_list(struct emit *e, const struct oneid_result *first);
void segments_end_list(struct emit *e, const char *cursor, uint64_t in_flight_merges, bool partial);

/* Of a define or a drop. */
void segments_emit_change(struct emit *e, const struct oneid_result *r);
/* Adds its keys to the open object, but for `notes`. */
void segments_emit_change_keys(struct emit *e, const struct oneid_result *r);
/* `counts`: a refresh that followed the list, or NULL. */
void segments_emit_catalogue(struct emit *e, const struct oneid_catalogue *c,
                             const struct oneid_result *counts);
void segments_emit_traits(struct emit *e, const struct oneid_computed_traits *all);
void segments_emit_refresh(struct emit *e, const struct oneid_result *r);
/* The segment's group in a refresh; NULL: it has none, or `counts` is NULL. */
const struct oneid_group *segments_find_count(const struct oneid_groups *counts,
                                              struct oneid_str name);

/* "enter" or "exit"; of a watch on fields "changed" or "gone". */
const char *segments_transition_name(const struct oneid_transition *t);
/* Adds a transition's values as an object to the open one, if it has any. */
void segments_emit_values(struct emit *e, const char *key, const struct oneid_transition *t);
/* Adds the keys of a transition's cause to the open object, if it has one. */
void segments_emit_cause(struct emit *e, const struct oneid_transition *t);
struct webhook_aside;
/* Without identities. */
struct oneid_transition segments_transition_of(const struct webhook_aside *a);
/* NULL: the field is not one such as id(phone). */
const struct oneid_watched_ids *segments_find_ids(const struct oneid_transition *t,
                                                  const char *field);

#endif
