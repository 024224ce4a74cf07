/* The readers of an archive's format. The first byte chooses one. Manifests and rounds are given
 * without their envelope, as the forger of a plain archive can. */
#include <archive_internal.h>
#include <s3.h>

#include <base/hash.h>

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { ARCHIVE = 7, CONTENT_MAX = 1 << 20, AT_CHECKSUM = OBJECT_HEAD_BYTES - 4 };

static const struct archive_keys KEYS = {1, {{.id = 1, .secret = "a key of the fuzzer"}}};

static enum error_code unseal(struct bytes sealed, bool is_encrypted, struct buf *out)
{
    struct buf scratch = {0};
    struct error err;
    struct object_reader r = {ARCHIVE, is_encrypted ? &KEYS : NULL, CONTENT_MAX, &scratch};
    enum error_code rc = object_unseal(&r, "x", sealed, out, &err);
    buf_free(&scratch);
    return rc;
}

/* The checksum and the hash are mended, so that the input reaches what lies behind them. */
static void read_object(struct bytes in)
{
    struct buf object = {0}, context = {0}, out = {0};
    (void)unseal(in, false, &out);
    if (in.len >= OBJECT_HEAD_BYTES + OBJECT_HASH_BYTES) {
        size_t end = in.len - OBJECT_HASH_BYTES;
        buf_put(&object, in.data, in.len);
        bytes_store_u32(object.data + AT_CHECKSUM, hash_checksum(bytes_of(in.data, AT_CHECKSUM)));
        buf_put(&context, object.data, OBJECT_HEAD_BYTES);
        buf_put_u8(&context, 'x');
        object_hash(bytes_of(in.data + OBJECT_HEAD_BYTES, end - OBJECT_HEAD_BYTES),
                    hash64(buf_bytes(&context)), object.data + end);
        (void)unseal(buf_bytes(&object), false, &out);
        (void)unseal(buf_bytes(&object), true, &out);
    }
    buf_free(&object);
    buf_free(&context);
    buf_free(&out);
}

static void seal_and_damage(struct bytes in)
{
    struct buf sealed = {0}, out = {0};
    bool is_encrypted = in.len % 2;
    object_seal(ARCHIVE, is_encrypted ? KEYS.keys : NULL, "x", in, &sealed);
    assert(unseal(buf_bytes(&sealed), is_encrypted, &out) == ERR_OK);
    assert(bytes_equal(buf_bytes(&out), in));
    size_t at = hash64(in) % sealed.len;
    assert(unseal(bytes_of(sealed.data, at), is_encrypted, &out) == ERR_CORRUPT);
    sealed.data[at] ^= 1;
    assert(unseal(buf_bytes(&sealed), is_encrypted, &out) == ERR_CORRUPT);
    buf_free(&sealed);
    buf_free(&out);
}

static void read_base(struct bytes in)
{
    struct archive_base b, again;
    struct buf encoded = {0};
    char *cluster;
    bool is_encrypted;
    if (label_decode(in, &cluster, &is_encrypted))
        free(cluster);
    if (!base_decode(in, &b))
        return;
    base_encode(&b, "shop", &encoded);
    bool is_read = base_decode(buf_bytes(&encoded), &again);
    assert(is_read && again.n_shards == b.n_shards && again.first_round == b.first_round);
    archive_base_free(&b);
    archive_base_free(&again);
    buf_free(&encoded);
}

static void read_round(struct bytes in)
{
    static struct round r, again;
    struct buf encoded = {0};
    if (!round_decode(in, 1000, &r))
        return;
    for (size_t s = 0; s < r.n_shards; s++) {
        part_skip_to(&r.parts[s], (struct archive_point){.index = r.parts[s].first - 1 + s % 4});
        assert(part_is_whole(&r.parts[s]) || r.parts[s].first > INT64_MAX);
        if (r.parts[s].first > INT64_MAX)
            return;
    }
    round_encode(&r, &encoded);
    bool is_read = round_decode(buf_bytes(&encoded), 1000, &again);
    assert(is_read && bytes_equal(again.parts[0].entries, r.parts[0].entries));
    buf_free(&encoded);
}

static void read_texts(struct bytes in)
{
    static struct archive_keys keys;
    struct s3_xml xml = {0};
    struct names names = {0};
    struct error err;
    struct stem stem;
    (void)archive_keys_parse(in, &keys, &err);
    s3_xml_parse(in, &xml);
    assert(strlen(xml.code) < sizeof xml.code && !strpbrk(xml.code, " \n\"/"));
    s3_xml_free(&xml);
    names_add(&names, in);
    if (names.n && name_is_stem(names.items[0].text, &stem))
        assert(strcmp(name_of_stem(stem).text, names.items[0].text) == 0);
    free(names.items);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const readers[])(struct bytes) = {read_object, seal_and_damage, read_base,
                                                    read_round, read_texts};
    if (size > 0 && size <= CONTENT_MAX && sodium_init() >= 0)
        readers[data[0] % (sizeof readers / sizeof *readers)](bytes_of(data + 1, size - 1));
    return 0;
}
