#include <cluster/accounts.h>

#include <stdio.h>

/* A sign is spelled as '_' and the letter at its place. */
static const char SIGNS[] = "._@+", LETTERS[] = "d_ap";

_Static_assert(sizeof ACCOUNT_SPELLED_PREFIX - 1 + ACCOUNT_NAME_MAX <= SOURCE_NAME_MAX,
               "a spelled name fits a source's");

bool account_name_is_valid(const char *name)
{
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-._@+"), spelled = len;
    for (size_t i = 0; i < len; i++)
        spelled += strchr(SIGNS, name[i]) != NULL;
    return len > 0 && name[len] == '\0' && spelled <= ACCOUNT_NAME_MAX && !strchr("-._@+", name[0]);
}

bool account_name_fold(struct bytes typed, char out[ACCOUNT_NAME_MAX + 1])
{
    size_t len = typed.len <= ACCOUNT_NAME_MAX ? typed.len : 0;
    for (size_t i = 0; i < len; i++) {
        uint8_t c = typed.data[i];
        out[i] = (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
    }
    out[len] = '\0';
    return strlen(out) == len && account_name_is_valid(out);
}

void account_name_spell(const char *name, char out[SOURCE_NAME_MAX + 1])
{
    char *to = stpcpy(out, ACCOUNT_SPELLED_PREFIX);
    for (; *name; name++) {
        const char *sign = strchr(SIGNS, *name);
        if (sign)
            *to++ = '_';
        *to++ = *(sign ? &LETTERS[sign - SIGNS] : name);
    }
    *to = '\0';
}

void account_name_restore(char source[SOURCE_NAME_MAX + 1])
{
    char name[ACCOUNT_NAME_MAX + 1] = "", *to = name;
    size_t prefix = strlen(ACCOUNT_SPELLED_PREFIX);
    if (strncmp(source, ACCOUNT_SPELLED_PREFIX, prefix) != 0)
        return;
    for (const char *from = source + prefix; *from; from++) {
        if (*from != '_') {
            *to++ = *from;
            continue;
        }
        const char *letter = *++from ? strchr(LETTERS, *from) : NULL;
        if (!letter)
            return;
        *to++ = SIGNS[letter - LETTERS];
    }
    if (account_name_is_valid(name))
        (void)snprintf(source, SOURCE_NAME_MAX + 1, ACCOUNT_SOURCE_PREFIX "%s", name);
}
