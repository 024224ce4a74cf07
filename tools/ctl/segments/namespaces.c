#include "namespaces.h"

#include "session.h"

#include <formats/names.h>

int namespaces_parse(struct names *out, const char *list, struct arena *arena)
{
    out->n = 0;
    if (names_split(arena, list, out->names, EXPORT_NAMESPACES_MAX, &out->n))
        return EXIT_OK;
    complain("--ids: expected up to %d namespaces with commas between them", EXPORT_NAMESPACES_MAX);
    return EXIT_USAGE;
}

int namespaces_check(const struct names *ids, const struct cluster_config *config)
{
    for (size_t i = 0; config && i < ids->n; i++) {
        if (!schema_namespace_by_name(&config->schema, bytes_of_str(ids->names[i]))) {
            complain("--ids: the cluster file has no namespace %.64s", ids->names[i]);
            return EXIT_PROBLEM;
        }
    }
    return EXIT_OK;
}
