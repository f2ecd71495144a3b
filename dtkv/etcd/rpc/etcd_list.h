// etcd_list - lists from which an item can remove itself.
//
// A list is a pointer to its first item. An item has the fields `next` and `at`. `at` points to the pointer
// that leads to the item, and is NULL while the item is in no list. Arguments are evaluated more than once.

#ifndef ETCD_LIST_H
#define ETCD_LIST_H

#define ETCD_LIST_PUSH(list_p, item)                                                               \
    do {                                                                                           \
        (item)->at = (list_p);                                                                     \
        (item)->next = *(item)->at;                                                                \
        if ((item)->next) {                                                                        \
            (item)->next->at = &(item)->next;                                                      \
        }                                                                                          \
        *(item)->at = (item);                                                                      \
    } while (0)

// Nothing happens if the item is in no list.
#define ETCD_LIST_REMOVE(item)                                                                     \
    do {                                                                                           \
        if ((item)->at) {                                                                          \
            *(item)->at = (item)->next;                                                            \
            if ((item)->next) {                                                                    \
                (item)->next->at = (item)->at;                                                     \
            }                                                                                      \
            (item)->at = NULL;                                                                     \
        }                                                                                          \
    } while (0)

#endif // ETCD_LIST_H
