#include "bucket.h"

#include <base/alloc.h>

#include <sodium.h>
#include <stdlib.h>
#include <time.h>

enum { WAIT_STEP_MS = 50 };

void names_add(struct names *list, struct bytes name)
{
    if (name.len == 0 || name.len >= NAME_BYTES || memchr(name.data, 0, name.len))
        return;
    if (list->n == list->cap) {
        list->cap = list->cap ? 2 * list->cap : 16;
        struct name *items = alloc_or_abort(list->cap * sizeof *items);
        if (list->n)
            memcpy(items, list->items, list->n * sizeof *items);
        free(list->items);
        list->items = items;
    }
    char *text = list->items[list->n++].text;
    memcpy(text, name.data, name.len);
    text[name.len] = 0;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct name *)a)->text, ((const struct name *)b)->text);
}

enum error_code bucket_list(struct bucket *b, const char *folder, struct names *out,
                            struct error *err)
{
    out->n = 0;
    enum error_code rc = b->calls->list(b, folder, out, err);
    if (rc)
        out->n = 0;
    if (out->n)
        qsort(out->items, out->n, sizeof *out->items, compare_names);
    size_t n = out->n;
    out->n = n > 0;
    for (size_t i = 1; i < n; i++) /* two pages may have the same folder */
        if (compare_names(&out->items[i], &out->items[out->n - 1]) != 0)
            out->items[out->n++] = out->items[i];
    return rc;
}

uint64_t bucket_place_of(const char *address, const char *prefix)
{
    struct buf text = {0};
    uint8_t hash[crypto_generichash_BYTES];
    buf_put_bytes(&text, bytes_of_str(address));
    buf_put_bytes(&text, bytes_of_str(prefix));
    (void)crypto_generichash(hash, sizeof hash, text.data, text.len, NULL, 0);
    buf_free(&text);
    struct reader r = reader_of(bytes_of(hash, sizeof hash));
    return reader_u64(&r) | 1;
}

enum error_code bucket_wait(const atomic_bool *is_stopped, msec_t until_ms, struct error *err)
{
    for (msec_t left; (left = until_ms - clock_mono_ms()) > 0;) {
        if (is_stopped && atomic_load(is_stopped))
            return error_set(err, ERR_CANCELLED, "stopped");
        struct timespec step = {.tv_nsec = (left < WAIT_STEP_MS ? left : WAIT_STEP_MS) * 1000000};
        (void)nanosleep(&step, NULL);
    }
    return ERR_OK;
}

enum error_code bucket_open(const struct archive_options *o, struct bucket **out, struct error *err)
{
    const char *url = o->url;
    if (strncmp(url, "s3://", 5) == 0)
        return s3_open(url + 5, o, out, err);
    if (strncmp(url, "file:///", 8) == 0)
        url += 7;
    else if (!*url || strstr(url, ":/")) /* not shown: it may have a password */
        return error_set(err, ERR_USAGE,
                         "the archive's URL must be a path, file:///PATH or s3://BUCKET/PREFIX");
    *out = folder_open(url);
    return ERR_OK;
}
