/* For the preview of an undo: the steps and exits of automations that the import has caused, and
 * that stay (docs/internals/undo.md). */
#ifndef PROFILES_GIFTS_H
#define PROFILES_GIFTS_H

#include "machine_internal.h"

#include <proto/imports.h>

/* The automations that one page has met. Zero it to start. */
struct gifts {
    struct arena arena;
    struct gifts_automation *first;
};

/* Adds a person to `out`. `m` has undone `import` for them, and their view is loaded. */
void gifts_count(struct gifts *g, struct machine *m, const struct profile *p, uint32_t import,
                 Oneid__V1__UndoFigures *out);
void gifts_close(struct gifts *g);

#endif
