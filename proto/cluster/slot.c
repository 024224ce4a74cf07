#include <cluster/slot.h>

#include <base/hash.h>
#include <base/text.h>

enum { ONE_ID_DIGITS = 16 };

uint64_t identity_hash(struct identity i)
{
    return hash64_seed(i.value, i.ns);
}

slot_id slot_of_identity(struct identity i)
{
    return (slot_id)(identity_hash(i) % SLOT_COUNT);
}

void one_id_format(one_id p, char *out)
{
    static const char HEX[] = "0123456789abcdef";
    for (int i = ONE_ID_DIGITS - 1; i >= 0; i--) {
        out[i] = HEX[p & 0xF];
        p >>= 4;
    }
    out[ONE_ID_DIGITS] = '\0';
}

bool one_id_parse(struct bytes text, one_id *out)
{
    if (text.len != ONE_ID_DIGITS)
        return false;
    one_id p = 0;
    for (size_t i = 0; i < text.len; i++) {
        int d = ascii_hex_value(text.data[i]);
        if (d < 0)
            return false;
        p = p << 4 | (one_id)d;
    }
    *out = p;
    return true;
}

uint64_t identity_digest(struct identity i)
{
    if (i.ns == NAMESPACE_DIGEST && i.value.len == IDENTITY_DIGEST_SIZE)
        return bytes_load_u64(i.value.data);
    return identity_hash(i) + hash_u64(i.ns); /* a seed alone only permutes short values */
}

struct identity identity_of_digest(uint64_t digest, uint8_t room[IDENTITY_DIGEST_SIZE])
{
    bytes_store_u64(room, digest);
    return (struct identity){NAMESPACE_DIGEST, bytes_of(room, IDENTITY_DIGEST_SIZE)};
}

static slot_id first_slot_of(uint32_t shard, uint32_t n_shards)
{
    return (slot_id)((shard * SLOT_COUNT + n_shards - 1) / n_shards);
}

struct slot_range slot_range_at_founding(shard_id shard, uint16_t n_shards)
{
    if (shard >= n_shards)
        return (struct slot_range){0};
    slot_id first = first_slot_of(shard, n_shards);
    return (struct slot_range){first, (uint16_t)(first_slot_of(shard + 1U, n_shards) - first)};
}
