target_sources(oneid_proto PRIVATE earn_rules.c)
target_sources(oneid_proto PUBLIC FILE_SET HEADERS FILES include/proto/earn_rules.h)
