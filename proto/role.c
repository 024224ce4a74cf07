#include <proto/role.h>

static const struct {
    const char *name;
    unsigned role, includes;
} ROLES[] = {
    {"reader", ROLE_READER, ROLE_READER},
    {"writer", ROLE_WRITER, ROLE_WRITER | ROLE_READER},
    {"admin", ROLE_ADMIN, ROLE_ADMIN | ROLE_WRITER | ROLE_READER},
    {"node", ROLE_NODE, ROLE_NODE},
    {"backup", ROLE_BACKUP, ROLE_BACKUP},
};
enum { N_ROLES = sizeof ROLES / sizeof *ROLES };

const char *role_name(unsigned role)
{
    for (size_t i = 0; i < N_ROLES; i++) {
        if (ROLES[i].role == role)
            return ROLES[i].name;
    }
    return "none";
}

static unsigned role_of(struct bytes word)
{
    for (size_t i = 0; i < N_ROLES; i++) {
        if (bytes_equal(word, bytes_of_str(ROLES[i].name)))
            return ROLES[i].includes;
    }
    return 0;
}

unsigned roles_of(struct bytes text)
{
    unsigned roles = 0;
    size_t begin = 0;
    for (size_t i = 0; i <= text.len; i++) {
        if (i < text.len && text.data[i] != ',')
            continue;
        unsigned role = role_of(bytes_of(text.data + begin, i - begin));
        if (role == 0)
            return 0;
        roles |= role;
        begin = i + 1;
    }
    return roles;
}
