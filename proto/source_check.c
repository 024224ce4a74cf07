#include <proto/source_check.h>

#include <cluster/adjustment.h>
#include <cluster/terms.h>
#include <proto/grant.h>
#include <proto/reason.h>
#include <segment/within.h>

static struct bytes assigned(const void *lines, const struct schema_trait *trait)
{
    struct bytes value;
    return terms_find(lines, trait->name, &value) ? value : bytes_of(NULL, 0);
}

static enum error_code check_assign(const char *lines, const struct schema *schema,
                                    struct error *err)
{
    for (struct bytes name, value; terms_next(&lines, &name, &value);) {
        const struct schema_trait *t = schema_trait_by_name(schema, name);
        if (!t || t->merge != MERGE_LATEST || (t->type != TRAIT_ENUM && t->type != TRAIT_STRING))
            return error_set(
                err, ERR_INVALID,
                CODED(bad_assign,
                      "assign: expected an enum or string trait with merge: latest, found '%.*s'"),
                (int)name.len, (const char *)name.data);
    }
    return ERR_OK;
}

static enum error_code check_inside(const char *assign, const struct grant *grant,
                                    const struct schema *schema, struct error *err)
{
    if (!assign || !*assign || within_accepts(grant_within(grant), schema, assigned, NULL, assign))
        return ERR_OK;
    return error_set(err, ERR_INVALID,
                     "assign: expected values that satisfy the scope, or enrolled people would be "
                     "outside it");
}

enum error_code source_check_daily(const char *lines, const struct schema *schema,
                                   struct error *err)
{
    for (struct bytes name, value; terms_next(&lines, &name, &value);) {
        const struct schema_trait *t = schema_trait_by_name(schema, name);
        if (!(t && t->type == TRAIT_COUNTER) && terms_is_counter(name) &&
            !bytes_equal(name, bytes_of_str(REASON_CLAIM)) &&
            !bytes_equal(name, bytes_of_str(REASON_REDEEM)) &&
            !bytes_equal(name, bytes_of_str(ALLOWANCE_COUPONS)) &&
            !bytes_equal(name, bytes_of_str(ADJUSTMENT_GRANTS)))
            return error_set(
                err, ERR_INVALID,
                CODED(bad_daily_allowance,
                      "daily: expected a counter, enrol, claim, reveal or people, found '%.*s'"),
                (int)name.len, (const char *)name.data);
    }
    return ERR_OK;
}

static enum error_code check_budget(const char *lines, const struct schema *schema,
                                    struct error *err)
{
    for (struct bytes name, value; terms_next(&lines, &name, &value);) {
        const struct schema_trait *t = schema_trait_by_name(schema, name);
        const bool is_of_gifts =
            bytes_equal(name, bytes_of_str("coupons")) || bytes_equal(name, bytes_of_str("grants"));
        if (!is_of_gifts && (!t || t->type != TRAIT_COUNTER))
            return error_set(err, ERR_INVALID,
                             CODED(bad_account_budget, "budget: expected a counter, found '%.*s'"),
                             (int)name.len, (const char *)name.data);
    }
    return ERR_OK;
}

enum error_code source_check(const struct cluster_source *s, const struct schema *schema,
                             struct error *err)
{
    struct grant *grant = NULL;
    struct error why;
    if (grant_parse(bytes_of_str(s->permissions), NULL, &grant, &why) != ERR_OK)
        return error_set(err, ERR_INVALID, "permissions: expected %s", why.msg);
    bool fits = !schema || (grant_check(grant, schema, &why) == ERR_OK &&
                            check_assign(s->assign, schema, &why) == ERR_OK &&
                            check_inside(s->assign, grant, schema, &why) == ERR_OK &&
                            check_budget(s->budget, schema, &why) == ERR_OK &&
                            source_check_daily(s->daily, schema, &why) == ERR_OK);
    grant_drop(grant);
    return fits ? ERR_OK : error_set(err, ERR_INVALID, "%s", why.msg);
}
