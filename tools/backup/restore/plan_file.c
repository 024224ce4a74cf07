/* The URL stands outside the seal: the archive may have another path on another machine. */
#include <restore/plan.h>

#include <base/alloc.h>
#include <base/hash.h>
#include <base/whole_file.h>
#include <cluster/generation.h>
#include <cluster/rules.h>
#include <proto/generated.h>
#include <restore/layout.h>

#include <errno.h>
#include <stdlib.h>

static const char FIRST_LINE[] = "oneid restore plan 1\n", SEALED_NAME[] = "plan";

enum error_code plan_save(const struct plan *p, const struct work *w, const char *url,
                          const char *path, struct error *err)
{
    struct whole_file file = {0};
    enum error_code rc = whole_file_open(&file, path, 0600, err);
    if (rc != ERR_OK)
        return rc;
    struct buf packed = {0}, sealed = {0};
    char *absolute = realpath(url, NULL);
    generated_pack(&p->message->base, &packed);
    archive_seal(w->archive, SEALED_NAME, buf_bytes(&packed), &sealed);
    (void)fprintf(file.out, "%s%s\n", FIRST_LINE, absolute ? absolute : url);
    (void)fwrite(sealed.data, 1, sealed.len, file.out);
    free(absolute);
    buf_free(&packed);
    buf_free(&sealed);
    return whole_file_keep(&file, err);
}

/* Leaves the file behind the two lines. NULL: it has none. */
static FILE *open_plan(const char *path, struct work_path *url)
{
    FILE *in = fopen(path, "rbe");
    if (in && fgets(url->text, sizeof url->text, in) && strcmp(url->text, FIRST_LINE) == 0 &&
        fgets(url->text, sizeof url->text, in)) {
        url->text[strcspn(url->text, "\n")] = '\0';
        return in;
    }
    if (in)
        (void)fclose(in);
    return NULL;
}

bool plan_read_url(const char *path, struct work_path *url)
{
    FILE *in = open_plan(path, url);
    if (in)
        (void)fclose(in);
    return in != NULL;
}

static enum error_code read_sealed(const char *path, struct buf *out, struct error *err)
{
    struct work_path url;
    char piece[BUFSIZ];
    FILE *in = open_plan(path, &url);
    for (size_t n; in && (n = fread(piece, 1, sizeof piece, in)) > 0;)
        buf_put(out, piece, n);
    enum error_code rc =
        in && !ferror(in) ? ERR_OK : error_set_sys(err, ERR_IO, errno, "cannot read it");
    if (in)
        (void)fclose(in);
    return rc;
}

static enum error_code check(struct plan *p, const struct work *w, struct error *err)
{
    if (p->message->archive != archive_id(w->archive))
        return error_set(err, ERR_MISMATCH, "it was made from another archive");
    if (p->message->rules < RULES_SERVED)
        return error_set(err, ERR_MISMATCH, "an earlier release made it; make a new plan");
    enum error_code rc = rules_check(p->message->rules, "the plan", err);
    if (rc == ERR_OK)
        rc = cluster_map_decode(bytes_of_binary(p->message->map), &p->map, err);
    if (rc != ERR_OK)
        return rc;
    struct cluster_map *own = alloc_or_abort(sizeof *own);
    struct cluster_config planned = *w->config;
    planned.n_replicas = p->map.n_replicas;
    layout_place(&p->map, &planned, generation_of_epoch(p->map.epoch), own);
    if (cluster_map_digest(own) != cluster_map_digest(&p->map) ||
        layout_check(&p->map, w->config, NULL) != ERR_OK ||
        (p->message->resharding && p->message->resharding->n_digests != p->map.n_shards))
        rc = error_set(err, ERR_MISMATCH,
                       "it was made for other nodes, addresses or shards than %s has; use the "
                       "same cluster file on all machines",
                       w->config->path);
    free(own);
    return rc;
}

enum error_code plan_load(struct plan *p, const struct work *w, const char *path, struct error *err)
{
    struct buf sealed = {0}, packed = {0};
    enum error_code rc = read_sealed(path, &sealed, err);
    if (rc == ERR_OK)
        rc = archive_unseal(w->archive, SEALED_NAME, buf_bytes(&sealed), &packed, err);
    if (rc == ERR_OK) {
        p->digest = hash64(buf_bytes(&packed));
        p->message =
            generated_unpack(&oneid__restore__plan__descriptor, buf_bytes(&packed), &p->arena, err);
        rc = p->message ? check(p, w, err) : err->code;
    }
    buf_free(&sealed);
    buf_free(&packed);
    if (rc != ERR_OK)
        return error_wrap(err, "the plan %s", path);
    return plan_read_line(p, w, (int64_t)p->message->chosen - 1, err);
}
