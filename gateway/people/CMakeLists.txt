# The routes that find, explain and change one person.
oneid_layer(gateway_people
    HEADERS include/people/people.h
    SOURCES adjust.c chance.c change.c claim.c current.c enrol.c explain.c export.c job.c link.c me.c others.c
            preview.c recommend.c redeem.c repeat.c seal.c search.c sight.c spellings.c till.c turns.c
    USES oneid_audit oneid_exporter oneid_gateway_lists oneid_gateway_mask oneid_formats oneid_health oneid_proto oneid_trainer
    OWNS PkgConfig::SODIUM)
