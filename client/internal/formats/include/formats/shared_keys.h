/* Adds up refused pairs by identity, so that shared keys stand out: a clerk's phone, a kiosk. */
#ifndef FORMATS_SHARED_KEYS_H
#define FORMATS_SHARED_KEYS_H

#include <base/arena.h>
#include <oneid/people.h>

struct shared_key {
    struct bytes ns, value;
    const char *reason;
    uint64_t people; /* that were refused the identity; by One-ID */
    uint64_t times;
    uint64_t one_id; /* one of these people */
};

/* Zero-initialised is ready. */
struct shared_keys {
    struct arena arena; /* texts of `list` */
    struct shared_key *list;
    size_t n, cap;
    uint32_t *table; /* by hash: index in `list` + 1; 0: free */
    size_t table_cap;
    struct shared_naming *namings; /* (person, identity) pairs seen */
    size_t n_namings, cap_namings;
};

/* Copies its arguments. Aborts when out of memory. */
void shared_keys_add(struct shared_keys *k, struct bytes ns, struct bytes value, const char *reason,
                     uint64_t one_id, uint64_t times);
void shared_keys_add_page(struct shared_keys *k, const struct oneid_refused_links *page);
/* Call after the last add. Sorts `list` by people, then by count (both descending), then by
 * text. */
void shared_keys_sort(struct shared_keys *k);
void shared_keys_close(struct shared_keys *k);

#endif
