#include "cluster_facts.h"

#include <base/hash.h>
#include <cluster/generation.h>
#include <oneid/admin.h>
#include <oneid/report.h>

#include <stdlib.h>

enum { REPORT_MS = 60000 };

enum error_code cluster_facts_check(const struct oneid_result *r, struct error *err)
{
    enum oneid_code code = oneid_result_code(r);
    const char *why = oneid_result_text(r);
    if (code == ONEID_OK)
        return ERR_OK;
    return error_set(err, code == ONEID_ERR_DENIED ? ERR_DENIED : ERR_UNAVAILABLE,
                     "the cluster: %s", why[0] ? why : oneid_code_text(code));
}

static enum error_code take_schema(struct cluster_facts *f, const struct oneid_schema *live,
                                   struct error *err)
{
    struct bytes text = bytes_of_str(live->text);
    struct schema_version *fresh;
    if (f->schema && hash64(text) == f->schema_hash)
        return ERR_OK;
    if (schema_version_open(live->version, text, &fresh, err) != ERR_OK)
        return err->code;
    schema_version_drop(f->schema);
    f->schema = fresh;
    f->schema_hash = hash64(text);
    return ERR_OK;
}

enum error_code cluster_facts_read(struct cluster_facts *f, struct oneid_client *c,
                                   struct error *err)
{
    struct oneid_result *r = oneid_wait(oneid_nodes(c, false, 0));
    enum error_code rc = cluster_facts_check(r, err);
    if (rc == ERR_OK) {
        f->generation = generation_of_epoch(oneid_result_map(r)->epoch);
        oneid_result_free(r);
        r = oneid_wait(oneid_schema_get(c, 0));
        rc = cluster_facts_check(r, err);
    }
    if (rc == ERR_OK)
        rc = take_schema(f, oneid_result_schema(r), err);
    oneid_result_free(r);
    return rc;
}

enum error_code cluster_facts_admit(const struct cluster_facts *f, struct error *err)
{
    if (generation_is_rehearsal(f->generation))
        return error_set(err, ERR_CONFLICT,
                         CODED(sql_feed_in_rehearsal,
                               "the cluster is a rehearsal, which leaves the database alone"));
    return ERR_OK;
}

bool cluster_facts_measure(struct oneid_client *c, const char *of, const char *measure, double *out)
{
    const struct oneid_report_query query = {.size = sizeof query, .of = of, .measures = measure};
    struct oneid_result *r = oneid_wait(oneid_report(c, "true", &query, REPORT_MS));
    const struct oneid_table *table = oneid_result_table(r);
    const struct oneid_value *v = table && table->n_rows > 0 ? table->rows[0]->values : NULL;
    const bool has_number = v && v->type != ONEID_NULL;
    if (has_number)
        *out = v->type == ONEID_INTEGER ? (double)v->integer : strtod(v->text.data, NULL);
    oneid_result_free(r);
    return has_number;
}
