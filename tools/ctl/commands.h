/* The commands. Each returns the exit status. */
#ifndef CTL_COMMANDS_H
#define CTL_COMMANDS_H

#include "options.h"

int run_init(const struct options *o);
int run_up(const struct options *o);
int run_down(const struct options *o);
int run_ps(const struct options *o);
int run_ping(const struct options *o);
int run_status(const struct options *o);
int run_live_top(const struct options *o);
int run_stats(const struct options *o);
int run_import(const struct options *o);
int run_imports(const struct options *o);
int run_consent(const struct options *o);
int run_points(const struct options *o);
int run_history(const struct options *o);
int run_get(const struct options *o);
int run_why(const struct options *o);
int run_graph(const struct options *o);
int run_unlink(const struct options *o);
int run_link(const struct options *o);
int run_free(const struct options *o);
int run_erase(const struct options *o);
int run_erased(const struct options *o);
int run_count(const struct options *o);
int run_list(const struct options *o);
int run_list_or_top(const struct options *o);
int run_report(const struct options *o);
int run_activity(const struct options *o);
int run_breakdown(const struct options *o);
int run_export(const struct options *o);
int run_update(const struct options *o);
int run_segment(const struct options *o);
int run_trait(const struct options *o);
int run_automation(const struct options *o);
int run_watch(const struct options *o);
int run_webhook(const struct options *o);
int run_audit(const struct options *o);
int run_refused(const struct options *o);
int run_ignored(const struct options *o);
int run_check(const struct options *o);
int run_fix(const struct options *o);
int run_support_bundle(const struct options *o);
int run_leader(const struct options *o);
int run_node(const struct options *o);
int run_rebalance(const struct options *o);
int run_shard(const struct options *o);
int run_schema(const struct options *o);
int run_hash(const struct options *o);
int run_upgrade(const struct options *o);
int run_resume(const struct options *o);
int run_config(const struct options *o);
int run_account(const struct options *o);
int run_key(const struct options *o);
int run_keygen(const struct options *o);
int run_directory(const struct options *o);
int run_source_key(const struct options *o);

#endif
