# The routes that find, explain and change one person.
oneid_layer(gateway_people
    HEADERS include/people/people.h
    SOURCES adjust.c chance.c change.c claim.c enrol.c explain.c job.c link.c me.c preview.c redeem.c seal.c
            recommend.c repeat.c search.c sight.c export.c spellings.c till.c turns.c
    USES oneid_audit oneid_exporter oneid_gateway_lists oneid_gateway_mask oneid_formats oneid_health oneid_proto oneid_trainer
    OWNS PkgConfig::SODIUM)
