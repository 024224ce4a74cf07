target_sources(oneid_profiles PRIVATE person/consents.c)
