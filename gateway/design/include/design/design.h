/* The handlers of docs/reference/routes.md. */
#ifndef DESIGN_DESIGN_H
#define DESIGN_DESIGN_H

#include <http/exchange.h>

void design_schema_preview(struct exchange *x);
void design_schema_programme(struct exchange *x);
void design_schema_put(struct exchange *x);
void design_schema_version(struct exchange *x);

void design_labels_get(struct exchange *x);
void design_labels_put(struct exchange *x);

void design_reports_list(struct exchange *x);
void design_report_get(struct exchange *x);
void design_report_put(struct exchange *x);
void design_report_drop(struct exchange *x);

#endif
