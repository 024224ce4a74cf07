/* One read for a sidebar (sidebar.h). */
#include "client.h"
#include "profile.h"

#include <client/checkout.h>
#include <proto/sidebar.h>

static const char *text_of(struct builder *b, ProtobufCBinaryData text)
{
    return builder_text(b, bytes_of_binary(text));
}

static struct oneid_sidebar_value value_of(struct builder *b, const Oneid__V1__SidebarValue *from)
{
    struct oneid_sidebar_value to = {.value = {.name = text_of(b, from->field), .type = ONEID_NULL},
                                     .is_boolean =
                                         from->type == ONEID__V1__SIDEBAR_TYPE__SIDEBAR_TRUTH};
    if (from->type == ONEID__V1__SIDEBAR_TYPE__SIDEBAR_WHOLE || to.is_boolean) {
        to.value.type = ONEID_INTEGER;
        to.value.integer = from->number;
    } else if (from->type == ONEID__V1__SIDEBAR_TYPE__SIDEBAR_DECIMAL) {
        to.value.type = ONEID_REAL;
        to.value.real = (double)from->number / DECIMAL_ONE;
    } else if (from->type == ONEID__V1__SIDEBAR_TYPE__SIDEBAR_TEXT) {
        to.value.type = ONEID_TEXT;
        to.value.text = builder_str(b, bytes_of_binary(from->text));
        to.row_name = from->row_name.len ? text_of(b, from->row_name) : NULL;
    }
    return to;
}

static const struct oneid_sidebar_value *const *
values_of(struct builder *b, Oneid__V1__SidebarValue *const *from, size_t n)
{
    struct oneid_sidebar_value *to = builder_array(b, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = value_of(b, from[i]);
    return POINTERS_TO(b, to, n);
}

static const char *const *names_of(struct builder *b, const ProtobufCBinaryData *from, size_t n)
{
    const char **to = builder_array(b, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = text_of(b, from[i]);
    return to;
}

static const struct oneid_sidebar_note *const *
notes_of(struct builder *b, Oneid__V1__SidebarNote *const *from, size_t n)
{
    struct oneid_sidebar_note *to = builder_array(b, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = (struct oneid_sidebar_note){text_of(b, from[i]->name),
                                            from[i]->text.len ? text_of(b, from[i]->text) : NULL};
    return POINTERS_TO(b, to, n);
}

static const char *text_or_null(struct builder *b, ProtobufCBinaryData text)
{
    return text.len ? text_of(b, text) : NULL;
}

static const struct oneid_issued_coupon *issued_of(struct builder *b,
                                                   const Oneid__V1__IssuedCoupon *from)
{
    struct oneid_issued_coupon *to = from ? builder_array(b, 1, sizeof *to) : NULL;
    if (!to)
        return NULL;
    *to = (struct oneid_issued_coupon){.number = text_of(b, from->number),
                                       .first_day = text_of(b, from->first_day),
                                       .state = text_of(b, from->state),
                                       .cause = text_of(b, from->cause),
                                       .cause_name = text_or_null(b, from->cause_name),
                                       .issued_ms = from->issued_ms,
                                       .used_ms = from->used_ms,
                                       .order = text_or_null(b, from->order),
                                       .shop = text_or_null(b, from->shop),
                                       .title = text_or_null(b, from->title),
                                       .gift = text_or_null(b, from->gift),
                                       .percent = (double)from->percent / DECIMAL_ONE,
                                       .min_spend = (double)from->min_spend / DECIMAL_ONE};
    return to;
}

static const struct oneid_sidebar_coupon *const *
coupons_of(struct builder *b, Oneid__V1__SidebarCoupon *const *from, size_t n)
{
    struct oneid_sidebar_coupon *to = builder_array(b, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = (struct oneid_sidebar_coupon){
            text_of(b, from[i]->name), from[i]->amount, text_or_null(b, from[i]->last_day),
            (double)from[i]->value / DECIMAL_ONE, issued_of(b, from[i]->issued)};
    return POINTERS_TO(b, to, n);
}

static enum error_code take_histories(struct builder *b, const Oneid__V1__Sidebar *from,
                                      struct arena *scratch, struct oneid_sidebar *out)
{
    size_t n = from->n_histories;
    struct oneid_sidebar_history *to = builder_array(b, n, sizeof *to);
    struct oneid_history_page *pages = builder_array(b, n, sizeof *pages);
    enum error_code rc = ERR_OK;
    for (size_t i = 0; to && pages && i < n && rc == ERR_OK; i++) {
        const Oneid__V1__SidebarHistory *h = from->histories[i];
        to[i] = (struct oneid_sidebar_history){.event = h->event.len ? text_of(b, h->event) : NULL,
                                               .page = &pages[i]};
        rc = history_unpack(b, bytes_of_binary(h->page), scratch, &pages[i], &to[i].cursor);
    }
    out->histories = POINTERS_TO(b, to, n);
    out->n_histories = n;
    return rc;
}

static enum error_code take_packed(struct builder *b, const Oneid__V1__Sidebar *from,
                                   struct arena *scratch, struct oneid_sidebar *out)
{
    struct oneid_profile *profile;
    struct oneid_statement *statement =
        builder_array(b, from->has_statement != 0, sizeof *statement);
    enum error_code rc = profile_unpack(b, bytes_of_binary(from->profile), scratch, &profile);
    out->profile = profile;
    out->statement = statement;
    if (rc == ERR_OK && statement)
        rc = statement_unpack(b, bytes_of_binary(from->statement), scratch, statement);
    return rc == ERR_OK ? take_histories(b, from, scratch, out) : rc;
}

static enum error_code read_sidebar(struct oneid_result *out, const struct response *r,
                                    struct arena *scratch)
{
    struct builder *b = &out->memory;
    struct error err;
    if (r->aspect != ASPECT_SIDEBAR)
        return ERR_MALFORMED;
    const Oneid__V1__Sidebar *from =
        generated_unpack(&oneid__v1__sidebar__descriptor, r->view, scratch, &err);
    if (!from || from->profile.len == 0)
        return ERR_MALFORMED;
    out->sidebar = (struct oneid_sidebar){
        .values = values_of(b, from->values, from->n_values),
        .n_values = from->n_values,
        .has_segments = from->has_segments,
        .segments = names_of(b, from->segments, from->n_segments),
        .n_segments = from->n_segments,
        .unknown_fields = notes_of(b, from->unknown_fields, from->n_unknown_fields),
        .n_unknown_fields = from->n_unknown_fields,
        .failed_fields = notes_of(b, from->failed_fields, from->n_failed_fields),
        .n_failed_fields = from->n_failed_fields,
        .failed_segments = notes_of(b, from->failed_segments, from->n_failed_segments),
        .n_failed_segments = from->n_failed_segments,
        .has_coupons = from->has_coupons,
        .coupons = coupons_of(b, from->coupons, from->n_coupons),
        .n_coupons = from->n_coupons};
    return take_packed(b, from, scratch, &out->sidebar);
}

static const struct result_type SIDEBAR = {PART_SIDEBAR, read_sidebar};

struct oneid_call *oneid_get_sidebar(struct oneid_client *c, const struct oneid_identity *id,
                                     uint64_t person, const char *const *fields, size_t n_fields,
                                     uint32_t deadline_ms)
{
    struct input in = {0};
    struct step s = {.request = {.type = REQUEST_SIDEBAR,
                                 .profile = id ? 0 : person,
                                 .fields = input_texts(&in, "fields", fields, n_fields),
                                 .n_fields = n_fields},
                     .type = &SIDEBAR};
    if (id)
        s.request.id = input_identity(&in, id);
    return client_start(c, &in, &s, deadline_ms);
}

struct oneid_call *client_read_after_ingest(struct oneid_client *c,
                                            const struct oneid_result *ingested,
                                            const char *const *fields, size_t n_fields,
                                            uint32_t deadline_ms)
{
    const struct oneid_event *e = oneid_result_event(ingested);
    struct input in = {0};
    struct step s = {.request = {.type = REQUEST_SIDEBAR,
                                 .profile = e && !ingested->one_id ? e->one_id : ingested->one_id,
                                 .fields = input_texts(&in, "fields", fields, n_fields),
                                 .n_fields = n_fields,
                                 .name = bytes_of_str(e ? e->name : NULL),
                                 .cursor = bytes_of_str(ingested->cursor)},
                     .type = &SIDEBAR,
                     .needs_leader = true};
    if (!s.request.profile && e && e->n_ids > 0)
        s.request.id = input_identity(&in, &e->ids[0]);
    return client_start(c, &in, &s, deadline_ms);
}

const struct oneid_sidebar *oneid_result_sidebar(const struct oneid_result *r)
{
    return result_has(r, PART_SIDEBAR) ? &r->sidebar : NULL;
}
