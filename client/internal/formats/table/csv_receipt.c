/* `walk_ins`: each order has its key as an identity. So an order without a member can come in, a
 * later row with a member claims it, and a refund finds it. */
#include "csv_cell.h"
#include "csv_internal.h"

#include <cluster/slot.h>
#include <cluster/walk_in.h>

/* The text of the event's field; empty if it has none. */
static struct bytes text_of(const struct csv_events *e, const struct schema_field *f)
{
    const struct oneid_value *all = (const void *)e->fields.data;
    for (size_t i = 0; i < e->fields.len / sizeof *all; i++) {
        if (strcmp(all[i].name, f->name) == 0)
            return schema_trimmed(bytes_of(all[i].text.data, all[i].text.len));
    }
    return bytes_of(NULL, 0);
}

/* SHOP/NUMBER, so that equal numbers of two shops differ. Empty: the event has no key. */
static struct bytes receipt_of(struct csv_events *e)
{
    const struct schema_event *event = e->behaviour;
    struct bytes scopes[RECORD_KEY_PARTS_MAX];
    uint8_t *room = arena_alloc(&e->arena, RECORD_KEY_MAX);
    if (!room || !e->out.record)
        return bytes_of(NULL, 0);
    for (size_t k = 0; k < event->n_scopes; k++)
        scopes[k] = text_of(e, event->scopes[k].field);
    struct bytes key =
        schema_key_join(event, scopes, text_of(e, schema_any_field_by_id(event, event->key)), room);
    for (size_t i = 0; key.data == room && i < key.len; i++)
        room[i] = room[i] == KEY_SEPARATOR ? '/' : room[i];
    return key;
}

/* A till writes 散客 as the card and as the name. That must not become the name of the member who
 * claims the order. */
static void drop_words_for_nobody(struct csv_events *e)
{
    struct oneid_value *traits = (void *)e->traits.data;
    size_t n = 0;
    for (size_t i = 0; i < e->traits.len / sizeof *traits; i++) {
        if (traits[i].type != ONEID_TEXT ||
            !walk_in_is(bytes_of(traits[i].text.data, traits[i].text.len)))
            traits[n++] = traits[i];
    }
    e->traits.len = n * sizeof *traits;
    n = 0;
    for (size_t i = 0; i < e->out.event.n_ids; i++) {
        if (!walk_in_is(bytes_of(e->ids[i].value.data, e->ids[i].value.len)))
            e->ids[n++] = e->ids[i];
    }
    e->out.event.n_ids = n;
}

bool csv_receipt_has_buyer(const struct csv_events *e)
{
    for (size_t i = 0; i < e->out.event.n_ids; i++) {
        struct bytes value = bytes_of(e->ids[i].value.data, e->ids[i].value.len);
        if (!walk_in_is(value) && !csv_cell_is_among(value, "none|无|暂无|0|guest|"))
            return true;
    }
    return false;
}

/* A masked member may already have the order, without a receipt. It would count twice. */
void csv_receipt_add(struct csv_events *e)
{
    struct bytes receipt = receipt_of(e);
    bool is_nobodys = !csv_names_somebody(e);
    if (receipt.len == 0 || e->out.event.n_ids == EVENT_IDENTITIES_MAX ||
        (is_nobodys && csv_receipt_has_buyer(e)))
        return;
    e->out.is_walk_in = is_nobodys;
    if (e->out.is_walk_in)
        drop_words_for_nobody(e);
    e->ids[e->out.event.n_ids++] =
        (struct oneid_identity){e->map->walk_ins->name, {(const char *)receipt.data, receipt.len}};
}

uint64_t csv_receipt_holder(struct csv_events *e, const struct csv_row *row)
{
    const struct oneid_identity *id = e->map->walk_ins ? csv_events_read_strongest(e, row) : NULL;
    struct identity held = {0};
    if (!id || csv_identity_problem(e->map->schema, id, &e->arena, &held.value))
        return 0;
    held.ns = schema_namespace_by_name(e->map->schema, bytes_of_str(id->ns))->id;
    return identity_digest(held);
}

const struct schema_namespace *csv_receipt_namespace(const struct schema *schema)
{
    for (size_t i = 0; i < schema->n_namespaces; i++) {
        if (schema->namespaces[i].is_walk_in)
            return &schema->namespaces[i];
    }
    return NULL;
}
