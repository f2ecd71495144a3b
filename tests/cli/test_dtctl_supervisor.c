// Real processes: shell scripts as people write them. Everybody below the supervisor has the writing
// end of a pipe, so its reading end says when the last of them is gone.

#include <check.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "dtkv/cli/run/dtctl_supervisor.h"
#include "tests/run_suite.h"

#define S_SECOND INT64_C (1000000000)

enum { S_GIVE_UP_MS = 20000 };

static int s_alive[2];

static int s_command (void *script)
{
    execl ("/bin/sh", "sh", "-c", (const char *) script, (char *) NULL);
    return 127;
}

static void s_say (const char *text)
{
    (void) text;
}

// Start a command that writes a byte to descriptor 9 once it has come as far as the test wants.
static dtctl_supervisor_t s_start_by (int (*command) (void *), const char *script, int64_t lease_ns)
{
    dtctl_supervisor_t supervisor;
    ck_assert_int_eq (pipe (s_alive), 0);
    ck_assert_int_eq (dup2 (s_alive[1], 9), 9);
    close (s_alive[1]);
    ck_assert_int_eq (
        dtctl_supervisor_start (&supervisor, &(dtctl_supervisor_options_t){.command = command,
                                                                           .say = s_say,
                                                                           .user = (void *) script,
                                                                           .lease_ns = lease_ns,
                                                                           .left_ns = lease_ns}),
        0);
    close (9);
    return supervisor;
}

static dtctl_supervisor_t s_start (const char *script, int64_t lease_ns)
{
    return s_start_by (s_command, script, lease_ns);
}

static void s_await_byte (void)
{
    char byte;
    ck_assert_int_eq (read (s_alive[0], &byte, 1), 1);
}

static dtctl_supervisor_end_t s_await_end (dtctl_supervisor_t *supervisor)
{
    dtctl_supervisor_end_t end;
    while (!dtctl_supervisor_ended (supervisor, &end)) {
        struct pollfd polled = {supervisor->fd, POLLIN, 0};
        ck_assert_int_eq (poll (&polled, 1, S_GIVE_UP_MS), 1);
    }
    return end;
}

// Nobody has the pipe any more, at this moment or within wait_ms.
static bool s_all_gone (int wait_ms)
{
    struct pollfd polled = {s_alive[0], 0, 0};
    return poll (&polled, 1, wait_ms) == 1 && (polled.revents & POLLHUP);
}

START_TEST (the_commands_end_is_told)
{
    dtctl_supervisor_t supervisor = s_start ("exit 7", 10 * S_SECOND);
    dtctl_supervisor_end_t end = s_await_end (&supervisor);
    ck_assert (WIFEXITED (end.status) && WEXITSTATUS (end.status) == 7);
    ck_assert (!end.lost);
    supervisor = s_start ("kill -9 $$", 10 * S_SECOND);
    end = s_await_end (&supervisor);
    ck_assert (WIFSIGNALED (end.status) && WTERMSIG (end.status) == SIGKILL);
    ck_assert (!end.lost);
}
END_TEST

// A script with all that it may have started: a child, one in a session of its own, one whose
// parents are gone, one that does not want to end, one that stands still, one under nohup.
static const char s_strays[] = "(sleep 60; echo) &"
                               "setsid sh -c 'echo >&9; sleep 60; echo' &"
                               "(setsid sh -c '(sleep 60; echo) & echo >&9' &);"
                               "sh -c 'trap \"\" TERM HUP INT; echo >&9; sleep 60; echo' &"
                               "sh -c 'echo >&9; kill -STOP $$; echo' &"
                               "nohup sh -c 'echo >&9; sleep 60; echo' > /dev/null 2>&1 &"
                               "sleep 60; echo";

static void s_await_strays (void)
{
    for (int i = 0; i < 5; i++) {
        s_await_byte ();
    }
}

START_TEST (an_end_is_told_though_the_supervisor_was_told_something_meanwhile)
{
    for (int i = 0; i < 50; i++) {
        dtctl_supervisor_t supervisor = s_start ("exit 7", 10 * S_SECOND);
        dtctl_supervisor_end_t end;
        while (!dtctl_supervisor_ended (&supervisor, &end)) {
            dtctl_supervisor_tell (&supervisor, DTCTL_SUPERVISOR_INTERRUPT);
        }
        ck_assert (WIFEXITED (end.status) && WEXITSTATUS (end.status) == 7);
        close (s_alive[0]);
    }
}
END_TEST

START_TEST (with_the_lock_all_end_that_the_command_started)
{
    dtctl_supervisor_t supervisor = s_start (s_strays, 60 * S_SECOND);
    s_await_strays ();
    dtctl_supervisor_tell (&supervisor, DTCTL_SUPERVISOR_LOST);
    ck_assert (s_await_end (&supervisor).lost);
    ck_assert (s_all_gone (0));
}
END_TEST

START_TEST (without_renewals_all_end_before_the_lease)
{
    struct timespec start;
    struct timespec stop;
    clock_gettime (CLOCK_MONOTONIC, &start);
    dtctl_supervisor_t supervisor = s_start (s_strays, 2 * S_SECOND);
    ck_assert (s_await_end (&supervisor).lost);
    ck_assert (s_all_gone (0));
    clock_gettime (CLOCK_MONOTONIC, &stop);
    int64_t took_ns = (stop.tv_sec - start.tv_sec) * S_SECOND + stop.tv_nsec - start.tv_nsec;
    ck_assert_int_gt (took_ns, S_SECOND);
    ck_assert_int_lt (took_ns, 2 * S_SECOND);
}
END_TEST

START_TEST (all_end_before_the_lease_when_dtctl_is_killed)
{
    int ready[2];
    ck_assert_int_eq (pipe (ready), 0);
    ck_assert_int_eq (pipe (s_alive), 0);
    pid_t dtctl = fork ();
    if (dtctl == 0) {
        dup2 (s_alive[1], 9);
        close (s_alive[0]);
        close (s_alive[1]);
        dtctl_supervisor_t supervisor;
        dtctl_supervisor_start (&supervisor,
                                &(dtctl_supervisor_options_t){.command = s_command,
                                                              .say = s_say,
                                                              .user = (void *) s_strays,
                                                              .lease_ns = 2 * S_SECOND,
                                                              .left_ns = 2 * S_SECOND});
        ck_assert_int_eq (write (ready[1], "", 1), 1);
        for (;;) {
            dtctl_supervisor_lease (&supervisor, 2 * S_SECOND);
            poll (NULL, 0, 50);
        }
    }
    char byte;
    close (s_alive[1]);
    ck_assert_int_eq (read (ready[0], &byte, 1), 1);
    s_await_strays ();
    kill (dtctl, SIGKILL);
    waitpid (dtctl, NULL, 0);
    ck_assert (s_all_gone (2000));
}
END_TEST

START_TEST (all_end_when_the_supervisor_is_killed)
{
    dtctl_supervisor_t supervisor = s_start (s_strays, 60 * S_SECOND);
    s_await_strays ();
    kill (supervisor.pid, SIGKILL);
    dtctl_supervisor_end_t end = s_await_end (&supervisor);
    ck_assert (WIFSIGNALED (end.status));
    ck_assert (s_all_gone (0));
}
END_TEST

START_TEST (what_works_on_behind_the_command_is_waited_for)
{
    dtctl_supervisor_t supervisor = s_start ("(sleep 0.5; echo >&9) & exit 3", 60 * S_SECOND);
    dtctl_supervisor_end_t end = s_await_end (&supervisor);
    ck_assert_int_eq (WEXITSTATUS (end.status), 3);
    ck_assert (!end.lost);
    s_await_byte ();
    ck_assert (s_all_gone (0));
}
END_TEST

START_TEST (a_daemon_stays_when_the_command_has_ended)
{
    char text[32] = "";
    dtctl_supervisor_t supervisor =
        s_start ("setsid sh -c 'echo $$ >&9; exec sleep 60' & sleep 0.2", 60 * S_SECOND);
    dtctl_supervisor_end_t end = s_await_end (&supervisor);
    ck_assert_int_eq (end.status, 0);
    ck_assert (!s_all_gone (0));
    ck_assert_int_gt (read (s_alive[0], text, sizeof text - 1), 0);
    ck_assert_int_eq (kill ((pid_t) atol (text), SIGKILL), 0);
}
END_TEST

// Ways to start a server with nohup. Each server writes its process id when it is ready.
#define S_SERVER              "sh -c 'echo $$ >&9; exec sleep 60' > /dev/null 2>&1"
#define S_SERVER_WITH_HANDLER "env --default-signal=HUP " S_SERVER
static const struct {
    const char *script;
    bool under_nohup;
} s_servers[] = {
    {"nohup " S_SERVER " &", false},
    {"(nohup " S_SERVER " &) &", false},
    {"nohup sh -c '\"$@\"; :' sh " S_SERVER_WITH_HANDLER " &", false},
    {"bash -c '\"$@\" &' bash nohup " S_SERVER_WITH_HANDLER, false},
    {"bash -c '\"$@\" &' bash nohup " S_SERVER, true},
    {"setsid " S_SERVER " &", true},
    // A shell stays as the server's parent.
    {"bash -c 'cd / && nohup \"$@\" &' bash " S_SERVER, false},
    {"bash -c 'cd / && setsid \"$@\" &' bash " S_SERVER, true},
    {"bash -c 'start () { nohup \"$@\"; }; start \"$@\" &' bash " S_SERVER, false},
    {"sh -c '(nohup \"$@\" & wait); :' sh " S_SERVER " &", false},
};

// Have this process be as `nohup dtctl` is when bash has started it, or as it is without nohup.
static void s_set_nohup (bool under_nohup)
{
    signal (SIGHUP, under_nohup ? SIG_IGN : SIG_DFL);
    setenv ("_", under_nohup ? "/usr/bin/nohup" : "/usr/bin/dtctl", 1);
}

START_TEST (a_server_that_detached_is_not_waited_for_and_stays)
{
    char text[32] = "";
    s_set_nohup (s_servers[_i].under_nohup);
    dtctl_supervisor_t supervisor = s_start (s_servers[_i].script, 60 * S_SECOND);
    ck_assert_int_gt (read (s_alive[0], text, sizeof text - 1), 0);
    dtctl_supervisor_end_t end = s_await_end (&supervisor);
    ck_assert_int_eq (end.status, 0);
    ck_assert (!end.lost);
    ck_assert (!s_all_gone (0));
    ck_assert_int_eq (kill ((pid_t) atol (text), SIGKILL), 0);
}
END_TEST

// Work of a subshell beside its server: a program, a loop of short programs, and built-in commands.
static const char *const s_work[] = {
    "sleep 1",
    "end=$(($(date +%s) + 2)); while [ $(date +%s) -lt $end ]; do /bin/true; done",
    "read -t 1 <> <(:)",
};

START_TEST (a_subshell_that_works_beside_its_server_is_waited_for)
{
    char script[256];
    char text[32] = "";
    snprintf (script, sizeof script,
              "bash -c '(nohup sleep 60 > /dev/null 2>&1 & server=$!; %s; echo $server >&9) &'",
              s_work[_i]);
    s_set_nohup (false);
    dtctl_supervisor_t supervisor = s_start (script, 60 * S_SECOND);
    ck_assert (!s_await_end (&supervisor).lost);
    bool was_done = poll (&(struct pollfd){s_alive[0], POLLIN, 0}, 1, 0) == 1;
    ck_assert_int_gt (read (s_alive[0], text, sizeof text - 1), 0);
    ck_assert_int_eq (kill ((pid_t) atol (text), SIGKILL), 0);
    ck_assert (was_done);
}
END_TEST

START_TEST (a_job_that_only_inherited_nohup_is_waited_for)
{
    static const char *const scripts[] = {"sleep 0.5 & exit 3",
                                          "exec nohup sh -c 'sleep 0.5 & exit 3' > /dev/null 2>&1"};
    s_set_nohup (_i == 0);
    dtctl_supervisor_t supervisor = s_start (scripts[_i], 60 * S_SECOND);
    ck_assert_int_eq (WEXITSTATUS (s_await_end (&supervisor).status), 3);
    ck_assert (s_all_gone (0));
}
END_TEST

START_TEST (who_asks_dtctl_to_end_means_the_command_and_what_it_left)
{
    dtctl_supervisor_t supervisor = s_start (
        "trap 'exit 5' TERM; sleep 60 & echo >&9; while :; do sleep 0.05; done", 60 * S_SECOND);
    s_await_byte ();
    dtctl_supervisor_signal (&supervisor, SIGTERM);
    dtctl_supervisor_end_t end = s_await_end (&supervisor);
    ck_assert_int_eq (WEXITSTATUS (end.status), 5);
    ck_assert (!end.lost);
    ck_assert (s_all_gone (0));
}
END_TEST

START_TEST (a_signal_is_passed_on_as_it_is)
{
    dtctl_supervisor_t supervisor =
        s_start ("trap 'exit 8' HUP; echo >&9; while :; do sleep 0.05; done", 60 * S_SECOND);
    s_await_byte ();
    dtctl_supervisor_signal (&supervisor, SIGHUP);
    ck_assert_int_eq (WEXITSTATUS (s_await_end (&supervisor).status), 8);
}
END_TEST

START_TEST (an_interrupt_that_was_sent_reaches_what_a_shell_waits_for)
{
    dtctl_supervisor_t supervisor = s_start ("sh -c 'echo >&9; exec sleep 60'; :", 60 * S_SECOND);
    s_await_byte ();
    dtctl_supervisor_signal (&supervisor, SIGINT);
    ck_assert_int_eq (WTERMSIG (s_await_end (&supervisor).status), SIGINT);
    ck_assert (s_all_gone (0));
}
END_TEST

// A shell that has just been told may have started somebody who was not.
START_TEST (nobody_who_starts_meanwhile_misses_a_signal)
{
    static const int numbers[] = {SIGTERM, SIGINT};
    for (int i = 0; i < 8; i++) {
        dtctl_supervisor_t supervisor =
            s_start ("sh -c 'echo >&9; sleep 60; :'; :", i % 4 < 2 ? 0 : 60 * S_SECOND);
        s_await_byte ();
        dtctl_supervisor_signal (&supervisor, numbers[i % 2]);
        ck_assert_int_eq (WTERMSIG (s_await_end (&supervisor).status), numbers[i % 2]);
        ck_assert (s_all_gone (0));
        close (s_alive[0]);
    }
}
END_TEST

// A shell blocks signals just before it forks. These shells stay in that state for a while: they
// inherit the blocked signals, and dash unblocks them when it has started its first program.
START_TEST (a_program_that_a_shell_is_about_to_start_misses_no_signal)
{
    const int number = _i == 0 ? SIGTERM : SIGINT;
    dtctl_supervisor_t supervisor = s_start ("env --block-signal=TERM,INT dash -c 'echo >&9; i=0; "
                                             "while [ $i -lt 20000 ]; do i=$((i + 1)); done; "
                                             "sleep 60; :'; :",
                                             60 * S_SECOND);
    s_await_byte ();
    dtctl_supervisor_signal (&supervisor, number);
    ck_assert_int_eq (WTERMSIG (s_await_end (&supervisor).status), number);
    ck_assert (s_all_gone (0));
}
END_TEST

START_TEST (a_shell_that_never_sleeps_gets_its_signal)
{
    dtctl_supervisor_t supervisor = s_start ("echo >&9; while :; do :; done", 60 * S_SECOND);
    s_await_byte ();
    dtctl_supervisor_signal (&supervisor, SIGINT);
    ck_assert_int_eq (WTERMSIG (s_await_end (&supervisor).status), SIGINT);
}
END_TEST

static void s_forget (int number)
{
    (void) number;
}

static int s_run_late (void *unused)
{
    (void) unused;
    ssize_t written = write (9, "", 1);
    poll (NULL, 0, 30);
    execl ("/bin/sleep", "sleep", "60", (char *) NULL);
    return written == 1 ? 127 : 1;
}

// ThreadSanitizer takes every call of clone for a fork, and fails if the memory is shared.
extern __typeof__ (clone) plain_clone __asm__ ("__clone");

// Start a program as dash does: until it runs, it has the shell's handlers and memory, and the
// shell waits. This one takes its time.
static int s_slow_shell (void *unused)
{
    static _Alignas (16) char stack[1 << 16];
    int status = 0;
    signal (SIGINT, s_forget);
    pid_t child =
        plain_clone (s_run_late, stack + sizeof stack, CLONE_VM | CLONE_VFORK | SIGCHLD, unused);
    return waitpid (child, &status, 0) == child && WIFSIGNALED (status) ? WTERMSIG (status) : 99;
}

START_TEST (a_program_that_a_shell_is_just_starting_misses_no_signal)
{
    dtctl_supervisor_t supervisor = s_start_by (s_slow_shell, NULL, 60 * S_SECOND);
    s_await_byte ();
    dtctl_supervisor_signal (&supervisor, SIGINT);
    ck_assert_int_eq (WEXITSTATUS (s_await_end (&supervisor).status), SIGINT);
}
END_TEST

START_TEST (a_signal_before_the_command_runs_is_the_commands)
{
    static const int numbers[] = {SIGTERM, SIGINT, SIGHUP};
    for (int i = 0; i < 3; i++) {
        signal (numbers[i], s_forget); // as dtctl has handlers
        dtctl_supervisor_t supervisor = s_start_by (s_run_late, NULL, i * S_SECOND);
        s_await_byte ();
        dtctl_supervisor_signal (&supervisor, numbers[i]);
        ck_assert_int_eq (WTERMSIG (s_await_end (&supervisor).status), numbers[i]);
        signal (numbers[i], SIG_DFL);
        close (s_alive[0]);
    }
}
END_TEST

// A shell that ends when it is asked to, and what it put into the background a moment before: until
// that runs its own program, it takes signals as the shell does.
static int s_shell_with_late_job (void *unused)
{
    sigset_t asked;
    sigemptyset (&asked);
    sigaddset (&asked, SIGTERM);
    sigprocmask (SIG_BLOCK, &asked, NULL);
    signal (SIGTERM, s_forget);
    bool is_job = fork () == 0;
    if (!is_job) {
        signal (SIGTERM, SIG_DFL);
    }
    sigprocmask (SIG_UNBLOCK, &asked, NULL);
    if (is_job) {
        return s_run_late (unused);
    }
    for (;;) {
        pause ();
    }
}

START_TEST (a_program_that_a_shell_just_put_into_the_background_misses_no_signal)
{
    dtctl_supervisor_t supervisor = s_start_by (s_shell_with_late_job, NULL, 60 * S_SECOND);
    s_await_byte ();
    dtctl_supervisor_signal (&supervisor, SIGTERM);
    ck_assert_int_eq (WTERMSIG (s_await_end (&supervisor).status), SIGTERM);
    ck_assert (s_all_gone (0));
}
END_TEST

START_TEST (without_a_lease_only_the_command_is_waited_for)
{
    dtctl_supervisor_t supervisor = s_start ("sleep 20 & echo $! >&9; exit 3", 0);
    char text[32] = "";
    ck_assert_int_eq (WEXITSTATUS (s_await_end (&supervisor).status), 3);
    ck_assert (!s_all_gone (0));
    ck_assert_int_gt (read (s_alive[0], text, sizeof text - 1), 0);
    ck_assert_int_eq (kill ((pid_t) atol (text), SIGKILL), 0);
}
END_TEST

START_TEST (without_a_lease_all_end_when_the_command_is_asked_to)
{
    dtctl_supervisor_t supervisor = s_start ("sh -c 'echo >&9; sleep 60; :'; :", 0);
    s_await_byte ();
    dtctl_supervisor_signal (&supervisor, SIGHUP);
    ck_assert_int_eq (WTERMSIG (s_await_end (&supervisor).status), SIGHUP);
    ck_assert (s_all_gone (0));
}
END_TEST

START_TEST (an_interrupt_is_the_commands_own_matter_while_it_runs)
{
    dtctl_supervisor_t supervisor = s_start ("echo >&9; sleep 0.3; exit 4", 60 * S_SECOND);
    s_await_byte ();
    dtctl_supervisor_tell (&supervisor, DTCTL_SUPERVISOR_INTERRUPT);
    ck_assert_int_eq (WEXITSTATUS (s_await_end (&supervisor).status), 4);
}
END_TEST

START_TEST (a_renewed_lease_leaves_the_command_alone)
{
    dtctl_supervisor_t supervisor = s_start ("sleep 0.8; exit 6", S_SECOND / 2);
    for (int i = 0; i < 30; i++) {
        dtctl_supervisor_lease (&supervisor, S_SECOND / 2);
        poll (NULL, 0, 20);
    }
    dtctl_supervisor_lease (&supervisor, 60 * S_SECOND);
    dtctl_supervisor_end_t end = s_await_end (&supervisor);
    ck_assert_int_eq (WEXITSTATUS (end.status), 6);
    ck_assert (!end.lost);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("supervisor");
    tcase_add_test (tcase, the_commands_end_is_told);
    tcase_add_test (tcase, an_end_is_told_though_the_supervisor_was_told_something_meanwhile);
    tcase_add_test (tcase, with_the_lock_all_end_that_the_command_started);
    tcase_add_test (tcase, without_renewals_all_end_before_the_lease);
    tcase_add_test (tcase, all_end_before_the_lease_when_dtctl_is_killed);
    tcase_add_test (tcase, all_end_when_the_supervisor_is_killed);
    tcase_add_test (tcase, what_works_on_behind_the_command_is_waited_for);
    tcase_add_test (tcase, a_daemon_stays_when_the_command_has_ended);
    tcase_add_loop_test (tcase, a_server_that_detached_is_not_waited_for_and_stays, 0,
                         sizeof s_servers / sizeof s_servers[0]);
    tcase_add_loop_test (tcase, a_subshell_that_works_beside_its_server_is_waited_for, 0,
                         sizeof s_work / sizeof s_work[0]);
    tcase_add_loop_test (tcase, a_job_that_only_inherited_nohup_is_waited_for, 0, 2);
    tcase_add_test (tcase, who_asks_dtctl_to_end_means_the_command_and_what_it_left);
    tcase_add_test (tcase, a_signal_is_passed_on_as_it_is);
    tcase_add_test (tcase, an_interrupt_that_was_sent_reaches_what_a_shell_waits_for);
    tcase_add_test (tcase, nobody_who_starts_meanwhile_misses_a_signal);
    tcase_add_loop_test (tcase, a_program_that_a_shell_is_about_to_start_misses_no_signal, 0, 2);
    tcase_add_test (tcase, a_shell_that_never_sleeps_gets_its_signal);
    tcase_add_test (tcase, a_program_that_a_shell_is_just_starting_misses_no_signal);
    tcase_add_test (tcase, a_program_that_a_shell_just_put_into_the_background_misses_no_signal);
    tcase_add_test (tcase, a_signal_before_the_command_runs_is_the_commands);
    tcase_add_test (tcase, without_a_lease_only_the_command_is_waited_for);
    tcase_add_test (tcase, without_a_lease_all_end_when_the_command_is_asked_to);
    tcase_add_test (tcase, an_interrupt_is_the_commands_own_matter_while_it_runs);
    tcase_add_test (tcase, a_renewed_lease_leaves_the_command_alone);
    Suite *suite = suite_create ("dtctl_supervisor");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
