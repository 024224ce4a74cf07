# libmd computes the hashes, libsodium the checks of their keys.
oneid_layer(hashing HEADERS include/hashing/hashers.h SOURCES hashers.c
    USES oneid_base oneid_cluster OWNS PkgConfig::MD PkgConfig::SODIUM)
