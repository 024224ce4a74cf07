/* A bucket on an S3 server: GetObject, PutObject, ListObjects of either version, and DeleteObjects.
 */
#include "s3.h"

#include <base/alloc.h>
#include <base/text.h>

#include <stdlib.h>

#define PROBE_NAME "oneid-probe"
#define PROBE_TEXT "oneid-backup puts this object twice, to see whether the store refuses that.\n"
enum { READERS = 8, DELETIONS_MAX = 1000, PAGES_MAX = 100000 };

struct s3 {
    struct bucket bucket;
    struct s3_client client;
    _Atomic enum s3_guard guard; /* the one that the store obeys; S3_GUARDS: not probed yet */
    atomic_bool lacks_batches;   /* learnt from the first refusal */
};

/* For a call whose answer says nothing more than its result. */
static enum error_code command(struct s3 *s, struct s3_call *call, struct error *err)
{
    struct buf answer = {0};
    call->answer = &answer;
    enum error_code rc = s3_perform(&s->client, call, err);
    call->answer = NULL;
    s3_xml_free(&call->xml);
    buf_free(&answer);
    return rc;
}

static enum error_code get(struct bucket *b, const char *name, struct buf *out, struct error *err)
{
    struct s3_call call = {.method = "GET", .name = name, .answer = out};
    enum error_code rc = s3_perform(&((struct s3 *)b)->client, &call, err);
    s3_xml_free(&call.xml);
    return rc;
}

/* An attempt whose answer was lost may have stored the object. ERR_NOT_FOUND: the name is free. */
static enum error_code check_same(struct bucket *b, const char *name, struct bytes data,
                                  struct error *err)
{
    struct buf stored = {0};
    enum error_code rc = get(b, name, &stored, err);
    if (!rc && !bytes_equal(buf_bytes(&stored), data))
        rc = error_set(err, ERR_CONFLICT, "%s exists already", name);
    buf_free(&stored);
    return rc;
}

/* The store has said no to this call, and may take another. */
static bool is_refusal(enum error_code rc)
{
    return rc == ERR_DENIED || rc == ERR_IO;
}

/* A store may obey a guard, refuse it, or ignore it. Only a second put tells the last from the
 * first. A bucket's lock may refuse the probe itself, and take new objects all the same. */
static enum error_code try_guard(struct s3 *s, enum s3_guard guard, bool *is_obeyed,
                                 struct error *err)
{
    struct s3_call call = {
        .method = "PUT", .name = PROBE_NAME, .body = bytes_of_str(PROBE_TEXT), .guard = guard};
    enum error_code rc = command(s, &call, err);
    if (!rc)
        rc = command(s, &call, err);
    *is_obeyed = rc == ERR_CONFLICT;
    return *is_obeyed || is_refusal(rc) ? ERR_OK : rc;
}

static enum error_code find_guard(struct s3 *s, enum s3_guard *out, struct error *err)
{
    *out = atomic_load(&s->guard);
    if (*out != S3_GUARDS)
        return ERR_OK;
    *out = S3_UNGUARDED;
    for (enum s3_guard g = S3_IF_NONE_MATCH; g < S3_GUARDS && *out == S3_UNGUARDED; g++) {
        bool is_obeyed;
        enum error_code rc = try_guard(s, g, &is_obeyed, err);
        if (rc)
            return rc;
        *out = is_obeyed ? g : S3_UNGUARDED;
    }
    atomic_store(&s->guard, *out);
    return ERR_OK;
}

static enum error_code probe(struct bucket *b, bool *overwrites, struct error *err)
{
    enum s3_guard guard;
    enum error_code rc = find_guard((struct s3 *)b, &guard, err);
    *overwrites = guard == S3_UNGUARDED;
    return rc;
}

static enum error_code put(struct bucket *b, const char *name, struct bytes data, struct error *err)
{
    struct s3 *s = (struct s3 *)b;
    struct s3_call call = {.method = "PUT", .name = name, .body = data};
    enum error_code rc = find_guard(s, &call.guard, err);
    if (rc)
        return rc;
    if (call.guard == S3_UNGUARDED) {
        rc = check_same(b, name, data, err);
        if (rc != ERR_NOT_FOUND)
            return rc;
    }
    rc = command(s, &call, err);
    if (is_refusal(rc)) /* the same cause may have spoilt the probe */
        atomic_store(&s->guard, S3_GUARDS);
    if (rc == ERR_CONFLICT)
        rc = check_same(b, name, data, err);
    return rc == ERR_NOT_FOUND ? error_set(err, ERR_UNAVAILABLE, "%s came and went", name) : rc;
}

static void take_keys(struct bytes keys, struct bytes prefix, struct names *out)
{
    for (struct reader r = reader_of(keys); r.p != r.end;) {
        struct bytes key = reader_bytes(&r);
        if (key.len <= prefix.len || !bytes_equal(bytes_of(key.data, prefix.len), prefix))
            continue;
        size_t len = key.len - prefix.len - (key.data[key.len - 1] == '/');
        names_add(out, bytes_of(key.data + prefix.len, len));
    }
}

/* Where a listing goes on. Zeroed: at its start. */
struct page {
    bool is_marker; /* of version 1; else a token of version 2 */
    struct buf after;
};

/* The parameters are in the order of the alphabet, as the signature needs them. */
static void make_query(struct bytes prefix, const struct page *p, struct buf *query)
{
    buf_reset(query);
    if (p->after.len && !p->is_marker) {
        text_put(query, "continuation-token=");
        s3_escape(query, buf_bytes(&p->after), false);
        text_put(query, "&");
    }
    text_put(query, p->is_marker ? "delimiter=%2F&marker=" : "delimiter=%2F&list-type=2");
    if (p->is_marker)
        s3_escape(query, buf_bytes(&p->after), false);
    text_put(query, "&max-keys=1000&prefix=");
    s3_escape(query, prefix, false);
    buf_put_u8(query, 0);
}

/* A page has its objects and its folders apart. */
static struct bytes greatest_key(struct bytes keys)
{
    struct bytes greatest = {0};
    for (struct reader r = reader_of(keys); r.p != r.end;) {
        struct bytes key = reader_bytes(&r);
        if (bytes_compare(key, greatest) > 0)
            greatest = key;
    }
    return greatest;
}

/* Some stores answer in version 1, or give no token. False: the answer leads nowhere new. */
static bool turn_page(const struct s3_xml *answer, struct page *p)
{
    bool is_marker = p->is_marker || answer->token.len == 0;
    struct bytes next = !is_marker           ? buf_bytes(&answer->token)
                        : answer->marker.len ? buf_bytes(&answer->marker)
                                             : greatest_key(buf_bytes(&answer->keys));
    if (next.len == 0 || (is_marker == p->is_marker && bytes_equal(next, buf_bytes(&p->after))))
        return false;
    p->is_marker = is_marker;
    buf_reset(&p->after);
    buf_put(&p->after, next.data, next.len);
    return true;
}

/* A page may be short, or even empty, and still not be the last. */
static enum error_code list(struct bucket *b, const char *folder, struct names *out,
                            struct error *err)
{
    struct s3 *s = (struct s3 *)b;
    struct buf prefix = {0}, query = {0}, answer = {0};
    struct page page = {0};
    struct s3_call call = {
        .method = "GET", .name = folder, .expected = S3_LISTING, .answer = &answer};
    text_put(&prefix, s->client.settings.prefix);
    text_put(&prefix, folder);
    enum error_code rc = ERR_OK;
    for (size_t n = 0; !rc && (n == 0 || call.xml.is_truncated); n++) {
        if (n == PAGES_MAX || (n > 0 && !turn_page(&call.xml, &page))) {
            rc = error_set(err, ERR_IO, "the store does not continue its listing of %s", folder);
            break;
        }
        make_query(buf_bytes(&prefix), &page, &query);
        call.query = (const char *)query.data;
        rc = s3_perform(&s->client, &call, err);
        if (!rc)
            take_keys(buf_bytes(&call.xml.keys), buf_bytes(&prefix), out);
    }
    s3_xml_free(&call.xml);
    buf_free(&prefix);
    buf_free(&query);
    buf_free(&page.after);
    buf_free(&answer);
    return rc;
}

/* One object may be locked. Any other failure would meet the next object too. */
static bool may_delete_more(enum error_code rc)
{
    return rc == ERR_OK || is_refusal(rc);
}

static enum error_code remove_each(struct s3 *s, const char *folder, const struct name *names,
                                   size_t n, struct error *err)
{
    struct buf name = {0};
    enum error_code first = ERR_OK, rc = ERR_OK;
    for (size_t i = 0; may_delete_more(rc) && i < n; i++) {
        buf_reset(&name);
        text_put(&name, folder);
        buf_put(&name, names[i].text, strlen(names[i].text) + 1);
        struct s3_call call = {.method = "DELETE", .name = (const char *)name.data};
        rc = command(s, &call, first ? NULL : err);
        if (rc == ERR_NOT_FOUND)
            rc = ERR_OK;
        first = first ? first : rc;
    }
    buf_free(&name);
    return first;
}

static enum error_code remove_batch(struct s3 *s, const char *folder, const struct name *names,
                                    size_t n, struct error *err)
{
    if (atomic_load(&s->lacks_batches))
        return remove_each(s, folder, names, n, err);
    struct buf body = {0};
    text_put(&body,
             "<Delete xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"><Quiet>true</Quiet>");
    for (size_t i = 0; i < n; i++) {
        text_put(&body, "<Object><Key>");
        s3_xml_put(&body, s->client.settings.prefix);
        s3_xml_put(&body, folder);
        s3_xml_put(&body, names[i].text);
        text_put(&body, "</Key></Object>");
    }
    text_put(&body, "</Delete>");
    struct s3_call call = {.method = "POST",
                           .name = folder,
                           .query = "delete=",
                           .body = buf_bytes(&body),
                           .expected = S3_DELETION};
    enum error_code rc = command(s, &call, err);
    buf_free(&body);
    if (!call.is_unsupported)
        return rc;
    atomic_store(&s->lacks_batches, true);
    return remove_each(s, folder, names, n, err);
}

static enum error_code remove_objects(struct bucket *b, const char *folder,
                                      const struct names *names, struct error *err)
{
    enum error_code first = ERR_OK, rc = ERR_OK;
    for (size_t at = 0; may_delete_more(rc) && at < names->n; at += DELETIONS_MAX) {
        size_t n = names->n - at < DELETIONS_MAX ? names->n - at : DELETIONS_MAX;
        rc = remove_batch((struct s3 *)b, folder, names->items + at, n, first ? NULL : err);
        first = first ? first : rc;
    }
    return first;
}

static void close_s3(struct bucket *b)
{
    s3_client_stop(&((struct s3 *)b)->client);
    free(b);
}

enum error_code s3_open(const char *place, const struct archive_options *o, struct bucket **out,
                        struct error *err)
{
    static const struct bucket_calls calls = {get, put, list, remove_objects, close_s3};
    struct s3 *s = zalloc_or_abort(sizeof *s);
    s->bucket = (struct bucket){.calls = &calls, .probe = probe, .n_readers = READERS};
    s->guard = S3_GUARDS;
    s->client.is_stopped = o->is_stopped;
    s->client.log = o->log;
    s->client.on_retry = o->on_retry;
    s->client.context = o->context;
    enum error_code rc = s3_settings_read(place, &s->client.settings, err);
    s->bucket.place = bucket_place_of(s->client.settings.url, s->client.settings.prefix);
    if (!rc)
        rc = s3_client_start(&s->client, err);
    if (rc)
        free(s);
    else
        *out = &s->bucket;
    return rc;
}
