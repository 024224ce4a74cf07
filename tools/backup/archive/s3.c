/* A bucket on an S3 server: GetObject, PutObject, ListObjectsV2 and DeleteObjects. */
#include "s3.h"

#include <base/alloc.h>

#include <stdlib.h>

enum { READERS = 8, DELETIONS_MAX = 1000, PAGES_MAX = 100000 };

struct s3 {
    struct bucket bucket;
    struct s3_client client;
    /* Learnt from the first refusal. */
    atomic_bool lacks_conditions, lacks_batches;
};

static void put_text(struct buf *out, const char *text)
{
    buf_put(out, text, strlen(text));
}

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

static enum error_code put(struct bucket *b, const char *name, struct bytes data, struct error *err)
{
    struct s3 *s = (struct s3 *)b;
    struct s3_call call = {.method = "PUT", .name = name, .body = data, .is_only_new = true};
    enum error_code rc;
    if (!atomic_load(&s->lacks_conditions)) {
        rc = command(s, &call, err);
        if (rc == ERR_CONFLICT)
            rc = check_same(b, name, data, err);
        if (!call.is_unsupported)
            return rc == ERR_NOT_FOUND ? error_set(err, ERR_UNAVAILABLE, "%s came and went", name)
                                       : rc;
        atomic_store(&s->lacks_conditions, true);
    }
    call.is_only_new = false;
    rc = check_same(b, name, data, err);
    return rc == ERR_NOT_FOUND ? command(s, &call, err) : rc;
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

/* The parameters are in the order of the alphabet, as the signature needs them. */
static void make_query(struct bytes prefix, struct bytes token, struct buf *query)
{
    buf_reset(query);
    if (token.len) {
        put_text(query, "continuation-token=");
        s3_escape(query, token, false);
        put_text(query, "&");
    }
    put_text(query, "delimiter=%2F&list-type=2&max-keys=1000&prefix=");
    s3_escape(query, prefix, false);
    buf_put_u8(query, 0);
}

/* A page may be short, or even empty, and still not be the last. */
static enum error_code list(struct bucket *b, const char *folder, struct names *out,
                            struct error *err)
{
    struct s3 *s = (struct s3 *)b;
    struct buf prefix = {0}, query = {0}, token = {0}, answer = {0};
    struct s3_call call = {
        .method = "GET", .name = folder, .expected = S3_LISTING, .answer = &answer};
    put_text(&prefix, s->client.settings.prefix);
    put_text(&prefix, folder);
    enum error_code rc = ERR_OK;
    for (size_t page = 0; !rc && (page == 0 || call.xml.is_truncated); page++) {
        struct bytes next = buf_bytes(&call.xml.token);
        if (page && (!next.len || bytes_equal(next, buf_bytes(&token)) || page == PAGES_MAX)) {
            rc = error_set(err, ERR_IO, "the store does not continue its listing of %s", folder);
            break;
        }
        buf_reset(&token);
        buf_put(&token, next.data, next.len);
        make_query(buf_bytes(&prefix), buf_bytes(&token), &query);
        call.query = (const char *)query.data;
        rc = s3_perform(&s->client, &call, err);
        if (!rc)
            take_keys(buf_bytes(&call.xml.keys), buf_bytes(&prefix), out);
    }
    s3_xml_free(&call.xml);
    buf_free(&prefix);
    buf_free(&query);
    buf_free(&token);
    buf_free(&answer);
    return rc;
}

static enum error_code remove_each(struct s3 *s, const char *folder, const struct name *names,
                                   size_t n, struct error *err)
{
    struct buf name = {0};
    enum error_code rc = ERR_OK;
    for (size_t i = 0; !rc && i < n; i++) {
        buf_reset(&name);
        put_text(&name, folder);
        buf_put(&name, names[i].text, strlen(names[i].text) + 1);
        struct s3_call call = {.method = "DELETE", .name = (const char *)name.data};
        rc = command(s, &call, err);
        if (rc == ERR_NOT_FOUND)
            rc = ERR_OK;
    }
    buf_free(&name);
    return rc;
}

static enum error_code remove_batch(struct s3 *s, const char *folder, const struct name *names,
                                    size_t n, struct error *err)
{
    if (atomic_load(&s->lacks_batches))
        return remove_each(s, folder, names, n, err);
    struct buf body = {0};
    put_text(&body,
             "<Delete xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"><Quiet>true</Quiet>");
    for (size_t i = 0; i < n; i++) {
        put_text(&body, "<Object><Key>");
        s3_xml_put(&body, s->client.settings.prefix);
        s3_xml_put(&body, folder);
        s3_xml_put(&body, names[i].text);
        put_text(&body, "</Key></Object>");
    }
    put_text(&body, "</Delete>");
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
    enum error_code rc = ERR_OK;
    for (size_t at = 0; !rc && at < names->n; at += DELETIONS_MAX) {
        size_t n = names->n - at < DELETIONS_MAX ? names->n - at : DELETIONS_MAX;
        rc = remove_batch((struct s3 *)b, folder, names->items + at, n, err);
    }
    return rc;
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
    s->bucket = (struct bucket){.calls = &calls, .n_readers = READERS};
    s->client.is_stopped = o->is_stopped;
    s->client.log = o->log;
    enum error_code rc = s3_settings_read(place, &s->client.settings, err);
    if (!rc)
        rc = s3_client_start(&s->client, err);
    if (rc)
        free(s);
    else
        *out = &s->bucket;
    return rc;
}
