// config_cost - the most memory that parsing takes, in bytes. A node charges the sender of a request by
// this table. docs/reference/LIMITS.md repeats it, and tests/config/test_config_cost.c measures it.

#ifndef CONFIG_COST_H
#define CONFIG_COST_H

enum {
    // A configuration file in any format. The copies that YAML's aliases make count as values, with
    // their names and texts.
    CONFIG_COST_FILE_BYTE = 32,
    CONFIG_COST_FILE_VALUE = 224,

    // The JSON body of a request. service_json_cost counts what it takes, which is less than this factor
    // for every valid request.
    CONFIG_COST_BODY_BYTE = 36,

    // Stored keys, until they have been written as a document, or compared with one and changed.
    CONFIG_COST_STORED_KEY = 640,
    CONFIG_COST_STORED_BYTE = 16, // Of paths and values.

    // `%types` keys, as a table.
    CONFIG_COST_TYPES_BYTE = 32,
    CONFIG_COST_TYPES_NAME = 128, // Besides its bytes, where the names are counted instead.
};

#endif // CONFIG_COST_H
