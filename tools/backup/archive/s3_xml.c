/* Reads the XML of listings, deletions and errors. */
#include "s3.h"

#include <expat.h>

enum { TEXT_MAX = 16 << 10, DEPTH_MAX = 16 };

struct parser {
    XML_Parser expat;
    struct s3_xml *out;
    unsigned depth;
    bool is_in_item, is_in_error; /* of the element at depth 2 */
    bool has_truncated;
    struct buf text;
};

static bool is(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

static void XMLCALL on_start(void *context, const char *name, const char **attributes)
{
    struct parser *p = context;
    (void)attributes;
    buf_reset(&p->text);
    p->depth++;
    if (p->depth == 1)
        p->out->document = is(name, "Error")              ? S3_ERROR
                           : is(name, "ListBucketResult") ? S3_LISTING
                           : is(name, "DeleteResult")     ? S3_DELETION
                                                          : S3_NO_DOCUMENT;
    if (p->depth == 2) {
        p->is_in_item = is(name, "Contents") || is(name, "CommonPrefixes");
        p->is_in_error = is(name, "Error");
    }
    if (p->depth > DEPTH_MAX)
        (void)XML_StopParser(p->expat, XML_FALSE);
}

static void XMLCALL on_text(void *context, const char *text, int len)
{
    struct parser *p = context;
    if (p->text.len + (size_t)len > TEXT_MAX)
        (void)XML_StopParser(p->expat, XML_FALSE);
    else
        buf_put(&p->text, text, (size_t)len);
}

/* A word of the store goes into messages, so only letters, digits and `more` are kept. */
static void take_word(struct bytes text, const char *more, char *out, size_t size)
{
    size_t n = 0;
    for (size_t i = 0; i < text.len && n + 1 < size; i++) {
        uint8_t c = text.data[i];
        if ((c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') ||
            (c && strchr(more, c)))
            out[n++] = (char)c;
    }
    out[n] = 0;
}

void s3_take_request_id(struct bytes text, struct s3_xml *out)
{
    take_word(text, "-_+/=", out->request_id, sizeof out->request_id);
}

static void XMLCALL on_end(void *context, const char *name)
{
    struct parser *p = context;
    struct s3_xml *out = p->out;
    struct bytes text = buf_bytes(&p->text);
    unsigned depth = p->depth--;
    if (depth == 3 && p->is_in_item && (is(name, "Key") || is(name, "Prefix"))) {
        buf_put_bytes(&out->keys, text);
    } else if (depth == 2 && is(name, "IsTruncated")) {
        out->is_truncated = bytes_equal(text, bytes_of_str("true"));
        p->has_truncated = out->is_truncated || bytes_equal(text, bytes_of_str("false"));
    } else if (depth == 2 && is(name, "NextContinuationToken")) {
        buf_reset(&out->token);
        buf_put(&out->token, text.data, text.len);
    } else if (depth == 2 && is(name, "NextMarker")) {
        buf_reset(&out->marker);
        buf_put(&out->marker, text.data, text.len);
    } else if (depth == 2 && is(name, "RequestId")) {
        s3_take_request_id(text, out);
    } else if (is(name, "Code") && !out->code[0]) {
        if (out->document == S3_ERROR ||
            (p->is_in_error && !bytes_equal(text, bytes_of_str("NoSuchKey"))))
            take_word(text, "", out->code, sizeof out->code);
    }
    buf_reset(&p->text);
}

/* S3 sends no document type, and so no entity is ever expanded. */
static void XMLCALL on_doctype(void *context, const char *name, const char *system_id,
                               const char *public_id, int has_subset)
{
    (void)name, (void)system_id, (void)public_id, (void)has_subset;
    (void)XML_StopParser(((struct parser *)context)->expat, XML_FALSE);
}

void s3_xml_parse(struct bytes text, struct s3_xml *out)
{
    s3_xml_free(out);
    struct parser p = {.expat = XML_ParserCreate(NULL), .out = out};
    if (!p.expat)
        return;
    XML_SetUserData(p.expat, &p);
    XML_SetElementHandler(p.expat, on_start, on_end);
    XML_SetCharacterDataHandler(p.expat, on_text);
    XML_SetStartDoctypeDeclHandler(p.expat, on_doctype);
    if (text.len == 0 || text.len > OBJECT_BYTES_MAX ||
        XML_Parse(p.expat, (const char *)text.data, (int)text.len, XML_TRUE) != XML_STATUS_OK ||
        (out->document == S3_LISTING && !p.has_truncated))
        s3_xml_free(out);
    XML_ParserFree(p.expat);
    buf_free(&p.text);
}

void s3_xml_free(struct s3_xml *x)
{
    buf_free(&x->token);
    buf_free(&x->marker);
    buf_free(&x->keys);
    *x = (struct s3_xml){0};
}

void s3_xml_put(struct buf *out, const char *text)
{
    for (; *text; text++) {
        const char *escape = *text == '&'   ? "&amp;"
                             : *text == '<' ? "&lt;"
                             : *text == '>' ? "&gt;"
                                            : NULL;
        buf_put(out, escape ? escape : text, escape ? strlen(escape) : 1);
    }
}
