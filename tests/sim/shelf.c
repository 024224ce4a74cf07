#include "shelf.h"

#include "wrap.h"

#include <bucket.h>

#include <assert.h>
#include <stdlib.h>

/* The archive reads on several threads, but only while nothing changes. */
static struct shelf {
    struct object {
        struct name name;
        struct bytes data;
    } * objects;
    size_t n, cap;
    uint32_t failures, changes_left;
} shelf;

static struct object *find(const char *folder, const char *name)
{
    size_t len = strlen(folder);

    for (size_t i = 0; i < shelf.n; i++) {
        const char *text = shelf.objects[i].name.text;
        if (strncmp(text, folder, len) == 0 && strcmp(text + len, name) == 0)
            return &shelf.objects[i];
    }
    return NULL;
}

static enum error_code get(struct bucket *b, const char *name, struct buf *out, struct error *err)
{
    const struct object *o = find("", name);

    (void)b;
    if (!o)
        return error_set(err, ERR_NOT_FOUND, "%s", name);
    buf_reset(out);
    buf_put(out, o->data.data, o->data.len);
    return ERR_OK;
}

static enum error_code list(struct bucket *b, const char *folder, struct names *out,
                            struct error *err)
{
    size_t len = strlen(folder), first = out->n;

    (void)b, (void)err;
    for (size_t i = 0; i < shelf.n; i++) {
        const char *text = shelf.objects[i].name.text;
        if (strncmp(text, folder, len) != 0)
            continue;
        struct bytes part = bytes_of(text + len, strcspn(text + len, "/"));
        size_t k = first;
        while (k < out->n && !bytes_equal(part, bytes_of_str(out->items[k].text)))
            k++;
        if (k == out->n)
            names_add(out, part);
    }
    return ERR_OK;
}

/* True: the change arrives. `*rc` is what the writer hears. */
static bool change(enum error_code *rc, struct error *err)
{
    bool fails = shelf.changes_left == 0 || world_chance(&the_world, shelf.failures);

    *rc = fails ? error_set(err, ERR_UNAVAILABLE, "the store does not answer") : ERR_OK;
    if (shelf.changes_left == 0)
        return false;
    shelf.changes_left--;
    return !fails || world_chance(&the_world, 500);
}

static enum error_code put(struct bucket *b, const char *name, struct bytes data, struct error *err)
{
    enum error_code rc;

    (void)b;
    if (find("", name))
        return error_set(err, ERR_CONFLICT, "%s exists", name);
    if (!change(&rc, err))
        return the_world.mutation == MUTATION_FAILED_PUT_COUNTS ? ERR_OK : rc;
    if (shelf.n == shelf.cap) {
        shelf.cap = 2 * shelf.cap + 16;
        shelf.objects = realloc(shelf.objects, shelf.cap * sizeof *shelf.objects);
        assert(shelf.objects);
    }
    struct object *o = &shelf.objects[shelf.n++];
    snprintf(o->name.text, sizeof o->name.text, "%s", name);
    o->data = arena_copy(&the_world.arena, data);
    return rc;
}

static enum error_code remove_all(struct bucket *b, const char *folder, const struct names *names,
                                  struct error *err)
{
    enum error_code rc = ERR_OK;

    (void)b;
    for (size_t i = 0; i < names->n && rc == ERR_OK; i++) {
        struct object *o = find(folder, names->items[i].text);
        if (change(&rc, err) && o)
            *o = shelf.objects[--shelf.n];
    }
    return rc;
}

static void close_bucket(struct bucket *b)
{
    (void)b;
}

WRAP(enum error_code, bucket_open, const struct archive_options *o, struct bucket **out,
     struct error *err)
{
    static const struct bucket_calls CALLS = {get, put, list, remove_all, close_bucket};
    static struct bucket bucket = {.calls = &CALLS, .n_readers = 1};

    (void)o, (void)err;
    *out = &bucket;
    return ERR_OK;
}

struct archive *shelf_open_archive(bool may_write)
{
    struct archive_options o = {
        .url = "shelf", .cluster = "simulation", .is_plain = true, .may_write = may_write};
    struct archive *a;
    struct error err;

    shelf_set_failures(0);
    if (archive_open(&o, &a, &err) != ERR_OK) {
        fprintf(stderr, "%s\n", err.msg);
        abort();
    }
    return a;
}

void shelf_set_failures(uint32_t of_1000)
{
    shelf.failures = of_1000;
    shelf.changes_left = UINT32_MAX;
}

void shelf_limit_changes(uint32_t n)
{
    shelf.changes_left = n;
}

void shelf_clear(void)
{
    free(shelf.objects);
    shelf = (struct shelf){0};
}
