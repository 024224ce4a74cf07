# Phones and e-mail addresses as accounts see them.
oneid_layer(gateway_mask
    HEADERS include/mask/mask.h
    SOURCES mask.c
    USES oneid_gateway_ingest)
