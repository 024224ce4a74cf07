/* The rows of an export as JSON lines, or as CSV by RFC 4180 (docs/reference/cli.md, "Exports"). */
#ifndef FORMATS_EXPORT_H
#define FORMATS_EXPORT_H

#include <base/error.h>
#include <formats/names.h>
#include <oneid/segments.h>

enum { EXPORT_NAMESPACES_MAX = 16 };

struct export_plan {
    struct names fields; /* without one_id */
    struct names ids;    /* namespaces */
    const char *consent; /* that each member must have; NULL: none */
    bool csv;
    bool is_raw;    /* CSV: formulas are not escaped */
    bool for_excel; /* CSV: text that Excel would take for a number is marked, too */
    bool has_mark, is_gbk;
};

/* As the user has given them. */
struct export_form {
    const char *format, *encoding; /* may be NULL */
    bool raw, excel, bom;
};

/* Sets all but the names. Without a format, the other options ask for CSV. ERR_USAGE begins with
 * the option's name. */
enum error_code export_set_form(struct export_plan *plan, const struct export_form *form,
                                struct error *err);

/* Requires a consent, unless it is NULL, and narrows `*expr` to those who have it. The new text
 * lies in `arena`. ERR_USAGE begins with the option's name. ERR_NOMEM. */
enum error_code export_set_consent(struct export_plan *plan, const char *consent, const char **expr,
                                   struct arena *arena, struct error *err);

/* One member's identities in one namespace. */
struct export_id_list {
    struct oneid_str *values;
    size_t n;
    bool has_current; /* that is the first one */
};

/* Fills a row's zeroed lists, one for each namespace of the plan, with copies in `arena`. False:
 * out of memory. */
bool export_take_ids(struct export_id_list *lists, const struct export_plan *plan,
                     const struct oneid_profile *p, struct arena *arena);

/* Must each member's profile be read before a page is written? A listing has no identities. And it
 * shows a member that has merged away as it was, without the other side's withdrawal. */
bool export_reads_members(const struct export_plan *plan);
/* Returns the page without the members who lack the plan's consent, and moves `lists` to match.
 * `found` has the rows whose profiles have it, and NULL for the others. The result borrows it. */
struct oneid_rows export_keep_consenting(const struct export_plan *plan,
                                         const struct oneid_rows *page,
                                         const struct oneid_row **found,
                                         struct export_id_list *lists);

/* Appends one cell of CSV, in UTF-8. */
void export_put_value(struct buf *out, const struct export_plan *plan, const struct oneid_value *v);

/* These append to `out`. `lists` has those of all rows; NULL if the plan has no namespaces. */
void export_write_head(struct buf *out, const struct export_plan *plan);
void export_write_page(struct buf *out, const struct export_plan *plan,
                       const struct oneid_rows *page, const struct export_id_list *lists);

#endif
