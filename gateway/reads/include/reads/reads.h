/* The handlers of the routes that read (docs/reference/http.md). */
#ifndef READS_READS_H
#define READS_READS_H

#include <http/exchange.h>

/* --- profiles.c --- */
/* Of the path's {key}, or without one of the body's. */
void reads_profile(struct exchange *x);
void reads_history(struct exchange *x);
void reads_consent(struct exchange *x);
/* Segment's Profile API. */
void reads_traits(struct exchange *x);
void reads_external_ids(struct exchange *x);
void reads_events(struct exchange *x);
void reads_metadata(struct exchange *x);
void reads_links(struct exchange *x);

/* --- checkout.c --- */
/* Without `fields`, it is lines_post. */
void reads_checkout(struct exchange *x);

/* --- segments.c --- */
void reads_count(struct exchange *x);
void reads_list(struct exchange *x);
void reads_breakdown(struct exchange *x);
void reads_overlap(struct exchange *x);
/* The saved segment {name}, or without one all. */
void reads_saved(struct exchange *x);
void reads_define(struct exchange *x);
void reads_drop(struct exchange *x);

/* --- uses.c --- */
void reads_uses(struct exchange *x);

/* --- computed.c --- */
/* The computed trait {name}, or without one all. */
void reads_computed(struct exchange *x);
void reads_computed_define(struct exchange *x);
void reads_computed_drop(struct exchange *x);

/* --- automations.c --- */
void reads_automations(struct exchange *x);
/* Of the automation {name}. */
void reads_automation(struct exchange *x);
void reads_automation_define(struct exchange *x);
void reads_automation_pause(struct exchange *x);
void reads_automation_resume(struct exchange *x);
void reads_automation_drop(struct exchange *x);

/* --- campaigns.c --- */
void reads_campaigns(struct exchange *x);
/* Of the campaign or the automation {name}. */
void reads_campaign(struct exchange *x);
void reads_campaign_results(struct exchange *x);
void reads_campaign_define(struct exchange *x);
void reads_campaign_pause(struct exchange *x);
void reads_campaign_resume(struct exchange *x);
void reads_campaign_end(struct exchange *x);
void reads_campaign_drop(struct exchange *x);
void reads_automation_results(struct exchange *x);
void reads_automation_end(struct exchange *x);

/* --- reports.c --- */
void reads_report(struct exchange *x);
void reads_top(struct exchange *x);
void reads_sizes(struct exchange *x);
void reads_activity(struct exchange *x);

/* --- tables.c --- */
void reads_tables(struct exchange *x);
/* Of the table {table}. */
void reads_table_write(struct exchange *x);
void reads_table_read(struct exchange *x);
void reads_table_rows(struct exchange *x);
void reads_table_export(struct exchange *x);
void reads_names(struct exchange *x);

/* --- coupons.c --- */
void reads_coupons(struct exchange *x);

/* --- coupon_kinds.c --- */
void reads_coupon_kinds(struct exchange *x);
void reads_coupon_kind(struct exchange *x);
void reads_coupon_kind_define(struct exchange *x);
void reads_coupon_kind_end(struct exchange *x);

/* --- models.c: the path says whether they are predictions or recommenders --- */
void reads_models(struct exchange *x);
void reads_model(struct exchange *x);
void reads_model_define(struct exchange *x);
void reads_model_delete(struct exchange *x);
void reads_model_train(struct exchange *x);
void reads_model_accept(struct exchange *x);

/* --- schema.c --- */
void reads_schema(struct exchange *x);
void reads_schema_history(struct exchange *x);

/* --- sales.c --- */
void reads_coupon_report(struct exchange *x);
void reads_my_sales(struct exchange *x);
/* GET /v1/tasks */
void reads_tasks(struct exchange *x);

/* --- refused.c --- */
void reads_ignored(struct exchange *x);
void reads_refused(struct exchange *x);
void reads_shared_keys(struct exchange *x);

/* --- imports.c --- */
void reads_imports(struct exchange *x);
/* Of the import {id}. */
void reads_import(struct exchange *x);
void reads_undo_preview(struct exchange *x);
void reads_undo(struct exchange *x);

/* --- export.c --- */
void reads_export(struct exchange *x);
void reads_points_report(struct exchange *x);
extern const struct module EXPORT_MODULE;

/* --- openapi.c --- */
void reads_openapi(struct exchange *x);

#endif
