"""The part of liboneid that this package uses. A test compares it with the headers."""
import types

import cffi

DECLARATIONS = """
enum oneid_code { ONEID_OK = 0, ONEID_ERR_NOMEM, ONEID_ERR_USAGE, ONEID_ERR_INVALID, ONEID_ERR_SYNTAX,
    ONEID_ERR_NOT_FOUND, ONEID_ERR_TIMEOUT, ONEID_ERR_UNAVAILABLE, ONEID_ERR_BUSY, ONEID_ERR_CANCELLED,
    ONEID_ERR_INTERNAL, ONEID_ERR_TOO_OLD, ONEID_ERR_DENIED, ONEID_ERR_CONFLICT, ONEID_ERR_ERASED,
    ONEID_ERR_SHORT };
enum oneid_type { ONEID_NULL = 1, ONEID_INTEGER, ONEID_REAL, ONEID_TEXT, ONEID_LIST };
enum oneid_log_level { ONEID_LOG_INFO = 1, ONEID_LOG_WARNING };
typedef void (*oneid_log_cb)(void *ctx, enum oneid_log_level level, const char *line);
struct oneid_str {
    const char *data;
    size_t len;
};
struct oneid_identity {
    const char *ns;
    struct oneid_str value;
};
struct oneid_value {
    const char *name;
    enum oneid_type type;
    int64_t integer;
    double real;
    struct oneid_str text;
    const struct oneid_str *list;
    size_t n_list;
};
struct oneid_options {
    size_t size;
    const char *const *routers;
    size_t n_routers;
    uint32_t deadline_ms;
    uint32_t max_in_flight;
    uint32_t retry_ms;
    bool stale_ok;
    const char *key_file;
    const char *const *server_keys;
    const char *trust_file;
    oneid_log_cb log;
    void *log_ctx;
    uint64_t gateway;
};
struct oneid_line {
    const struct oneid_value *fields;
    size_t n_fields;
};
struct oneid_event {
    size_t size;
    struct oneid_str message_id;
    int64_t ts_ms;
    uint32_t order;
    struct oneid_str time;
    struct oneid_str source;
    const struct oneid_identity *ids;
    size_t n_ids;
    const struct oneid_value *traits;
    size_t n_traits;
    const struct oneid_str *tags_add, *tags_remove;
    size_t n_tags_add, n_tags_remove;
    const struct oneid_value *counters;
    size_t n_counters;
    const struct oneid_value *spends;
    size_t n_spends;
    const char *name;
    const struct oneid_value *fields;
    size_t n_fields;
    const struct oneid_str *ignored;
    size_t n_ignored;
    const struct oneid_line *lines;
    size_t n_lines;
    int64_t sent_us;
    const struct oneid_value *traits_remove;
    size_t n_traits_remove;
    const struct oneid_str *traits_replace;
    size_t n_traits_replace;
    const struct oneid_identity *current;
    size_t n_current;
    int64_t sender_ts_ms;
    uint64_t one_id;
    uint64_t keeps_rest;
};
struct oneid_refusal {
    const char *ns, *reason;
};
struct oneid_outcome {
    bool duplicate;
    uint32_t ignored;
    const struct oneid_refusal *const *refused;
    size_t n_refused;
    const char *counter;
    int64_t balance;
};
struct oneid_channel {
    struct oneid_str source;
    int64_t first_ms, last_ms;
};
struct oneid_metric {
    const char *event;
    int64_t count, first_ms, last_ms;
    const struct oneid_value *sums;
    size_t n_sums;
    const struct oneid_value *last_fields;
    size_t n_last_fields;
};
struct oneid_profile {
    uint64_t one_id;
    const struct oneid_identity *ids;
    size_t n_ids;
    const struct oneid_identity *current;
    size_t n_current;
    const struct oneid_value *traits, *counters;
    size_t n_traits, n_counters;
    const struct oneid_str *tags;
    size_t n_tags;
    const struct oneid_channel *const *channels;
    size_t n_channels;
    const struct oneid_metric *const *metrics;
    size_t n_metrics;
    const char *level;
};
struct oneid_history_query {
    size_t size;
    const char *const *events;
    size_t n_events;
    const char *const *excluded;
    size_t n_excluded;
    uint32_t limit;
    bool with_last;
    const char *cursor;
};
enum oneid_history_state { ONEID_HISTORY_OTHER, ONEID_HISTORY_STANDS, ONEID_HISTORY_VOID, ONEID_HISTORY_REFUNDED,
    ONEID_HISTORY_AWAITED };
struct oneid_history_refund {
    struct oneid_str id;
    int64_t ts_ms;
    double amount;
};
struct oneid_history_item {
    const char *event;
    struct oneid_str key;
    int64_t ts_ms;
    struct oneid_str source;
    enum oneid_history_state state;
    bool is_corrected;
    int64_t updated_ms;
    const struct oneid_value *fields;
    size_t n_fields;
    const struct oneid_line *lines;
    size_t n_lines;
    const struct oneid_value *counters, *spends;
    size_t n_counters, n_spends;
    const struct oneid_history_refund *const *refunds;
    size_t n_refunds;
    const char *currency;
    double rate;
};
struct oneid_history_page {
    const struct oneid_history_item *const *items;
    size_t n_items;
    const char *currency;
};
struct oneid_date {
    int year, month, day;
};
struct oneid_lot {
    struct oneid_date last_day;
    int64_t amount;
};
struct oneid_entry {
    bool is_expiry;
    struct oneid_date date;
    int64_t ts_ms, amount;
    struct oneid_str source, message_id;
};
struct oneid_account {
    const char *counter;
    int64_t balance, carried;
    const struct oneid_lot *const *lots;
    size_t n_lots;
    const struct oneid_entry *const *entries;
    size_t n_entries;
};
struct oneid_statement {
    const struct oneid_account *const *accounts;
    size_t n_accounts;
};
struct oneid_sidebar_value {
    struct oneid_value value;
    bool is_boolean;
};
struct oneid_sidebar_history {
    const char *event;
    const struct oneid_history_page *page;
    const char *cursor;
};
struct oneid_sidebar_note {
    const char *name;
    const char *text;
};
struct oneid_sidebar {
    const struct oneid_profile *profile;
    const struct oneid_sidebar_value *const *values;
    size_t n_values;
    bool has_segments;
    const char *const *segments;
    size_t n_segments;
    const struct oneid_sidebar_history *const *histories;
    size_t n_histories;
    const struct oneid_statement *statement;
    const struct oneid_sidebar_note *const *unknown_fields;
    size_t n_unknown_fields;
    const struct oneid_sidebar_note *const *failed_fields;
    size_t n_failed_fields;
    const struct oneid_sidebar_note *const *failed_segments;
    size_t n_failed_segments;
};
struct oneid_call *oneid_get_sidebar(struct oneid_client *c, const struct oneid_identity *id, uint64_t one_id,
    const char *const *fields, size_t n_fields, uint32_t deadline_ms);
const struct oneid_sidebar *oneid_result_sidebar(const struct oneid_result *r);
struct oneid_totals {
    uint64_t count;
    uint64_t population;
    uint64_t in_flight_merges;
    uint64_t catalogue;
};
enum oneid_cause { ONEID_CAUSE_NONE, ONEID_CAUSE_MERGE, ONEID_CAUSE_UNLINK, ONEID_CAUSE_FREE, ONEID_CAUSE_ERASE,
    ONEID_CAUSE_OTHER };
struct oneid_transition {
    uint64_t one_id;
    bool enter;
    int64_t at_ms;
    uint16_t shard;
    uint64_t log_index;
    const struct oneid_identity *ids;
    size_t n_ids;
    enum oneid_cause cause;
    uint64_t from_one_id, to_one_id;
    bool handover;
    const struct oneid_value *values;
    size_t n_values;
    bool is_gone;
};
struct oneid_transitions {
    const struct oneid_transition *const *transitions;
    size_t n_transitions;
};
struct oneid_watch_options {
    size_t size;
    uint32_t limit;
    uint32_t wait_ms;
    bool no_wait;
    const char *const *namespaces;
    size_t n_namespaces;
};
struct oneid_computed_trait {
    struct oneid_str name, measure;
    const char *type;
};
struct oneid_computed_traits {
    uint64_t catalogue;
    const struct oneid_computed_trait *const *traits;
    size_t n_traits;
};
struct oneid_call *oneid_trait_define(struct oneid_client *c, const char *name, const char *measure,
    uint32_t deadline_ms);
struct oneid_call *oneid_trait_drop(struct oneid_client *c, const char *name, uint32_t deadline_ms);
struct oneid_call *oneid_computed_traits(struct oneid_client *c, const char *name, uint32_t deadline_ms);
const struct oneid_computed_traits *oneid_result_computed_traits(const struct oneid_result *r);
struct oneid_row {
    uint64_t one_id;
    const struct oneid_value *values;
};
struct oneid_table {
    const char *const *names;
    size_t n_columns;
    size_t n_keys;
    const struct oneid_row *const *rows;
    size_t n_rows;
    uint64_t n_all;
    bool has_one_ids;
};
struct oneid_report_query {
    size_t size;
    uint32_t limit;
    bool ascending;
    const char *by;
    const char *measures;
    const char *sort;
};
struct oneid_top_query {
    size_t size;
    uint32_t limit;
    bool ascending;
    const char *sort;
    const char *const *fields;
    size_t n_fields;
};
struct oneid_call *oneid_report(struct oneid_client *c, const char *expr, const struct oneid_report_query *query,
    uint32_t deadline_ms);
struct oneid_call *oneid_top(struct oneid_client *c, const char *expr, const struct oneid_top_query *query,
    uint32_t deadline_ms);
struct oneid_call *oneid_segment_sizes(struct oneid_client *c, const char *name, uint32_t days, uint32_t deadline_ms);
struct oneid_call *oneid_activity(struct oneid_client *c, uint32_t days, uint32_t deadline_ms);
struct oneid_members {
    const uint64_t *one_ids;
    size_t n_one_ids;
};
struct oneid_call *oneid_list(struct oneid_client *c, const char *expr, const char *cursor, uint32_t limit,
    uint32_t deadline_ms);
const struct oneid_members *oneid_result_members(const struct oneid_result *r);
const struct oneid_table *oneid_result_table(const struct oneid_result *r);
const char *oneid_cause_name(enum oneid_cause cause);
struct oneid_call *oneid_watch(struct oneid_client *c, const char *segment, const char *cursor,
    const struct oneid_watch_options *options, uint32_t deadline_ms);
struct oneid_call *oneid_watch_fields(struct oneid_client *c, const char *const *fields, size_t n_fields,
    const char *cursor, const struct oneid_watch_options *options, uint32_t deadline_ms);
const struct oneid_transitions *oneid_result_transitions(const struct oneid_result *r);
bool oneid_is_retryable(enum oneid_code code);
const char *oneid_error_text(void);
enum oneid_code oneid_open(const struct oneid_options *options, struct oneid_client **out);
enum oneid_code oneid_close(struct oneid_client *c);
struct oneid_result *oneid_wait(struct oneid_call *call);
struct oneid_call *oneid_ping(struct oneid_client *c, uint32_t deadline_ms);
struct oneid_call *oneid_ingest(struct oneid_client *c, const struct oneid_event *e, uint32_t deadline_ms);
struct oneid_call *oneid_get(struct oneid_client *c, const struct oneid_identity *id, uint64_t one_id,
    uint32_t deadline_ms);
struct oneid_call *oneid_history(struct oneid_client *c, const struct oneid_identity *id, uint64_t one_id,
    const struct oneid_history_query *query, uint32_t deadline_ms);
struct oneid_call *oneid_count(struct oneid_client *c, const char *expr, uint32_t deadline_ms);
enum oneid_code oneid_result_code(const struct oneid_result *r);
const char *oneid_result_text(const struct oneid_result *r);
uint64_t oneid_result_one_id(const struct oneid_result *r);
bool oneid_result_is_partial(const struct oneid_result *r);
const char *oneid_result_note(const struct oneid_result *r, size_t i);
const struct oneid_outcome *oneid_result_outcome(const struct oneid_result *r);
const struct oneid_event *oneid_result_event(const struct oneid_result *r);
const struct oneid_profile *oneid_result_profile(const struct oneid_result *r);
const struct oneid_history_page *oneid_result_history(const struct oneid_result *r);
const char *oneid_result_cursor(const struct oneid_result *r);
const struct oneid_totals *oneid_result_totals(const struct oneid_result *r);
void oneid_result_free(struct oneid_result *r);
"""

ffi = cffi.FFI()
ffi.cdef(DECLARATIONS)
try:
    _library = ffi.dlopen("liboneid.so.0.2")
except OSError as error:
    raise OSError("the Python package oneid needs the C library liboneid.so.0.2, which cannot be loaded. Install the "
                  "package liboneid0.2, or run `cmake --install` and `ldconfig`, or put the library's folder into "
                  "LD_LIBRARY_PATH") from error

# cffi resolves names on first use, under a lock that a forked child could inherit locked. So resolve them all now.
# The library of an earlier release lacks some.
lib = types.SimpleNamespace(**{name: getattr(_library, name) for name in dir(_library) if hasattr(_library, name)})
ARRAYS = {name: ffi.typeof(f"struct oneid_{name}[]")
          for name in ("str", "identity", "value", "line", "options", "event", "history_query", "watch_options",
                       "report_query", "top_query", "client *")}
ARRAYS.update({name: ffi.typeof(f"{name}[]") for name in ("char", "char *")})
CODES = {number: name.removeprefix("ONEID_ERR_") for number, name in ffi.typeof("enum oneid_code").elements.items()}
STATES = {number: name.removeprefix("ONEID_HISTORY_").lower()
          for number, name in ffi.typeof("enum oneid_history_state").elements.items()}
