/* The search by name, last four digits and order number (people.h). */
#include "client.h"

#include <proto/search.h>

static const char *text_or_null(struct builder *b, ProtobufCBinaryData text)
{
    return text.len ? builder_text(b, bytes_of_binary(text)) : NULL;
}

static enum error_code read_matches(struct oneid_result *out, const struct response *r,
                                    struct arena *scratch)
{
    static const char *const WAYS[] = {[ONEID__V1__SEARCH_BY__SEARCH_BY_KEY] = "key",
                                       [ONEID__V1__SEARCH_BY__SEARCH_BY_TRAIT] = "trait",
                                       [ONEID__V1__SEARCH_BY__SEARCH_BY_LAST4] = "last4",
                                       [ONEID__V1__SEARCH_BY__SEARCH_BY_COUPON] = "coupon"};
    struct error err;
    struct builder *b = &out->memory;
    const Oneid__V1__SearchAnswer *a =
        generated_unpack(&oneid__v1__search_answer__descriptor, r->rows, scratch, &err);
    if (!a)
        return err.code;
    struct oneid_match *to = builder_array(b, a->n_matches, sizeof *to);
    const char **searched = builder_array(b, a->n_searched, sizeof *searched);
    size_t n = 0;
    for (size_t i = 0; to && i < a->n_matches; i++) {
        const Oneid__V1__SearchMatch *m = a->matches[i];
        if ((size_t)m->by < sizeof WAYS / sizeof *WAYS && WAYS[m->by])
            to[n++] =
                (struct oneid_match){.one_id = m->one_id,
                                     .by = WAYS[m->by],
                                     .field = builder_text(b, bytes_of_binary(m->field)),
                                     .identity = {text_or_null(b, m->identity), m->identity.len},
                                     .name = {text_or_null(b, m->name), m->name.len}};
    }
    for (size_t i = 0; searched && i < a->n_searched; i++)
        searched[i] = builder_text(b, bytes_of_binary(a->searched[i]));
    out->matches = (struct oneid_matches){.matches = POINTERS_TO(b, to, n),
                                          .n_matches = n,
                                          .searched = searched,
                                          .n_searched = a->n_searched,
                                          .has_more = a->has_more};
    return ERR_OK;
}

static const struct result_type MATCHES = {PART_MATCHES, read_matches};

struct oneid_call *oneid_search(struct oneid_client *c, const char *const *texts, size_t n,
                                uint32_t deadline_ms)
{
    struct bytes all[SEARCH_TEXTS_MAX];
    struct step s = {.request = {.type = REQUEST_SEARCH, .exprs = all}, .type = &MATCHES};
    s.request.n_exprs = texts && n <= SEARCH_TEXTS_MAX ? n : 0; /* the request's check refuses 0 */
    for (size_t i = 0; i < s.request.n_exprs; i++)
        all[i] = bytes_of_str(texts[i]);
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_matches *oneid_result_matches(const struct oneid_result *r)
{
    return result_has(r, PART_MATCHES) ? &r->matches : NULL;
}
