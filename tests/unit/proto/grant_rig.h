/* Grants from the text of a key's line, and the retail schema with a counter that has a floor. */
#ifndef TESTS_GRANT_RIG_H
#define TESTS_GRANT_RIG_H

#include "retail_yaml.h"

#include <cluster/config.h>
#include <net/trust.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define B(text) bytes_of_str(text)

static struct cluster_config *config;
static struct trust_list *keys; /* of the last line */
static struct error err;

static inline enum error_code parse_line(const char *role, const char *terms)
{
    char line[2000];
    trust_free(keys);
    (void)snprintf(line, sizeof line, "%040d %s shop %s", 1, role, terms);
    return trust_parse("allowed", B(line), &keys, &err);
}

/* Valid until the next call. */
static inline struct grant *grant_of(const char *terms)
{
    assert_int_equal(parse_line("writer", terms), ERR_OK);
    return keys->keys[0].grant;
}

static inline int grant_rig_open(void **state)
{
    (void)state;
    if (cluster_config_parse("test.yml", B(RETAIL_YAML), &config, &err) != ERR_OK)
        return 1;
    for (size_t i = 0; i < config->schema.n_traits; i++)
        config->schema.traits[i].has_min = strcmp(config->schema.traits[i].name, "points") == 0;
    return 0;
}

static inline int grant_rig_close(void **state)
{
    (void)state;
    trust_free(keys);
    cluster_config_close(config);
    return 0;
}

#endif
