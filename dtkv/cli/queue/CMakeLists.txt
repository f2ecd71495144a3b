target_sources (dtctl PRIVATE
    dtctl_message.c dtctl_position.c dtctl_publish.c dtctl_read.c dtctl_start.c dtctl_topic.c
    dtctl_topic_show.c dtctl_job.c dtctl_queue.c dtctl_queue_jobs.c dtctl_queue_show.c dtctl_work.c
    dtctl_layout.c dtctl_outbox.c dtctl_partitions.c dtctl_producer.c dtctl_resume.c dtctl_sink.c
    dtctl_timer.c)
