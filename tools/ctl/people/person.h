/* Naming a person on the command line, and showing one. */
#ifndef CTL_PERSON_H
#define CTL_PERSON_H

#include "options.h"
#include "show.h"

#include <base/character.h>
#include <cluster/schema.h>
#include <formats/people.h>
#include <formats/profile.h>
#include <formats/refused.h>

/* Points into itself and borrows the text. */
struct person_key {
    const struct oneid_identity *id; /* NULL: by One-ID */
    uint64_t one_id;
    struct oneid_identity identity;
    char ns[NAME_MAX_LEN + 2];
};

/* --- person.c --- */
/* The mistake in a text that is no key: a full-width colon, or else `usual`. */
struct character_hint person_key_mistake(const char *text, const char *usual);
/* Parses ns:value. False: the problem has been reported. */
bool person_parse_identity(const char *text, struct person_key *out);
/* The same, or a One-ID. */
bool person_parse_key(const char *text, struct person_key *out);
void person_show(FILE *out, const struct oneid_profile *p);

/* --- graph.c --- */
/* One line, with the node `from` first. */
void edge_show(FILE *out, const struct oneid_graph *g, const struct oneid_edge *e, size_t from);
/* " by NAME"; nothing in a cluster without keys. */
void operator_show(FILE *out, struct oneid_str name);

/* Finds the other people of the graph's refused links. `out` borrows from the graph, and from the
 * returned result, which the caller frees. */
struct oneid_result *others_of_graph(struct oneid_client *c, const struct oneid_result *graph,
                                     struct others *out);
/* With `only_one_ids` the lines have no personal data. */
void others_show(FILE *out, const struct others *o, bool only_one_ids);

/* --- preview.c --- */
void preview_show(FILE *out, const struct oneid_preview *p, const struct oneid_graph *g);

/* --- points.c --- */
void statement_show(FILE *out, const struct oneid_statement *s);

/* --- consent.c --- */
void consent_show_states(FILE *out, const struct oneid_consent_state *const *states, size_t n);

/* --- erased.c --- */
void receipt_print(const struct options *o, uint64_t person, const struct oneid_receipt *r);

#endif
