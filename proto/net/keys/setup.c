#include <net/setup.h>

#include "keyring.h"
#include "net.h"

static ProtobufCBinaryData copy_text(struct arena *arena, const char *text)
{
    return binary_of_bytes(arena_copy(arena, bytes_of_str(text)));
}

static ProtobufCBinaryData list_subnets(const struct cluster_config *c, struct arena *arena)
{
    struct buf list = {0};
    for (size_t i = 0; i < c->n_subnets; i++) {
        char text[SUBNET_TEXT_SIZE];
        subnet_format(c->subnets[i], text);
        if (i > 0)
            buf_put_u8(&list, ',');
        buf_put(&list, text, strlen(text));
    }
    struct bytes copy = arena_copy(arena, buf_bytes(&list));
    buf_free(&list);
    return binary_of_bytes(copy);
}

static void describe_link(const struct security *s, const struct known *k, struct arena *arena,
                          Oneid__V1__StatusSetup *out)
{
    char key[1][KEY_SIZE];
    unsigned node = k->name ? trust_node_of_name(k->name) : 0;
    Oneid__V1__StatusTrouble trouble = ONEID__V1__STATUS_TROUBLE__STATUS_NO_HANDSHAKE;
    if (node == 0)
        return;
    if (trust_server_keys(s->trust, k->name, key, 1) == 0)
        trouble = ONEID__V1__STATUS_TROUBLE__STATUS_KEY_UNLISTED;
    else if (k->trouble == LINK_KEY_REFUSED)
        trouble = ONEID__V1__STATUS_TROUBLE__STATUS_KEY_REFUSED;
    else if (k->trouble == LINK_NO_TROUBLE)
        return;
    status_add_link(&out->links, &out->n_links, arena, node, trouble, "");
}

static void describe_keys(struct security *s, struct arena *arena, Oneid__V1__StatusSetup *out)
{
    (void)pthread_mutex_lock(&s->mutex);
    const char *left_out = s->trust->n_mistakes ? s->trust->mistakes[0].msg : "";
    out->fingerprint = copy_text(arena, s->fingerprint);
    out->keys_digest = trust_digest(s->trust);
    out->are_keys_stale = s->failure.code != ERR_OK;
    out->keys_mistake = copy_text(arena, out->are_keys_stale ? s->failure.msg : left_out);
    for (size_t i = 0; i < s->n_servers; i++)
        describe_link(s, &s->servers[i], arena, out);
    (void)pthread_mutex_unlock(&s->mutex);
}

Oneid__V1__StatusSetup *net_setup(struct net *n, const struct cluster_config *c,
                                  struct arena *arena)
{
    Oneid__V1__StatusSetup *out = arena_zalloc(arena, sizeof *out);
    if (!out)
        return NULL;
    *out = (Oneid__V1__StatusSetup){GENERATED(status_setup),
                                    .cluster = binary_of_bytes(bytes_of_str(c->name)),
                                    .network = list_subnets(c, arena)};
    if (n->security && n->security->trust)
        describe_keys(n->security, arena, out);
    return out;
}
