/* Imports and their undo (imports.h). */
#include "client.h"

#include <client/undo.h>
#include <proto/imports.h>

/* --- the list --- */

const char *oneid_import_state_name(enum oneid_import_state state)
{
    static const char *const NAMES[] = {"open", "closed", "undoing", "undone"};
    return (unsigned)state < ONEID_IMPORT_OTHER ? NAMES[state] : "other";
}

_Static_assert((int)ONEID__V1__IMPORT_STATE__IMPORT_STATE_CLOSED == (int)ONEID_IMPORT_CLOSED &&
                   (int)ONEID__V1__IMPORT_STATE__IMPORT_STATE_UNDOING ==
                       (int)ONEID_IMPORT_UNDOING &&
                   (int)ONEID__V1__IMPORT_STATE__IMPORT_STATE_UNDONE == (int)ONEID_IMPORT_UNDONE,
               "the states have the numbers of the wire");

static struct oneid_import import_of(struct builder *b, const Oneid__V1__ImportEntry *e)
{
    struct oneid_import i = {.id = e->id,
                             .state = (unsigned)e->state < ONEID_IMPORT_OTHER
                                          ? (enum oneid_import_state)e->state
                                          : ONEID_IMPORT_OTHER,
                             .began_ms = e->began_ms,
                             .sender = builder_text(b, bytes_of_binary(e->sender)),
                             .file = builder_text(b, bytes_of_binary(e->file)),
                             .has_ended = e->has_ended,
                             .is_complete = e->is_complete,
                             .rows = e->rows,
                             .undone_by = builder_text(b, bytes_of_binary(e->undone_by)),
                             .undone_ms = e->undone_ms};
    clock_date_of_day(e->last_day, &i.last_day.year, &i.last_day.month, &i.last_day.day);
    return i;
}

static enum error_code read_list(struct oneid_result *out, const struct response *r,
                                 struct arena *scratch)
{
    struct error err;
    struct builder *b = &out->memory;
    const Oneid__V1__ImportList *from =
        generated_unpack(&oneid__v1__import_list__descriptor, r->rows, scratch, &err);
    if (!from)
        return err.code;
    struct oneid_import *to = builder_array(b, from->n_imports, sizeof *to);
    for (size_t i = 0; to && i < from->n_imports; i++) {
        to[i] = import_of(b, from->imports[i]);
        to[i].people_left = r->count;
    }
    struct oneid_imports list = {POINTERS_TO(b, to, from->n_imports), from->n_imports};
    out->imports.list = builder_copy(b, &list, 1, sizeof list);
    out->imports.preview = NULL;
    return ERR_OK;
}

static const struct result_type LIST = {PART_IMPORTS, read_list};

const struct oneid_imports *oneid_result_imports(const struct oneid_result *r)
{
    return result_has(r, PART_IMPORTS) ? r->imports.list : NULL;
}

const struct oneid_import *oneid_result_import(const struct oneid_result *r)
{
    const struct oneid_imports *list = oneid_result_imports(r);
    return list && list->n_imports > 0 ? list->imports[0] : NULL;
}

static struct oneid_call *ask(struct oneid_client *c, struct request q,
                              const struct result_type *type, uint32_t deadline_ms)
{
    struct step s = {.request = q, .type = type};
    return client_start(c, NULL, &s, deadline_ms);
}

struct oneid_call *oneid_imports(struct oneid_client *c, uint32_t id, uint32_t deadline_ms)
{
    return ask(c, (struct request){.type = REQUEST_IMPORTS, .import = id}, &LIST, deadline_ms);
}

/* --- a sender's calls --- */

/* The end of a path says most. */
static struct bytes tail_of(struct bytes text)
{
    size_t cut = text.len > IMPORT_TEXT_MAX ? text.len - IMPORT_TEXT_MAX : 0;
    while (cut > 0 && cut < text.len && (text.data[cut] & 0xC0) == 0x80)
        cut++;
    return cut > 0 ? bytes_of(text.data + cut, text.len - cut) : text;
}

static struct oneid_call *tell(struct oneid_client *c, struct step s,
                               const Oneid__V1__ImportEntry *entry, uint32_t deadline_ms)
{
    struct buf packed = {0};
    generated_pack(&entry->base, &packed);
    s.request.change = buf_bytes(&packed);
    struct oneid_call *call = client_start(c, NULL, &s, deadline_ms);
    buf_free(&packed);
    return call;
}

struct oneid_call *oneid_import_begin(struct oneid_client *c, const char *file,
                                      uint32_t deadline_ms)
{
    Oneid__V1__ImportEntry entry = {GENERATED(import_entry),
                                    .file = binary_of_bytes(tail_of(bytes_of_str(file)))};
    struct step s = {.request = {.type = REQUEST_IMPORT_BEGIN, .fingerprint = 1}, /* see call.c */
                     .type = &LIST};
    return tell(c, s, &entry, deadline_ms);
}

struct oneid_call *oneid_import_end(struct oneid_client *c, uint32_t id, uint64_t rows,
                                    bool is_complete, uint32_t deadline_ms)
{
    Oneid__V1__ImportEntry entry = {GENERATED(import_entry), .rows = rows,
                                    .is_complete = is_complete};
    struct step s = {.request = {.type = REQUEST_IMPORT_END, .import = id}};
    return tell(c, s, &entry, deadline_ms);
}

/* --- the undo --- */

static const char *name_of(struct builder *b, ProtobufCBinaryData name)
{
    return name.len > 0 ? builder_text(b, bytes_of_binary(name)) : NULL;
}

static enum error_code read_preview(struct oneid_result *out, const struct response *r,
                                    struct arena *scratch)
{
    struct error err;
    struct builder *b = &out->memory;
    const Oneid__V1__UndoFigures *f =
        generated_unpack(&oneid__v1__undo_figures__descriptor, r->rows, scratch, &err);
    if (!f)
        return err.code;
    struct oneid_undo_amount *amounts = builder_array(b, f->n_amounts, sizeof *amounts);
    for (size_t i = 0; amounts && i < f->n_amounts; i++) {
        const Oneid__V1__UndoAmount *a = f->amounts[i];
        amounts[i] = (struct oneid_undo_amount){name_of(b, a->event), name_of(b, a->field),
                                                name_of(b, a->counter), a->amount};
    }
    struct oneid_undo_preview preview = {
        .people = f->people,
        .people_gone = f->people_gone,
        .people_parted = f->people_parted,
        .people_changed = f->people_changed,
        .changed_orders = f->changed_orders,
        .identities = f->identities,
        .links = f->links,
        .amounts = POINTERS_TO(b, amounts, f->n_amounts),
        .n_amounts = f->n_amounts,
        .copies = f->copies,
        .copying_imports =
            builder_copy(b, f->copying_imports, f->n_copying_imports, sizeof *f->copying_imports),
        .n_copying_imports = f->n_copying_imports,
        .with_spends = f->with_spends,
        .with_refused_links = f->with_refused_links,
        .with_operators = f->with_operators,
        .with_writes = f->with_writes,
        .with_limits = f->with_limits,
        .overdrawn = f->overdrawn,
        .lost_withdrawals = f->lost_withdrawals,
        .with_gifts = f->with_gifts,
        .gift_points = f->gift_points,
        .with_exits = f->with_exits,
        .mismatched_coupons = f->mismatched_coupons,
        .first_mismatched = builder_copy_texts(b, f->first_mismatched, f->n_first_mismatched),
        .n_first_mismatched = f->n_first_mismatched};
    out->imports.list = NULL;
    out->imports.preview = builder_copy(b, &preview, 1, sizeof preview);
    return ERR_OK;
}

static const struct result_type PREVIEW = {PART_IMPORTS, read_preview};

struct oneid_call *undo_preview_of_switch(struct oneid_client *c, uint32_t rules,
                                          const char *cursor)
{
    struct request q = {
        .type = REQUEST_UNDO_PREVIEW, .rules = rules, .cursor = bytes_of_str(cursor)};
    return ask(c, q, &PREVIEW, 0);
}

struct oneid_call *oneid_undo_preview(struct oneid_client *c, uint32_t id, const char *cursor,
                                      uint32_t deadline_ms)
{
    struct request q = {.type = REQUEST_UNDO_PREVIEW, .import = id, .cursor = bytes_of_str(cursor)};
    return ask(c, q, &PREVIEW, deadline_ms);
}

const struct oneid_undo_preview *oneid_result_undo_preview(const struct oneid_result *r)
{
    return result_has(r, PART_IMPORTS) ? r->imports.preview : NULL;
}

struct oneid_call *oneid_undo(struct oneid_client *c, uint32_t id, uint32_t deadline_ms)
{
    return ask(c, (struct request){.type = REQUEST_UNDO, .import = id}, NULL, deadline_ms);
}

struct oneid_call *undo_decide(struct oneid_client *c, uint32_t id, bool keeps_opt_outs)
{
    Oneid__V1__ImportEntry entry = {GENERATED(import_entry), .keeps_opt_outs = keeps_opt_outs,
                                    .removes_opt_outs = !keeps_opt_outs};
    return tell(c, (struct step){.request = {.type = REQUEST_UNDO, .import = id}}, &entry, 0);
}

struct oneid_call *oneid_undo_progress(struct oneid_client *c, uint32_t id, uint32_t deadline_ms)
{
    return ask(c, (struct request){.type = REQUEST_UNDO_PROGRESS, .import = id}, &LIST,
               deadline_ms);
}
