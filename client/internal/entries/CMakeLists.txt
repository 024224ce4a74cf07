# The contents of the directory's entries, for oneidctl and the gateway. libsodium encrypts their secrets.
oneid_layer(entries
    HEADERS include/entries/entries.h include/entries/webhooks.h
    SOURCES entries.c secret.c webhooks.c
    USES oneid_client oneid_cluster oneid_net
    OWNS PkgConfig::SODIUM)
