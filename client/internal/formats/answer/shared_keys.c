#include <formats/shared_keys.h>

#include <base/hash.h>
#include <formats/value.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TABLE_MIN = 1024 };

struct shared_naming {
    uint64_t one_id;
    uint32_t key;
};

static void *need(void *p)
{
    if (p)
        return p;
    (void)fputs("out of memory\n", stderr);
    _exit(EXIT_FAILURE);
}

/* --- the keys by their texts --- */

static uint64_t hash_of(struct bytes ns, struct bytes value, const char *reason)
{
    return hash64_seed(value, hash64_seed(ns, hash64(bytes_of_str(reason))));
}

static bool is_key(const struct shared_key *k, struct bytes ns, struct bytes value,
                   const char *reason)
{
    return bytes_equal(k->ns, ns) && bytes_equal(k->value, value) && strcmp(k->reason, reason) == 0;
}

/* The key's slot, or the free slot for it. The table is never full. */
static uint32_t *place_of(const struct shared_keys *k, struct bytes ns, struct bytes value,
                          const char *reason)
{
    size_t i = (size_t)hash_of(ns, value, reason) & (k->table_cap - 1);
    while (k->table[i] && !is_key(&k->list[k->table[i] - 1], ns, value, reason))
        i = (i + 1) & (k->table_cap - 1);
    return &k->table[i];
}

static void grow_table(struct shared_keys *k)
{
    free(k->table);
    k->table_cap = k->table_cap ? k->table_cap * 2 : TABLE_MIN;
    k->table = need(calloc(k->table_cap, sizeof *k->table));
    for (size_t i = 0; i < k->n; i++)
        *place_of(k, k->list[i].ns, k->list[i].value, k->list[i].reason) = (uint32_t)i + 1;
}

static uint32_t key_of(struct shared_keys *k, struct bytes ns, struct bytes value,
                       const char *reason)
{
    if (k->n * 2 >= k->table_cap)
        grow_table(k);
    uint32_t *place = place_of(k, ns, value, reason);
    if (*place)
        return *place - 1;
    if (k->n == k->cap) {
        k->cap = k->cap ? k->cap * 2 : TABLE_MIN;
        k->list = need(realloc(k->list, k->cap * sizeof *k->list));
    }
    size_t len = strlen(reason) + 1;
    char *copy = need(arena_alloc(&k->arena, len));
    memcpy(copy, reason, len);
    k->list[k->n] = (struct shared_key){
        .ns = arena_copy(&k->arena, ns), .value = arena_copy(&k->arena, value), .reason = copy};
    *place = (uint32_t)++k->n;
    return *place - 1;
}

void shared_keys_add(struct shared_keys *k, struct bytes ns, struct bytes value, const char *reason,
                     uint64_t one_id, uint64_t times)
{
    uint32_t key = key_of(k, ns, value, reason);
    k->list[key].times += times;
    k->list[key].one_id = one_id;
    if (k->n_namings == k->cap_namings) {
        k->cap_namings = k->cap_namings ? k->cap_namings * 2 : TABLE_MIN;
        k->namings = need(realloc(k->namings, k->cap_namings * sizeof *k->namings));
    }
    k->namings[k->n_namings++] = (struct shared_naming){one_id, key};
}

void shared_keys_add_page(struct shared_keys *k, const struct oneid_refused_links *page)
{
    for (size_t i = 0; i < page->n_links; i++) {
        const struct oneid_refused_link *l = page->links[i];
        struct bytes ns = l->id.ns ? bytes_of_str(l->id.ns) : bytes_of(NULL, 0);
        shared_keys_add(k, ns, bytes_of_str_of(l->id.value), l->reason, l->one_id, l->times);
    }
}

/* --- order --- */

static int by_key(const void *a, const void *b)
{
    const struct shared_naming *x = a, *y = b;
    if (x->key != y->key)
        return x->key < y->key ? -1 : 1;
    return x->one_id < y->one_id ? -1 : x->one_id > y->one_id;
}

static int by_people(const void *a, const void *b)
{
    const struct shared_key *x = a, *y = b;
    if (x->people != y->people)
        return x->people > y->people ? -1 : 1;
    if (x->times != y->times)
        return x->times > y->times ? -1 : 1;
    int order = bytes_compare(x->ns, y->ns);
    order = order ? order : bytes_compare(x->value, y->value);
    return order ? order : strcmp(x->reason, y->reason);
}

void shared_keys_sort(struct shared_keys *k)
{
    if (k->n == 0)
        return;
    qsort(k->namings, k->n_namings, sizeof *k->namings, by_key);
    for (size_t i = 0; i < k->n_namings; i++) {
        bool again = i > 0 && by_key(&k->namings[i - 1], &k->namings[i]) == 0;
        k->list[k->namings[i].key].people += !again;
    }
    qsort(k->list, k->n, sizeof *k->list, by_people);
}

void shared_keys_close(struct shared_keys *k)
{
    arena_close(&k->arena);
    free(k->list);
    free(k->table);
    free(k->namings);
    *k = (struct shared_keys){0};
}
