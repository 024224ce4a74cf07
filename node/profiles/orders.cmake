target_sources(oneid_profiles PRIVATE records/reversals.c records/stamp.c)
