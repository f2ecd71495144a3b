dt_need (ZMQ libzmq)

dt_library (dt_bench
    SOURCES dtbench_dealers.c dtbench_options.c dtbench_plain.c dtbench_probe.c dtbench_process.c
            dtbench_report.c dtbench_watch.c dtbench_work.c dtbench_worker.c
            dtbench_bystander.c dtbench_jobs.c dtbench_link.c
    LINK dt_client dt_protocol dt_base_posix PkgConfig::ZMQ Threads::Threads)
dt_program (dtbench SOURCES dtbench.c LINK dt_bench)
dt_install_program (dtbench 1 "measure a node of Dongting, and what the machine itself can do")
