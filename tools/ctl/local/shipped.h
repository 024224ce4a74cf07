/* The repository's cluster.yml, which the build embeds. */
#ifndef CTL_LOCAL_SHIPPED_H
#define CTL_LOCAL_SHIPPED_H

extern const unsigned char SHIPPED_CLUSTER_FILE[]; /* ends with a NUL */

#endif
