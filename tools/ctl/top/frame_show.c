/* A frame of `top` as text and as JSON. */
#include "frame.h"

#include <base/iso_time.h>
#include <base/order.h>
#include <health/amounts.h>
#include <health/tasks.h>

#include <ctype.h>
#include <math.h>
#include <stdarg.h>

enum {
    LINE_BYTES = 256,
    BAR_COLUMNS = 20,
    TABLE_HEAD_LINES = 2 /* an empty one, and the titles */
};

struct page {
    struct buf *out;
    size_t columns, lines_left;
};

__attribute__((format(printf, 2, 3))) static void line(struct page *p, const char *fmt, ...)
{
    char text[LINE_BYTES];
    va_list args;
    if (p->lines_left == 0)
        return;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    for (size_t i = 0; text[i] && i < p->columns; i++)
        buf_put_u8(p->out, text[i] >= ' ' && text[i] <= '~' ? (uint8_t)text[i] : '?');
    buf_put_u8(p->out, '\n');
    p->lines_left--;
}

static void gap(struct page *p)
{
    line(p, "%s", "");
}

/* At most six characters. */
static struct amount figure(double x)
{
    struct amount a = {"-"};
    if (x >= 1e5)
        (void)snprintf(a.text, sizeof a.text, x >= 1e7 ? "%.0fM" : "%.0fk",
                       x / (x >= 1e7 ? 1e6 : 1e3));
    else if (!isnan(x))
        (void)snprintf(a.text, sizeof a.text, "%.*f", x > 0 && x < 10, x);
    return a;
}

static struct amount millis(double ms)
{
    struct amount a = figure(ms);
    if (ms < 1)
        (void)snprintf(a.text, sizeof a.text, "%.2f", ms);
    return a;
}

/* --- text --- */

static void show_head(struct page *p, const struct top_frame *f)
{
    line(p, "%s   routers %zu/%zu   nodes %zu/%zu   shards %zu/%zu",
         iso_time_stamp(f->time_ms, ISO_SECONDS).text, f->routers_up, f->n_routers, f->nodes_up,
         f->n_nodes, f->shards_led, f->shards_all);
    if (f->silence)
        line(p, "no router answers: %s", f->silence);
    if (f->n_traffic > 0) {
        gap(p);
        line(p, "%-8s %10s %9s %8s %8s", "KIND", "REQUESTS/S", "ERRORS/S", "P50 MS", "P99 MS");
    }
    for (const struct top_traffic *t = f->traffic; t < f->traffic + f->n_traffic; t++)
        line(p, "%-8s %10s %9s %8s %8s", t->kind, figure(t->requests).text, figure(t->errors).text,
             millis(t->p50_ms).text, millis(t->p99_ms).text);
}

static void show_task(struct page *p, const struct top_task *t)
{
    char what[64], bar[BAR_COLUMNS + 1] = "";
    task_describe(t->task, what, sizeof what);
    for (size_t i = 0; i < BAR_COLUMNS; i++)
        bar[i] = (double)(i + 1) <= t->progress.share * BAR_COLUMNS ? '#' : '.';
    gap(p);
    line(p, "task %u: %s", t->task->id, what);
    if (t->task->state == ONEID_TASK_RUNNING)
        line(p, "  [%s] %s", bar, task_progress_figures(&t->progress).text);
    line(p, "  %s", task_step_text(&t->progress).text);
}

/* Of `n` rows, those that fit into `lines` beside a line that counts the rest. */
static size_t rows_in(size_t n, size_t rows, size_t lines)
{
    size_t most = rows ? min_u64(n, rows) : n;
    return most + (most < n) <= lines ? most : lines - (lines > 0);
}

static void show_node(struct page *p, const struct top_node *t)
{
    const struct oneid_node *n = t->report;
    if (!n) {
        line(p, "%-5u %s", t->node, t->state);
        return;
    }
    line(p, "%-5u %-10s %4u/%-4zu %8s %7s %8s %8s %8s %8s", t->node, t->state, t->leads,
         n->n_replicas, figure(t->events).text, figure(t->reads).text, amount_bytes(t->memory).text,
         amount_bytes(t->bytes).text, n->disk_total ? amount_bytes(n->disk_free).text : "-",
         t->fetch_rate ? amount_bytes(t->fetch_rate).text : "-");
}

static void show_nodes(struct page *p, const struct top_frame *f, size_t n)
{
    gap(p);
    line(p, "%-5s %-10s %9s %8s %7s %8s %8s %8s %8s", "NODE", "STATE", "LEADS/HAS", "EVENTS/S",
         "READS/S", "MEMORY", "SIZE", "FREE", "FETCH/S");
    for (size_t i = 0; i < n; i++)
        show_node(p, &f->nodes[i]);
    if (n < f->n_nodes)
        line(p, "and %zu more", f->n_nodes - n);
}

static void show_shard(struct page *p, const struct top_shard *s)
{
    const struct oneid_replica *r = s->report;
    char leader[8] = "-";
    if (!r) {
        line(p, "%-5u %s", s->shard, s->state);
        return;
    }
    if (s->leader)
        (void)snprintf(leader, sizeof leader, "%u", s->leader);
    line(p, "%-5u %-10s %9s %8s %7s %8llu %8s %6u/%u %8llu", s->shard, s->state, leader,
         figure(s->events).text, figure(s->reads).text, (unsigned long long)r->profiles,
         amount_bytes(r->disk_bytes + r->memtable_bytes).text, s->voters_up, s->voters,
         (unsigned long long)s->lag);
}

static void show_shards(struct page *p, const struct top_frame *f, size_t n)
{
    gap(p);
    line(p, "%-5s %-10s %9s %8s %7s %8s %8s %8s %8s", "SHARD", "STATE", "LEADER", "EVENTS/S",
         "READS/S", "MEMBERS", "SIZE", "VOTERS", "LAG");
    for (size_t i = 0; i < n; i++)
        show_shard(p, &f->shards[i]);
    if (n < f->n_shards)
        line(p, "and %zu more", f->n_shards - n);
}

/* Each table gets half of the lines, and those that the other does not need. */
void top_frame_show(const struct top_frame *f, struct top_size size, struct buf *out)
{
    struct page p = {out, size.columns ? size.columns : SIZE_MAX,
                     size.lines ? size.lines : SIZE_MAX};
    show_head(&p, f);
    for (size_t i = 0; i < f->n_tasks; i++)
        show_task(&p, &f->tasks[i]);
    if (f->n_nodes == 0)
        return;
    size_t lines = p.lines_left - min_u64(p.lines_left, 2 * (size_t)TABLE_HEAD_LINES);
    size_t n = rows_in(f->n_nodes, size.rows, lines - min_u64(lines / 2, f->n_shards));
    show_nodes(&p, f, n);
    lines -= min_u64(lines, n + (n < f->n_nodes));
    show_shards(&p, f, rows_in(f->n_shards, size.rows, lines));
}

/* --- JSON --- */

static void emit_figure(struct emit *e, const char *key, double x)
{
    char text[32];
    if (isnan(x))
        emit_null(e, key);
    else if (snprintf(text, sizeof text, "%.3f", x) < (int)sizeof text)
        emit_digits(e, key, bytes_of_str(text));
}

static void emit_traffic(struct emit *e, const struct top_traffic *t)
{
    emit_object(e, t->kind);
    emit_figure(e, "requests_per_s", t->requests);
    emit_figure(e, "errors_per_s", t->errors);
    emit_figure(e, "p50_ms", t->p50_ms);
    emit_figure(e, "p99_ms", t->p99_ms);
    emit_end(e);
}

/* "NO LEADER" becomes "no_leader". */
static void emit_state(struct emit *e, const char *state)
{
    char name[16] = "";
    for (size_t i = 0; state[i] && i + 1 < sizeof name; i++)
        name[i] = (char)(state[i] == ' ' ? '_' : tolower((unsigned char)state[i]));
    emit_string(e, "state", name);
}

static void emit_node(struct emit *e, const struct top_node *t)
{
    emit_object(e, NULL);
    emit_unsigned(e, "node", t->node);
    emit_state(e, t->state);
    emit_figure(e, "events_per_s", t->events);
    emit_figure(e, "reads_per_s", t->reads);
    if (t->report) {
        emit_unsigned(e, "leads", t->leads);
        emit_unsigned(e, "replicas", t->report->n_replicas);
        emit_unsigned(e, "memory", t->memory);
        emit_unsigned(e, "bytes", t->bytes);
        emit_unsigned(e, "disk_free", t->report->disk_free);
        emit_unsigned(e, "fetched_per_s", t->fetch_rate);
    }
    emit_end(e);
}

static void emit_shard(struct emit *e, const struct top_shard *s)
{
    emit_object(e, NULL);
    emit_unsigned(e, "shard", s->shard);
    emit_state(e, s->state);
    if (s->leader)
        emit_unsigned(e, "leader", s->leader);
    else
        emit_null(e, "leader");
    emit_figure(e, "events_per_s", s->events);
    emit_figure(e, "reads_per_s", s->reads);
    if (s->report) {
        emit_unsigned(e, "members", s->report->profiles);
        emit_unsigned(e, "bytes", s->report->disk_bytes + s->report->memtable_bytes);
        emit_unsigned(e, "voters", s->voters);
        emit_unsigned(e, "voters_up", s->voters_up);
        emit_unsigned(e, "lag", s->lag);
    }
    emit_end(e);
}

static void emit_task(struct emit *e, const struct top_task *t)
{
    emit_object(e, NULL);
    node_emit_task(e, t->task);
    task_progress_emit(e, t->task, &t->progress);
    emit_end(e);
}

void top_frame_emit(const struct top_frame *f, size_t rows, struct emit *e)
{
    emit_object(e, NULL);
    emit_integer(e, "ts", f->time_ms);
    emit_unsigned(e, "routers", f->n_routers);
    emit_unsigned(e, "routers_up", f->routers_up);
    emit_object(e, "traffic");
    for (size_t i = 0; i < f->n_traffic; i++)
        emit_traffic(e, &f->traffic[i]);
    emit_end(e);
    emit_array(e, "tasks");
    for (size_t i = 0; i < f->n_tasks; i++)
        emit_task(e, &f->tasks[i]);
    emit_end(e);
    emit_array(e, "nodes");
    for (size_t i = 0; i < rows_in(f->n_nodes, rows, SIZE_MAX); i++)
        emit_node(e, &f->nodes[i]);
    emit_end(e);
    emit_array(e, "shards");
    for (size_t i = 0; i < rows_in(f->n_shards, rows, SIZE_MAX); i++)
        emit_shard(e, &f->shards[i]);
    emit_end(e);
    emit_end(e);
}
