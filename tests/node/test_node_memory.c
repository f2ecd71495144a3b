#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_resources_posix.h"
#include "raft/engine/node_memory.h"
#include "tests/run_suite.h"

static char s_root[32]; // stands for /

static void s_setup (void)
{
    strcpy (s_root, "/tmp/node-memory-XXXXXX");
    ck_assert_ptr_nonnull (mkdtemp (s_root));
}

static void s_teardown (void)
{
    char command[64];
    snprintf (command, sizeof command, "rm -r %s", s_root);
    ck_assert_int_eq (system (command), 0);
}

static void s_write (const char *path, const char *text)
{
    char full[256];
    snprintf (full, sizeof full, "%s%s", s_root, path);
    for (char *slash = full + strlen (s_root); (slash = strchr (slash + 1, '/'));) {
        *slash = 0;
        mkdir (full, 0700);
        *slash = '/';
    }
    FILE *file = fopen (full, "w");
    ck_assert_ptr_nonnull (file);
    fputs (text, file);
    fclose (file);
}

START_TEST (a_machine_without_containers_has_its_memory)
{
    s_write ("/proc/meminfo", "MemTotal:        1024 kB\nMemFree: 5 kB\n");
    s_write ("/proc/self/cgroup", "0::/\n");
    ck_assert_uint_eq (dt_resources_memory (s_root), 1024 * 1024);
}
END_TEST

START_TEST (the_least_limit_of_the_groups_around_counts)
{
    s_write ("/proc/meminfo", "MemTotal: 1024 kB\n");
    s_write ("/proc/self/cgroup", "0::/system.slice/dongting.service\n");
    s_write ("/sys/fs/cgroup/system.slice/dongting.service/memory.max", "max\n");
    ck_assert_uint_eq (dt_resources_memory (s_root), 1024 * 1024);
    s_write ("/sys/fs/cgroup/system.slice/memory.max", "300000\n");
    ck_assert_uint_eq (dt_resources_memory (s_root), 300000);
    s_write ("/sys/fs/cgroup/system.slice/dongting.service/memory.max", "200000\n");
    ck_assert_uint_eq (dt_resources_memory (s_root), 200000);
}
END_TEST

START_TEST (the_older_groups_are_understood_from_inside_a_container)
{
    s_write ("/proc/meminfo", "MemTotal: 1024 kB\n");
    s_write ("/proc/self/cgroup", "5:cpu,cpuacct:/docker/abc\n4:memory:/docker/abc\n0::/\n");
    s_write ("/sys/fs/cgroup/memory/memory.limit_in_bytes", "500000\n");
    ck_assert_uint_eq (dt_resources_memory (s_root), 500000);
}
END_TEST

START_TEST (a_limit_on_tasks_is_found)
{
    s_write ("/proc/self/cgroup", "0::/pod/box\n");
    s_write ("/sys/fs/cgroup/pod/box/pids.max", "max\n");
    ck_assert_uint_eq (dt_resources_tasks (s_root), DT_RESOURCES_UNLIMITED);
    s_write ("/sys/fs/cgroup/pod/pids.max", "100\n");
    ck_assert_uint_eq (dt_resources_tasks (s_root), 100);
}
END_TEST

START_TEST (memory_high_is_a_limit)
{
    s_write ("/proc/meminfo", "MemTotal: 1024 kB\n");
    s_write ("/proc/self/cgroup", "0::/pod/box\n");
    s_write ("/sys/fs/cgroup/pod/box/memory.max", "500000\n");
    s_write ("/sys/fs/cgroup/pod/box/memory.high", "max\n");
    ck_assert_uint_eq (dt_resources_memory (s_root), 500000);
    s_write ("/sys/fs/cgroup/pod/memory.high", "400000\n");
    ck_assert_uint_eq (dt_resources_memory (s_root), 400000);
}
END_TEST

START_TEST (the_lowest_cpu_quota_counts_rounded_up)
{
    s_write ("/proc/self/cgroup", "0::/pod/box\n");
    s_write ("/sys/fs/cgroup/pod/box/cpu.max", "max 100000\n");
    ck_assert_uint_eq (dt_resources_processors (s_root), DT_RESOURCES_UNLIMITED);
    s_write ("/sys/fs/cgroup/pod/box/cpu.max", "400000 50000\n");
    ck_assert_uint_eq (dt_resources_processors (s_root), 8);
    s_write ("/sys/fs/cgroup/pod/cpu.max", "250000 100000\n");
    ck_assert_uint_eq (dt_resources_processors (s_root), 3);
    s_write ("/sys/fs/cgroup/cpu.max", "10000 100000\n");
    ck_assert_uint_eq (dt_resources_processors (s_root), 1);
}
END_TEST

START_TEST (a_cpu_quota_of_version_1_is_found_wherever_it_is_mounted)
{
    s_write ("/proc/self/cgroup", "6:cpuset:/other\n5:cpu,cpuacct:/docker/abc/unit\n0::/\n");
    s_write ("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
    s_write ("/sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n");
    ck_assert_uint_eq (dt_resources_processors (s_root), DT_RESOURCES_UNLIMITED);
    s_write ("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "600000\n");
    ck_assert_uint_eq (dt_resources_processors (s_root), 6);
    s_write ("/proc/self/mountinfo",
             "37 36 0:33 /docker/abc /cg/cpu,cpuacct rw shared:9 - cgroup cgroup rw,cpu,cpuacct\n");
    s_write ("/cg/cpu,cpuacct/unit/cpu.cfs_quota_us", "200000\n");
    s_write ("/cg/cpu,cpuacct/unit/cpu.cfs_period_us", "100000\n");
    ck_assert_uint_eq (dt_resources_processors (s_root), 2);
}
END_TEST

START_TEST (what_is_not_known_is_no_limit)
{
    ck_assert_uint_eq (dt_resources_memory (s_root), 0);
    ck_assert_uint_eq (node_memory_for_states (0, 1000), 0);
}
END_TEST

#define MIB           (UINT64_C (1) << 20)
#define CLIENTS_BYTES (625 * MIB) // 10,000 encrypted connections.

static uint64_t s_pool_bytes (const node_pools_t *pools)
{
    return pools->connection_bytes + pools->request_bytes + pools->reply_bytes +
           pools->unfinished_bytes;
}

// The least memory for each kind of node is in docs/operate/SIZING.md.
START_TEST (the_defaults_fit_into_the_memory_that_was_found)
{
    static const uint64_t least_mib[] = {559, 969, 1379, 1789};
    for (unsigned kind = 0; kind < 4; kind++) {
        for (uint64_t mib = least_mib[kind]; mib < 1000000; mib += 1 + mib / 100) {
            const node_memory_options_t options = {mib * MIB, 0,         64 * MIB,
                                                   kind & 1,  kind >> 1, CLIENTS_BYTES};
            const node_memory_plan_t plan = node_memory_plan (&options);
            ck_assert_uint_le (plan.total_bytes, options.found_bytes);
            ck_assert_uint_gt (plan.total_bytes,
                               plan.states_bytes / 16 * 17 + 64 * MIB + s_pool_bytes (&plan.pools));
            ck_assert_uint_eq (plan.states_bytes, (mib - 64) * MIB / 2);
        }
    }
}
END_TEST

START_TEST (a_small_node_keeps_its_default_and_learns_which_memory_max_would_fit)
{
    node_memory_options_t options = {1024 * MIB, 0, 64 * MIB, true, true, CLIENTS_BYTES};
    const node_memory_plan_t plan = node_memory_plan (&options);
    ck_assert_uint_eq (plan.states_bytes, 480 * MIB);
    ck_assert_uint_gt (plan.total_bytes, options.found_bytes);
    options.states_bytes = plan.fitting_bytes;
    ck_assert_uint_le (node_memory_plan (&options).total_bytes, options.found_bytes);
    options.states_bytes += MIB;
    ck_assert_uint_gt (node_memory_plan (&options).total_bytes, options.found_bytes);
}
END_TEST

START_TEST (a_small_node_is_not_advised_to_give_up_its_data_for_buffers)
{
    node_memory_options_t options = {512 * MIB, 400 * MIB, 64 * MIB, true, false, CLIENTS_BYTES};
    ck_assert_uint_eq (node_memory_plan (&options).advised_bytes, 224 * MIB);
    options.found_bytes = 768 * MIB;
    ck_assert_uint_eq (node_memory_plan (&options).advised_bytes / MIB, 263);
}
END_TEST

START_TEST (a_small_memory_max_does_not_limit_connections_while_memory_is_spare)
{
    node_memory_options_t options = {4096 * MIB, 128 * MIB, 64 * MIB, true, false, CLIENTS_BYTES};
    const uint64_t bytes = node_memory_plan (&options).pools.connection_bytes;
    ck_assert_uint_ge (bytes / 4 * 3, CLIENTS_BYTES);
    ck_assert_uint_lt (bytes / 4 * 3, CLIENTS_BYTES + MIB);

    options.found_bytes = 1024 * MIB;
    const node_memory_plan_t plan = node_memory_plan (&options);
    ck_assert_uint_gt (plan.pools.connection_bytes, 128 * MIB);
    ck_assert_uint_le (plan.total_bytes + plan.pools.connection_bytes, options.found_bytes);
}
END_TEST

START_TEST (a_memory_max_that_was_set_is_kept_and_the_pools_shrink)
{
    node_memory_options_t options = {8192 * MIB, 7000 * MIB, 64 * MIB, true, false, CLIENTS_BYTES};
    node_memory_plan_t plan = node_memory_plan (&options);
    ck_assert_uint_eq (plan.states_bytes, 7000 * MIB);
    ck_assert_uint_le (plan.total_bytes, options.found_bytes);

    options.states_bytes = 9000 * MIB;
    plan = node_memory_plan (&options);
    ck_assert_uint_eq (plan.states_bytes, 9000 * MIB);
    ck_assert_uint_gt (plan.total_bytes, options.found_bytes);
    ck_assert_uint_gt (plan.pools.connection_bytes, 1000 * MIB);
}
END_TEST

int main (void)
{
    TCase *tests = tcase_create ("memory");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_test (tests, the_defaults_fit_into_the_memory_that_was_found);
    tcase_add_test (tests, a_small_node_keeps_its_default_and_learns_which_memory_max_would_fit);
    tcase_add_test (tests, a_small_node_is_not_advised_to_give_up_its_data_for_buffers);
    tcase_add_test (tests, a_small_memory_max_does_not_limit_connections_while_memory_is_spare);
    tcase_add_test (tests, a_memory_max_that_was_set_is_kept_and_the_pools_shrink);
    tcase_add_test (tests, a_machine_without_containers_has_its_memory);
    tcase_add_test (tests, the_least_limit_of_the_groups_around_counts);
    tcase_add_test (tests, the_older_groups_are_understood_from_inside_a_container);
    tcase_add_test (tests, memory_high_is_a_limit);
    tcase_add_test (tests, a_limit_on_tasks_is_found);
    tcase_add_test (tests, the_lowest_cpu_quota_counts_rounded_up);
    tcase_add_test (tests, a_cpu_quota_of_version_1_is_found_wherever_it_is_mounted);
    tcase_add_test (tests, what_is_not_known_is_no_limit);
    Suite *suite = suite_create ("node_memory");
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
