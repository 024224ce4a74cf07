/* The linker redirects calls from other files to __wrap_NAME, for the functions that CMakeLists.txt
 * lists. So the product needs no hooks for the simulation. */
#ifndef SIM_WRAP_H
#define SIM_WRAP_H

/* Begins the definition of a wrapper, which may call __real_NAME. */
/* NOLINTBEGIN(*-reserved-identifier): the linker's names */
#define WRAP(type, name, ...)                                                                      \
    __typeof__(name) __real_##name, __wrap_##name;                                                 \
    type __wrap_##name(__VA_ARGS__)
/* NOLINTEND(*-reserved-identifier) */

#endif
