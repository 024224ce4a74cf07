/* The JSON of schema edits, labels and saved reports (docs/reference/routes.md). Results live
 * in the given arena, and a NUL follows each text. Errors are ERR_INVALID, ERR_TOO_LARGE and
 * ERR_NOMEM. */
#ifndef FORMATS_DESIGN_H
#define FORMATS_DESIGN_H

#include <base/arena.h>
#include <base/emit.h>
#include <base/error.h>

/* Exactly one of `text`, `addition`, `set` and `version` is given. */
struct design_edit {
    struct bytes text, addition, set;
    struct bytes sample; /* JSON; empty: none */
    uint32_t version;
    uint32_t replaces; /* 0: not given */
    bool convert, counts_moves, leaves_out, lets_in;
};
enum error_code design_read_edit(struct bytes body, struct arena *arena, struct design_edit *out,
                                 struct error *err);

struct design_report {
    struct bytes json; /* compact */
    const char *expr;  /* its audience */
};
enum error_code design_read_report(struct bytes body, struct arena *arena,
                                   struct design_report *out, struct error *err);
/* `json` is that of a design_report. It is not parsed, so a list may ask this of every report. */
bool design_report_is_pinned(struct bytes json);

/* `labels` is one object, such as {"gender.female":{"zh":"女"}}; empty: there are none. `body` is
 * that of PUT /v1/labels. ERR_CONFLICT: a label is not as its `replaces` says. */
enum error_code design_change_labels(struct bytes labels, struct bytes body, struct arena *arena,
                                     struct bytes *out, struct error *err);
typedef bool (*design_label_cb)(void *ctx, const char *key);
/* Adds those that `is_shown` accepts to an open object. */
void design_emit_labels(struct emit *e, struct bytes labels, design_label_cb is_shown, void *ctx);

#endif
