#define _GNU_SOURCE /* NOLINT: libc requires it for memmem */
#include "sdk_details.h"

#include "sdk_internal.h"

#include <base/hash.h>

#include <stdlib.h>

void sdk_details_close(struct sdk_details *d)
{
    buf_free(&d->parts);
}

size_t sdk_details_stem(struct bytes name)
{
    static const char *const ENDS[] = {"_detail", "Detail"};
    for (size_t i = 0; i < sizeof ENDS / sizeof *ENDS; i++) {
        size_t n = strlen(ENDS[i]);
        if (name.len > n && memcmp(name.data + name.len - n, ENDS[i], n) == 0)
            return name.len - n;
    }
    return 0;
}

/* The member's JSON, without the quotes of a text. Empty: there is none. */
static struct bytes member_of(struct bytes object, const char *name)
{
    struct bytes rest, key, v;
    bool is_object = sdk_unwrap(object, '{', &rest);
    while (is_object && sdk_next_member(&rest, &key, &v)) {
        if (bytes_equal(key, bytes_of_str(name)))
            return v.len >= 2 && v.data[0] == '"' ? bytes_of(v.data + 1, v.len - 2) : v;
    }
    return bytes_of(NULL, 0);
}

static bool read_part(struct bytes item, struct sdk_part *out)
{
    struct bytes name = member_of(item, "event"), properties = member_of(item, "properties");
    struct bytes order = member_of(properties, "order_id");
    size_t stem = sdk_details_stem(name);
    order = order.len ? order : member_of(properties, "orderId");
    if (order.len == 0 || name.len == 0)
        return false;
    uint64_t hash = hash64_seed(order, hash64(bytes_of(name.data, stem ? stem : name.len)));
    struct bytes who = member_of(item, "distinct_id");
    who = who.len ? who : member_of(properties, "distinct_id");
    *out = (struct sdk_part){.order = hash64_seed(who, hash), .item = item, .is_detail = stem > 0};
    return true;
}

static int compare_parts(const void *a, const void *b)
{
    const struct sdk_part *x = a, *y = b;
    if (x->order != y->order)
        return x->order < y->order ? -1 : 1;
    return (x->item.data > y->item.data) - (x->item.data < y->item.data);
}

static void join(struct sdk_part *parts, size_t n)
{
    struct sdk_part *order = NULL;
    for (size_t i = 0, first = 0; i < n; i++) {
        if (parts[i].order != parts[first].order) {
            first = i;
            order = NULL;
        }
        if (!parts[i].is_detail) {
            parts[i].first = order ? i : first;
            order = &parts[i];
            for (size_t k = order->first; k < i; k++)
                parts[k].is_joined = true;
        }
        if (order)
            order->end = i + 1;
        parts[i].is_joined = order && parts[i].is_detail;
    }
}

/* Most requests have none, and this is quicker than reading their items. Keys such as $lib_detail
 * do not count. */
static bool may_have_details(struct bytes text)
{
    static const char END[] = "etail\"";
    const uint8_t *end = text.data + text.len;
    for (const uint8_t *at = text.data; (at = memmem(at, (size_t)(end - at), END, strlen(END)));) {
        at += strlen(END);
        if (at == end || *at != ':')
            return true;
    }
    return false;
}

static void search(struct sdk_details *d)
{
    struct sdk_batch all = {.rest = d->items};
    struct sdk_part part;
    struct bytes item;
    d->is_searched = true;
    if (d->items.len == 0 || !may_have_details(d->items))
        return;
    while (sdk_batch_next(&all, &item)) {
        if (read_part(item, &part))
            buf_put(&d->parts, &part, sizeof part);
    }
    if (d->parts.len == 0)
        return;
    qsort(d->parts.data, d->parts.len / sizeof part, sizeof part, compare_parts);
    join((void *)d->parts.data, d->parts.len / sizeof part);
}

const struct sdk_part *sdk_details_find(struct sdk_details *d, struct bytes item)
{
    struct sdk_part part;
    if (!d->is_searched)
        search(d);
    if (d->parts.len == 0 || !read_part(item, &part))
        return NULL;
    return bsearch(&part, d->parts.data, d->parts.len / sizeof part, sizeof part, compare_parts);
}
