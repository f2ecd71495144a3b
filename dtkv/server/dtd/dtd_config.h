// dtd_config - where the settings of dtd come from.
//
// A flag (--data-dir DIR) beats the environment (DTD_DATA_DIR), that beats the file (ZPL: data-dir
// = DIR), that beats the default. Unknown flags and keys are refused; a DTD_* variable that is no
// setting may be somebody else's. What settings there are: node/node_config.h.

#ifndef DTD_CONFIG_H
#define DTD_CONFIG_H

#include "base/dt_buffer.h"
#include "raft/engine/node_config.h"

typedef struct {
    node_config_t node;
    node_texts_t texts;      // each setting as understood and its source
    dt_buffer_t remarks;     // what is odd and does not keep the node from starting, as texts
    bool check_config;       // say whether the configuration is good and exit
    bool print_config;       // print it with its sources and exit
    bool create;             // prepare the data directory for a new cluster and exit
    bool help, version;      // print and exit
    const char *config_file; // NULL: none
    const char *restore;     // make the data directory out of this backup and exit; NULL: run
    const char *decrypt_with; // with restore: the key file that opens an encrypted backup
    bool salvage;            // with restore: what can be saved of a damaged data directory
} dtd_config_t;

// Read all sources. DT_ERR_USAGE: something is wrong; said on standard error, with the remedy.
int dtd_config_load (dtd_config_t *self, int argc, char **argv);

// The same, but what is wrong is written to *why.
int dtd_config_read (dtd_config_t *self, int argc, char **argv, node_complaint_t *why);

// Read the settings that a file gives into texts of its own. DT_ERR_USAGE: *why says what is wrong.
int dtd_config_read_file (node_texts_t *texts, const char *path, node_complaint_t *why);

// The name of a source.
const char *dtd_config_source (node_source_t source);

// Log what is odd about them, a warning for each.
void dtd_config_remark (const dtd_config_t *self, const dt_env_t *env);

// Print every setting, its value and where it came from.
void dtd_config_print (const dtd_config_t *self);

// Append the same.
void dtd_config_write (const dtd_config_t *self, dt_buffer_t *text);

void dtd_config_deinit (dtd_config_t *self);

#endif // DTD_CONFIG_H
