/* The look-up tables that a schema declares, such as products and shops
 * (docs/reference/tables.md). Their rows are in lookup/lookup.h and oneid/v1/tables.proto. */
#ifndef CLUSTER_TABLES_H
#define CLUSTER_TABLES_H

#include <cluster/schema.h>

enum {
    SCHEMA_TABLES_MAX = 32,
    TABLE_COLUMNS_MAX = 32, /* declared ones */
    TABLE_ROWS_MAX = 2000000,
    TABLE_KEY_MAX = 256, /* bytes of a key, a name, or an enum's value */
    TABLE_TEXT_MAX = 8 << 10,
    TABLE_ROW_MAX = 64 << 10,
    TABLE_LIST_MAX = 5000,
    TABLE_PLACES_MAX = 100000, /* rows for `nearest` */
    TABLE_READ_MAX = 1000,     /* keys of one read, and rows of one page */
    TABLE_BATCH_MAX = 256 << 10,
    TABLE_BATCH_ROWS_MAX = 10000,
    TABLES_MIB_MAX = 4096,
    TABLES_COPIED_MIB_MAX = 1024, /* with the earlier values */
};

/* The numbers are stored and sent. */
enum cell_type { CELL_NONE, CELL_ENUM, CELL_NUMBER, CELL_DATE, CELL_TEXT, CELL_LIST };

struct schema_column {
    const char *name;
    name_id id; /* of kind NAME_COLUMN, from its own name alone */
    enum cell_type type;
    const struct schema_table *table;
};

/* The place of the text column `name`, which every table has. */
enum { TABLE_NAME_COLUMN = 0 };

struct schema_table {
    const char *name;
    name_id id;
    const struct schema_column *columns; /* `name`, and then the declared ones */
    size_t n_columns;
    const struct bytes *bound; /* the words of `for` */
    size_t n_bound;
    const struct schema_column *lat, *lon; /* from `place`; NULL: it has none */
    bool is_copied;                        /* to the nodes: it has `for` or `place` */
};

/* NULL: there is none. They scan. */
const struct schema_table *schema_table_by_name(const struct schema *s, struct bytes name);
const struct schema_table *schema_table_by_id(const struct schema *s, name_id id);
const struct schema_column *schema_column_by_name(const struct schema_table *t, struct bytes name);
const struct schema_column *schema_column_by_id(const struct schema_table *t, name_id id);
/* As the schema spells it: "enum", "number" and so on. */
const char *cell_type_name(enum cell_type type);

#endif
