#include "result.h"

#include "code.h"

#include <stdatomic.h>
#include <stdlib.h>

/* Unpacked, a typical profile takes its struct and VIEW_GROWTH times its bytes. */
enum { VIEW_GROWTH = 5, ROOM_MAX = 64 * 1024 };

struct oneid_result *result_out_of_memory(void)
{
    static const struct oneid_result NOMEM = {
        .code = ONEID_ERR_NOMEM, .text = "out of memory", .cursor = ""};
    return result_unconst(&NOMEM);
}

/* NULL: no memory. */
static struct oneid_result *allocate(enum oneid_code code, struct bytes text, size_t room)
{
    if (text.len == 0 && code != ONEID_OK)
        text = bytes_of_str(oneid_code_text(code));
    room += text.len + ARENA_ALIGN;
    if (room > ROOM_MAX)
        room = ROOM_MAX;
    struct oneid_result *r = malloc(sizeof *r + room);
    if (!r)
        return NULL;
    memset(r, 0, sizeof *r);
    atomic_init(&r->references, 1);
    r->code = code;
    r->memory.room = r->room;
    r->memory.left = room;
    r->text = code == ONEID_OK ? "" : builder_text(&r->memory, text);
    r->cursor = "";
    return r;
}

struct oneid_result *result_of_error(enum oneid_code code, const char *text)
{
    struct oneid_result *r = allocate(code, bytes_of_str(text), 0);
    return r ? result_finish(r) : result_out_of_memory();
}

static uint64_t parts_of(const struct result_type *type, enum error_code code)
{
    if (!type)
        return 0;
    if (code == ERR_OK)
        return type->parts;
    bool is_refusal = code != ERR_CANCELLED && !error_is_retryable(code);
    return type->parts & (is_refusal ? PART_EVENT | PART_OUTCOME : PART_EVENT);
}

static size_t room_for(const struct response *r)
{
    return r->cursor.len + (r->effect.len ? sizeof(struct oneid_effect) + 2 * r->effect.len : 0) +
           (r->view.len ? sizeof(struct oneid_profile) + VIEW_GROWTH * r->view.len : 0);
}

struct oneid_result *result_of_answer(const struct result_type *type, const struct response *r,
                                      struct bytes request, struct arena *scratch)
{
    uint64_t parts = parts_of(type, r->code);
    size_t kept = parts & PART_EVENT ? request.len : 0;
    /* A router tells a coupon's refusal as ERR_INVALID with the coupon's name. */
    enum error_code code = r->code == ERR_INVALID && r->counter.len > 0 ? ERR_NOT_VALID : r->code;
    struct oneid_result *out = allocate(code_of_error(code), r->text, kept + room_for(r));
    if (!out)
        return result_out_of_memory();
    out->parts = parts;
    out->one_id = r->profile;
    out->age_ms = r->age_ms;
    out->is_partial = r->partial;
    out->notes = builder_texts(&out->memory, r->notes, r->n_notes);
    out->n_notes = r->n_notes;
    if (r->code == ERR_OK)
        out->cursor = builder_text(&out->memory, r->cursor);
    if (kept)
        out->ingest.request = bytes_of(builder_copy(&out->memory, request.data, kept, 1), kept);
    arena_reset(scratch);
    enum error_code rc = parts ? type->read(out, r, scratch) : ERR_OK;
    out->memory.failed |= rc == ERR_NOMEM;
    if (rc == ERR_OK || out->memory.failed)
        return result_finish(out);
    return result_fail(
        out, ONEID_ERR_INTERNAL,
        "the router's answer cannot be read; compare its version with the library's");
}

struct oneid_result *result_fail(struct oneid_result *r, enum oneid_code code, const char *text)
{
    oneid_result_free(r);
    return result_of_error(code, text);
}

struct oneid_result *result_explain(struct oneid_result *r, enum oneid_code code, const char *text)
{
    if (r->code == code)
        r->text = text;
    return r;
}

void decoded_event_free(struct decoded_event *d)
{
    if (!d)
        return;
    builder_close(&d->memory);
    free(d);
}

static void destroy(struct oneid_result *r)
{
    if (r->parts & PART_EVENT)
        decoded_event_free(r->ingest.decoded);
    builder_close(&r->memory);
    free(r);
}

struct oneid_result *result_finish(struct oneid_result *r)
{
    if (!r->memory.failed)
        return r;
    oneid_result_free(r);
    return result_out_of_memory();
}

struct oneid_result *oneid_result_copy(const struct oneid_result *r)
{
    struct oneid_result *copy = result_unconst(r);
    if (copy && copy != result_out_of_memory())
        atomic_fetch_add_explicit(&copy->references, 1, memory_order_relaxed);
    return copy;
}

void oneid_result_free(struct oneid_result *r)
{
    if (!r || r == result_out_of_memory())
        return;
    /* The only owner needs no atomic write. */
    if (atomic_load_explicit(&r->references, memory_order_acquire) == 1 ||
        atomic_fetch_sub_explicit(&r->references, 1, memory_order_acq_rel) == 1)
        destroy(r);
}

enum oneid_code oneid_result_code(const struct oneid_result *r)
{
    return r ? r->code : ONEID_ERR_USAGE;
}

const char *oneid_result_text(const struct oneid_result *r)
{
    return r ? r->text : "the result is NULL";
}

uint64_t oneid_result_one_id(const struct oneid_result *r)
{
    return r ? r->one_id : 0;
}

bool oneid_result_is_partial(const struct oneid_result *r)
{
    return r && r->is_partial;
}

const char *oneid_result_note(const struct oneid_result *r, size_t i)
{
    return r && i < r->n_notes ? r->notes[i] : NULL;
}

uint32_t oneid_result_age_ms(const struct oneid_result *r)
{
    return r ? r->age_ms : 0;
}

const char *oneid_result_cursor(const struct oneid_result *r)
{
    return r ? r->cursor : "";
}
