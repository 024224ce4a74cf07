# The messages of an import, and the counting of their answers. oneidctl and the gateway drive it.
oneid_layer(importer
    HEADERS include/importer/feeder.h include/importer/preview.h include/importer/sequel.h include/importer/table.h
            include/importer/tally.h
    SOURCES feeder.c preview.c sequel.c table.c tally.c
    USES oneid_client oneid_formats oneid_unpack)
