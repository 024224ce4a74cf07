/* The file that the build embeds. It ends with a NUL. */
#ifndef CTL_LOCAL_SHIPPED_H
#define CTL_LOCAL_SHIPPED_H

extern const unsigned char SHIPPED_CLUSTER_FILE[]; /* the repository's cluster.yml */

#endif
