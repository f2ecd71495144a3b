#include "dtkv/cli/run/dtctl_family.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_memory.h"

enum {
    S_LOOK_MS = 1,
    S_IS_FORK = 0x40, // among the kernel's flags of a process, as ps shows them under F
};

static int64_t s_now_ms (void)
{
    struct timespec now;
    clock_gettime (CLOCK_BOOTTIME, &now);
    return (int64_t) now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

bool dtctl_process_read (const char *text, dtctl_process_t *process)
{
    // The name stands in brackets and may hold any byte, brackets too.
    const char *name = strchr (text, '(');
    const char *behind = strrchr (text, ')');
    char state;
    long pid;
    long parent;
    long session;
    unsigned flags;
    unsigned long long born;
    if (!name || !behind || behind < name || sscanf (text, "%ld", &pid) != 1 ||
        sscanf (behind,
                ") %c %ld %*d %ld %*d %*d %u %*u %*u %*u %*u %*u %*u %*d %*d %*d %*d %*d "
                "%*d %llu",
                &state, &parent, &session, &flags, &born) != 5 ||
        state == 'Z' || state == 'X') {
        return false;
    }
    *process = (dtctl_process_t){.pid = (pid_t) pid,
                                 .parent = (pid_t) parent,
                                 .session = (pid_t) session,
                                 .born = born,
                                 .state = state,
                                 .is_fork = flags & S_IS_FORK};
    snprintf (process->name, sizeof process->name, "%.*s", (int) (behind - name - 1), name + 1);
    return true;
}

// Look at a process. False: there is none.
static bool s_look (pid_t pid, dtctl_process_t *process)
{
    char text[1024];
    char path[32];
    snprintf (path, sizeof path, "/proc/%ld/stat", (long) pid);
    int fd = open (path, O_RDONLY | O_CLOEXEC);
    ssize_t bytes = fd < 0 ? -1 : read (fd, text, sizeof text - 1);
    if (fd >= 0) {
        close (fd);
    }
    if (bytes <= 0) {
        return false;
    }
    text[bytes] = 0;
    return dtctl_process_read (text, process);
}

// Find the first record of /proc/PID/FILE that begins with `prefix`; each record ends with the byte
// `end`. Returns the record, which the caller frees, or NULL.
static char *s_record (pid_t pid, const char *file, int end, const char *prefix)
{
    char path[64];
    snprintf (path, sizeof path, "/proc/%ld/%s", (long) pid, file);
    FILE *stream = fopen (path, "re");
    if (!stream) {
        return NULL;
    }
    char *record = NULL;
    size_t capacity = 0;
    bool found = false;
    while (!found && getdelim (&record, &capacity, end, stream) > 0) {
        found = strncmp (record, prefix, strlen (prefix)) == 0;
    }
    fclose (stream);
    if (!found) {
        free (record);
        return NULL;
    }
    return record;
}

// Is a signal in the set that /proc/PID/status lists after `prefix`?
static bool s_has_signal (pid_t pid, const char *prefix, int number)
{
    char *line = s_record (pid, "status", '\n', prefix);
    bool has = line && (strtoull (line + strlen (prefix), NULL, 16) >> (number - 1) & 1);
    free (line);
    return has;
}

bool dtctl_process_ignores_hangup (pid_t pid)
{
    return s_has_signal (pid, "SigIgn:", SIGHUP);
}

bool dtctl_process_is_nohup (const char *program)
{
    const char *name = program ? strrchr (program, '/') : NULL;
    return name && strcmp (name, "/nohup") == 0;
}

bool dtctl_process_came_from_nohup (pid_t pid)
{
    char *variable = s_record (pid, "environ", 0, "_=");
    bool came = dtctl_process_is_nohup (variable);
    free (variable);
    return came;
}

// The name of a process does not tell: a shell that runs a script has the name of the script.
static bool s_is_shell (pid_t pid)
{
    static const char *const shells[] = {"sh",  "bash",  "dash", "ash",    "zsh",
                                         "ksh", "ksh93", "mksh", "busybox"};
    char path[32];
    char program[PATH_MAX] = "";
    snprintf (path, sizeof path, "/proc/%ld/exe", (long) pid);
    const char *slash =
        readlink (path, program, sizeof program - 1) > 0 ? strrchr (program, '/') : NULL;
    for (size_t i = 0; slash && i < sizeof shells / sizeof *shells; i++) {
        if (strcmp (slash + 1, shells[i]) == 0) {
            return true;
        }
    }
    return false;
}

bool dtctl_process_is_waiting_shell (pid_t pid, uint64_t *switches)
{
    static const char prefix[] = "voluntary_ctxt_switches:";
    // The kernel function in which it sleeps. zsh, and the `wait` of dash, sleep until SIGCHLD comes.
    char *place = s_is_shell (pid) ? s_record (pid, "wchan", '\n', "") : NULL;
    bool waits = place && (strstr (place, "do_wait") || strstr (place, "sigsuspend"));
    char *line = waits ? s_record (pid, "status", '\n', prefix) : NULL;
    waits = line != NULL;
    *switches = waits ? strtoull (line + strlen (prefix), NULL, 10) : 0;
    free (line);
    free (place);
    return waits;
}

void dtctl_family_select (dtctl_family_t *self, pid_t ancestor)
{
    size_t kept = 0;
    pid_t parent = ancestor;
    // The kept ones stand in front; each in turn has its children moved behind them.
    for (size_t next = 0;; next++) {
        for (size_t i = kept; i < self->count; i++) {
            if (self->items[i].parent == parent && self->items[i].pid != ancestor) {
                dtctl_process_t found = self->items[i];
                self->items[i] = self->items[kept];
                self->items[kept++] = found;
            }
        }
        if (next == kept) {
            break;
        }
        parent = self->items[next].pid;
    }
    self->count = kept;
}

static void s_find_all (dtctl_family_t *self)
{
    *self = (dtctl_family_t){0};
    size_t capacity = 0;
    DIR *folder = opendir ("/proc");
    struct dirent *entry;
    while (folder && (entry = readdir (folder))) {
        if (!isdigit ((unsigned char) entry->d_name[0])) {
            continue;
        }
        if (self->count == capacity) {
            capacity = capacity ? 2 * capacity : 256;
            self->items = dt_realloc (self->items, capacity * sizeof *self->items);
        }
        self->count += s_look ((pid_t) atol (entry->d_name), &self->items[self->count]);
    }
    if (folder) {
        closedir (folder);
    }
}

void dtctl_family_find (dtctl_family_t *self)
{
    s_find_all (self);
    dtctl_family_select (self, getpid ());
}

void dtctl_family_deinit (dtctl_family_t *self)
{
    free (self->items);
    *self = (dtctl_family_t){0};
}

// Signal one process, and no later one that has its number. False: it belongs to somebody else, as
// what sudo runs does.
static bool s_signal (const dtctl_process_t *process, int number)
{
    dtctl_process_t there;
    int rc = 0;
    int fd = (int) syscall (SYS_pidfd_open, process->pid, 0);
    if (s_look (process->pid, &there) && there.born == process->born) {
        // Some containers allow no descriptors of processes.
        rc = fd < 0 ? kill (process->pid, number)
                    : (int) syscall (SYS_pidfd_send_signal, fd, number, NULL, 0);
    }
    bool refused = rc != 0 && errno == EPERM;
    if (fd >= 0) {
        close (fd);
    }
    return !refused;
}

// The parent of a process; NULL if the parent is not in the family.
static const dtctl_process_t *s_parent (const dtctl_family_t *self, const dtctl_process_t *process)
{
    for (size_t i = 0; i < self->count; i++) {
        if (self->items[i].pid == process->parent) {
            return &self->items[i];
        }
    }
    return NULL;
}

bool dtctl_family_is_starting (const dtctl_family_t *self, const dtctl_process_t *process)
{
    const dtctl_process_t *parent = s_parent (self, process);
    return process->is_fork && parent && parent->state == 'D';
}

// A shell defers signals from just before it forks. If it is stopped and signalled there, it still
// starts the program, and the program never gets the signal. Shells block SIGTERM around the fork,
// which is visible. dash defers SIGINT slightly earlier, which is not: so with `awaits_sleep`, every
// shell that is not asleep counts as well.
static bool s_may_be_forking (const dtctl_process_t *process, bool awaits_sleep)
{
    bool runs = process->state == 'R' || process->state == 'D';
    return (runs || process->state == 'T') && s_is_shell (process->pid) &&
           ((runs && awaits_sleep) || s_has_signal (process->pid, "SigBlk:", SIGTERM));
}

// Stop all who run, as far as they can be. False: somebody did.
static bool s_stop (const dtctl_family_t *self, bool awaits_sleep)
{
    bool still = true;
    for (size_t i = 0; i < self->count; i++) {
        const dtctl_process_t *process = &self->items[i];
        const dtctl_process_t *parent = s_parent (self, process);
        if (dtctl_family_is_starting (self, process)) {
            // It still takes signals as the shell does that starts it, and dash's forget them
            // there: a `sleep` that missed Ctrl-C would go on, and the shell would wait for it.
            s_signal (process, SIGCONT);
            still = false;
        } else if (s_may_be_forking (process, awaits_sleep)) {
            still = !s_signal (process, SIGCONT) && still;
        } else if (parent && s_may_be_forking (parent, awaits_sleep)) {
            // A shell with job control would see its child stop, and begin its next command.
            still = false;
        } else if (process->state != 'T' && process->state != 't') {
            still = !s_signal (process, SIGSTOP) && still;
        }
    }
    return still;
}

void dtctl_family_halt (dtctl_family_t *self, int64_t patience_ms)
{
    int64_t end_ms = s_now_ms () + patience_ms;
    // A shell in a loop of built-in commands never sleeps, and must not delay the signal for long.
    int64_t sleep_end_ms = s_now_ms () + patience_ms / 10;
    dtctl_family_find (self);
    // One look may miss a process whose parent ended meanwhile.
    for (int quiet = 0; quiet < 2 && s_now_ms () < end_ms;) {
        quiet = s_stop (self, s_now_ms () < sleep_end_ms) ? quiet + 1 : 0;
        poll (NULL, 0, quiet ? 0 : S_LOOK_MS);
        dtctl_family_deinit (self);
        dtctl_family_find (self);
    }
}

void dtctl_family_signal (const dtctl_family_t *self, int number)
{
    for (size_t i = 0; i < self->count; i++) {
        s_signal (&self->items[i], number);
        s_signal (&self->items[i], SIGCONT);
    }
}

void dtctl_family_signal_again (dtctl_family_t *self, int number)
{
    size_t kept = 0;
    for (size_t i = 0; i < self->count; i++) {
        dtctl_process_t there;
        const dtctl_process_t *told = &self->items[i];
        if (!told->is_fork || !s_look (told->pid, &there) || there.born != told->born) {
            continue;
        }
        if (there.is_fork) {
            self->items[kept++] = *told;
        } else {
            s_signal (told, number);
        }
    }
    self->count = kept;
}

void dtctl_family_tell (int number, int64_t patience_ms)
{
    dtctl_family_t family;
    dtctl_family_halt (&family, patience_ms);
    dtctl_family_signal (&family, number);
    dtctl_family_deinit (&family);
}

bool dtctl_family_kill_session (pid_t session)
{
    dtctl_family_t all;
    bool has_killed = false;
    s_find_all (&all);
    for (size_t i = 0; i < all.count; i++) {
        has_killed |= all.items[i].session == session && s_signal (&all.items[i], SIGKILL);
    }
    dtctl_family_deinit (&all);
    return has_killed;
}

void dtctl_family_kill (void)
{
    dtctl_family_t family;
    dtctl_family_find (&family);
    dtctl_family_signal (&family, SIGKILL);
    dtctl_family_deinit (&family);
}
