/* The files that the build embeds. Each ends with a NUL. */
#ifndef CTL_LOCAL_SHIPPED_H
#define CTL_LOCAL_SHIPPED_H

extern const unsigned char SHIPPED_CLUSTER_FILE[];  /* the repository's cluster.yml */
extern const unsigned char SHIPPED_RETAIL_SCHEMA[]; /* tools/packaging/helm/retail.yml */

#endif
