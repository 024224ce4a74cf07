#include "memory_parts.h"

#include <base/heap.h>
#include <base/order.h>
#include <base/ram.h>
#include <metrics/metrics.h>

/* @metric oneid_node_memory_bytes (part): See [the
 * parts](docs/reference/configuration.md#memory-usage). */
static const char NAME[] = "oneid_node_memory_bytes";

static uint64_t show_part(struct buf *out, const char *label, uint64_t bytes)
{
    metrics_value(out, NAME, label, bytes);
    return bytes;
}

/* Memory that is allocated but untouched counts as used, and is not held. */
void memory_parts_show(const struct memory_parts *parts, struct buf *out)
{
    uint64_t held = ram_anonymous_bytes(""), freed = excess_u64(held, heap_used_bytes()), known = 0;
    metrics_family(out, NAME, METRIC_GAUGE, "Memory without mapped files, by what holds it");
    known += show_part(out, "part=\"memtables\"", parts->memtables);
    known += show_part(out, "part=\"index\"", parts->index);
    known += show_part(out, "part=\"row_tables\"", parts->row_tables);
    known += show_part(out, "part=\"write_buffers\"", parts->write_buffers);
    known += show_part(out, "part=\"log_entries\"", parts->log_entries);
    known += show_part(out, "part=\"queues\"", parts->queues);
    known += show_part(out, "part=\"other\"", excess_u64(held - freed, known));
    (void)show_part(out, "part=\"free\"", excess_u64(held, known));
}
