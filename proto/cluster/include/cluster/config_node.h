/* A YAML text, such as the cluster file, as typed nodes with positions.
 *
 * A reader always gets a usable value: the fallback if the node is absent or invalid. The document
 * keeps the error that comes first in the file, so readers need not stop and may read in any order.
 * Guard a check that compares several values with `config_doc_ok`, or it reports follow-on errors.
 *
 * Strings live in the document's arena; nodes are valid until the document is closed. */
#ifndef CLUSTER_CONFIG_NODE_H
#define CLUSTER_CONFIG_NODE_H

#include <base/arena.h>
#include <base/bytes.h>
#include <base/error.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct config_doc;

/* A value type. `index` 0 is an absent node, which every function accepts. */
struct config_node {
    struct config_doc *doc;
    int index;
};

struct config_key {
    const char *name;
    bool required;
};

enum { CONFIG_FILE_MAX = 1024 * 1024, CONFIG_KEYS_MAX = 40, CONFIG_SHOW_MAX = 48 };

/* Parses `text`: exactly one document of well-formed YAML without tags. `path`, `text` and `arena`
 * are kept until config_doc_close. ERR_CONFIG with its position, or ERR_NOMEM. */
enum error_code config_doc_open(const char *path, struct bytes text, struct arena *arena,
                                struct config_doc **out, struct error *err);
void config_doc_close(struct config_doc *d);
struct config_node config_doc_root(struct config_doc *d);
/* True if there is no error so far. */
bool config_doc_ok(const struct config_doc *d);
/* The first error in the file, as cluster_config_open reports it. */
enum error_code config_doc_result(const struct config_doc *d, struct error *err);
/* The text of config_warn with its position, in the document's arena; NULL: there is none. */
const char *config_doc_warning(const struct config_doc *d);
/* `n` zeroed items in the document's arena. Out of memory: NULL, and the result is ERR_NOMEM. */
void *config_doc_alloc(struct config_doc *d, size_t n, size_t size);

/* Records an error at the node. The text should say what was expected. */
void config_fail(struct config_node n, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* After config_fail, for a value with a syntax of its own. If `part` of that value has a character
 * such as '，', the error names it. Otherwise that happens only outside quotes. */
void config_blame(struct config_node n, struct bytes part);
/* Records a value that is accepted but does not apply as written. Only the first is kept. */
void config_warn(struct config_node n, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* The node's text for a message, shortened to one line; `out` holds CONFIG_SHOW_MAX bytes. */
const char *config_show(struct config_node n, char *out);
bool config_exists(struct config_node n);

/* A mapping with these keys (at most CONFIG_KEYS_MAX) and no others, none twice. False: it is not
 * there or not a mapping. */
bool config_map(struct config_node n, const struct config_key *keys, size_t n_keys);
/* The same, where the first `n_repeating` keys may be there several times. */
bool config_map_repeating(struct config_node n, const struct config_key *keys, size_t n_keys,
                          size_t n_repeating);
/* Each value of such a key in turn, and then an absent node. `*at` starts at 0. */
struct config_node config_get_next(struct config_node map, const char *key, size_t *at);
/* The value of a key, absent where there is none. */
struct config_node config_get(struct config_node map, const char *key);
/* A mapping with min to max user-chosen keys, none twice; `what` names one. */
bool config_free_map(struct config_node n, const char *what, size_t min, size_t max);
/* A list of min to max items; `what` names one. */
bool config_list(struct config_node n, const char *what, size_t min, size_t max);
/* Items of a list or pairs of a mapping; 0 for anything else. */
size_t config_count(struct config_node n);
struct config_node config_item(struct config_node list, size_t i);
struct config_node config_pair_key(struct config_node map, size_t i);
struct config_node config_pair_value(struct config_node map, size_t i);
/* Gives `key` a copy of its list without the i-th item, and returns the copy. An alias of the list
 * elsewhere keeps the item. */
struct config_node config_drop_item(struct config_node map, const char *key, size_t i);

/* A scalar's raw text, borrowed from the document, and whether it is unquoted. False: not a
 * scalar. */
bool config_scalar(struct config_node n, struct bytes *text, bool *is_plain);
bool config_is_list(struct config_node n);

/* A string of 1 to `max` bytes, NUL-terminated and without another NUL; "" where there is none. */
const char *config_text(struct config_node n, size_t max);
/* The same where an empty (quoted) string is fine too. */
const char *config_text_or_empty(struct config_node n, size_t max);
/* A string of the form [a-z][a-z0-9_]*, at most NAME_MAX_LEN bytes; "" where there is none. */
const char *config_name(struct config_node n);
int64_t config_int(struct config_node n, int64_t min, int64_t max, int64_t fallback);
bool config_bool(struct config_node n, bool fallback);
/* The index of the string in `words`, the allowed values. */
size_t config_choice(struct config_node n, const char *const *words, size_t n_words,
                     size_t fallback);

#endif
