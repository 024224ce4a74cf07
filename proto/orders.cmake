target_sources(oneid_proto PRIVATE earning.c) # with the header include/proto/earning.h
