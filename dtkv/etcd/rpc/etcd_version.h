// etcd_version - the version of etcd that the gateway reports. It does not change what is served.
//
// Patroni needs three plain numbers. kubeadm refuses versions below 3.5.24, and Kubernetes asks a
// watch for its progress only if the version is one in which etcd answers that correctly.

#ifndef ETCD_VERSION_H
#define ETCD_VERSION_H

#include <stdbool.h>

#define ETCD_VERSION "3.6.5" // The default of the setting `etcd-version`.

typedef struct {
    unsigned minor;
    char server[16];  // "3.6.5"
    char cluster[16]; // "3.6.0". etcd reports this as the version of its storage too.
} etcd_version_t;

// Read "3.MINOR.PATCH". False: the text has another form, or the version is below 3.4.0.
bool etcd_version_parse (etcd_version_t *self, const char *text);

// Read the target of a downgrade, which is "MAJOR.MINOR" with or without ".PATCH". False: the text
// has another form.
bool etcd_version_parse_target (const char *text, unsigned *major, unsigned *minor);

#endif // ETCD_VERSION_H
