// client_list - variants of a listing for this project's own programs. They are not exported from the shared library.

#ifndef CLIENT_LIST_H
#define CLIENT_LIST_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client.h"
#include "transport/protocol/msgpack_cursor.h"

// As dt_client_list_async. `crosses`: the node is asked to include the mounted subtrees. Unless `moment` is
// NULL, the page shows that moment, or if it has no bytes brings a new one.
int client_list_page_async (dt_client_t *self, dt_bytes_t path, const dt_page_t *page, bool crosses,
                            const dt_bytes_t *moment, const dt_call_options_t *options,
                            dt_callback_t *callback, void *user);
int client_list_page (dt_client_t *self, dt_bytes_t path, const dt_page_t *page, bool crosses,
                      const dt_bytes_t *moment, const dt_call_options_t *options,
                      dt_result_t **result_p);

// A page or a count of a whole subtree, which is of one moment in all groups. DT_MOUNT_POINT, without a result:
// the node cannot give that, so the caller has to ask each group.
int client_list_across (dt_client_t *self, dt_bytes_t path, const dt_page_t *page,
                        const dt_bytes_t *moment, const dt_call_options_t *options,
                        dt_result_t **result_p);

// The groups of such a page: a cursor at the first id. It has failed if the page is of another kind.
msgpack_cursor_t client_list_groups (const dt_result_t *page);

// Like dt_list_open, but a mount point that leads to a key is listed as an empty directory instead of failing
// with DT_PARENT_NOT_DIR. The caller must read the key itself, name it, or need nothing behind mount points.
dt_list_t *client_list_open (dt_client_t *client, dt_bytes_t path, uint32_t page_items_max,
                             const dt_call_options_t *options);

// Returns the name of one such mount point after the other, and then no bytes.
// *at is 0 at first. The names are valid until the next use of the list.
dt_bytes_t client_list_next_key_mount (const dt_list_t *self, size_t *at);

// Unlike dt_list_open, that list shows a mount point's own flags and metadata, unless this is called.
void client_list_describe_mounts (dt_list_t *self);

// Unlike dt_list_open, that list reads each group by itself, unless this is called.
void client_list_join_groups (dt_list_t *self);

// Unlike dt_list_open, that list reads each page as it is then, unless this is called. It then shows one
// moment: that of an earlier list of the path, or with no bytes that of its first page.
void client_list_keep_moment (dt_list_t *self, dt_bytes_t moment);

// That moment, which is valid as long as the list. It has no bytes if the nodes have not named one.
dt_bytes_t client_list_moment (const dt_list_t *self);

// Whether all pages so far have come from client_list_across; and whether there is only one such page.
bool client_list_is_joined (const dt_list_t *self);
bool client_list_is_one_moment (const dt_list_t *self);

// How many mount points have kept their own flags and metadata, because their groups did not answer.
uint32_t client_list_undescribed (const dt_list_t *self);

enum { CLIENT_LIST_PAUSED = -1 }; // No code has this number.

// Call this before the first item, to serve one slice of a long listing. The list then begins after a
// name, and dt_list_next returns CLIENT_LIST_PAUSED once between two pages of a directory.
void client_list_slice (dt_list_t *self, dt_bytes_t after);

// After CLIENT_LIST_PAUSED, append the name after which the list continues.
void client_list_position (const dt_list_t *self, dt_buffer_t *name);

// Whether the last item is a mount point whose subtree comes next, also with DT_KEYS_ONLY.
bool client_list_is_at_mount (const dt_list_t *self);

// Give up the innermost mounted subtree that the list is in, as after its failure, and continue behind it.
// Its name is appended. False: the list is in none.
bool client_list_leave_mount (dt_list_t *self, dt_buffer_t *name);

// The index of the last page from the group of the list's own path; 0 before the first.
uint64_t client_list_index (const dt_list_t *self);

#endif // CLIENT_LIST_H
