# What only release 0.1 needs. No other folder of the product depends on this one.
add_subdirectory(convert)
add_subdirectory(library)
