/* The parts of the S3 bucket: its settings, the XML of answers, and signed calls with retries. */
#ifndef ARCHIVE_S3_H
#define ARCHIVE_S3_H

#include "bucket.h"

#include <pthread.h>

/* --- s3_settings.c --- */

enum { S3_PREFIX_MAX = 512 };

/* The secrets borrow from the environment. */
struct s3_settings {
    char url[512];                  /* of the bucket, without a final `/` */
    char prefix[S3_PREFIX_MAX + 2]; /* empty, or with a final `/` */
    const char *access_key, *secret, *region;
    const char *token, *ca_file; /* may be NULL */
    long attempts, stall_s;
    bool is_virtual; /* the bucket is in the host name */
};

/* `place` is BUCKET/PREFIX. ERR_USAGE names the variable, and never shows a value. */
enum error_code s3_settings_read(const char *place, struct s3_settings *out, struct error *err);

/* --- s3_xml.c --- */

enum s3_document { S3_NO_DOCUMENT, S3_ERROR, S3_LISTING, S3_DELETION };

enum { S3_REQUEST_ID_SIZE = 80 };

/* Zero it to start. */
struct s3_xml {
    enum s3_document document;
    char code[64]; /* of the error, or of the first object that was not deleted; letters only */
    bool is_truncated;
    char request_id[S3_REQUEST_ID_SIZE]; /* of an error */
    struct buf token;                    /* continues a listing of version 2 */
    struct buf marker;                   /* the same for version 1 */
    struct buf keys;                     /* of objects and common prefixes: varint length, text */
};

/* Replaces the content of `out`. An invalid or incomplete text is S3_NO_DOCUMENT. */
void s3_xml_parse(struct bytes text, struct s3_xml *out);
void s3_xml_free(struct s3_xml *x);
/* Keeps only the characters that may go into a message. */
void s3_take_request_id(struct bytes text, struct s3_xml *out);
/* Appends the text with XML's escapes. */
void s3_xml_put(struct buf *out, const char *text);

/* --- s3_call.c --- */

enum { S3_IDLE_MAX = 32 };

struct s3_client {
    struct s3_settings settings;
    const atomic_bool *is_stopped;
    struct log *log;
    void (*on_retry)(void *context, const struct error *why); /* as in archive_options */
    void *context;
    pthread_mutex_t lock;
    void *idle[S3_IDLE_MAX]; /* libcurl's handles, which keep their connections */
    size_t n_idle;
};

/* The header that tells a store to refuse a put to a name that is taken. */
enum s3_guard {
    S3_UNGUARDED,
    S3_IF_NONE_MATCH,
    S3_OSS_FORBID, /* Aliyun's */
    S3_COS_FORBID, /* Tencent's */
    S3_GUARDS
};

struct s3_call {
    const char *method;
    const char *name;  /* of the object, or in errors of the folder */
    const char *query; /* sorted and escaped, and then to the bucket; NULL: to the object */
    struct bytes body;
    enum s3_guard guard;
    enum s3_document expected;

    struct buf *answer;
    struct s3_xml xml;   /* the caller frees it */
    bool is_unsupported; /* the store does not have this call or one of its headers */
};

/* `settings` must be filled. */
enum error_code s3_client_start(struct s3_client *c, struct error *err);
void s3_client_stop(struct s3_client *c);
/* Repeats a call while that may help. ERR_NOT_FOUND is only for an object. */
enum error_code s3_perform(struct s3_client *c, struct s3_call *call, struct error *err);
/* Appends the text as Signature Version 4 wants it. A path keeps its `/`. */
void s3_escape(struct buf *out, struct bytes text, bool is_path);

/* --- s3_sign.c --- */

/* Appends the call's headers, each with a final 0. `url` has a path, which is escaped. */
void s3_sign(const struct s3_settings *s, const struct s3_call *call, const char *url,
             msec_t now_ms, struct buf *headers);

#endif
