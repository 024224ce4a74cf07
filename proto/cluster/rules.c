#include <cluster/rules.h>

#include <base/release.h>

enum error_code rules_check(uint64_t rules, const char *who, struct error *err)
{
    if (rules >= RULES_OLDEST && rules <= RULES_NEWEST)
        return ERR_OK;
    return error_set(err, ERR_MISMATCH, "%s has rules %llu, and release %s supports %d to %d: %s",
                     who, (unsigned long long)rules, RELEASE, RULES_OLDEST, RULES_NEWEST,
                     rules > RULES_NEWEST ? "install a later release"
                                          : "use the release that wrote it");
}

enum error_code rules_require(uint32_t active, uint32_t needed, const char *feature,
                              struct error *err)
{
    if (active >= needed)
        return ERR_OK;
    return error_set(err, ERR_CONFLICT,
                     CODED_AROUND(needs_rules, (1),
                                  "%s needs rules %u, and the cluster has %u: run 'oneidctl "
                                  "upgrade' once all its processes have the new release"),
                     feature, needed, active);
}
