// The keys of the groups. Each group has one directory, which is a set of bits. Each request has its
// own key, and creates it, or removes it if it exists.

#define FIRST  1 // The keys of two transactions,
#define SECOND 2
#define PLAIN  4 // and that of a write in one group.

#define ONLY(g) (1 << (g))

byte keys[GROUPS];
bool serves[GROUPS]; // Otherwise the group has a mount point there,
byte mount[GROUPS];  // which leads to this group.
byte written[GROUPS]; // For the checks: all writes to a path, in whichever group.

inline write (where, a_key) {
    check (one_owner, serves[where]);
    check (at_most_once, !(written[path_in (where)] & a_key));
    written[path_in (where)] = written[path_in (where)] | a_key;
    keys[where] = keys[where] ^ a_key;
    observe (where, a_key)
}
