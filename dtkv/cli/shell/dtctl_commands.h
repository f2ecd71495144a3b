// dtctl_commands - the parts that dtctl_commands () joins. Each ends at a command without a name.

#ifndef DTCTL_COMMANDS_H
#define DTCTL_COMMANDS_H

#include "dtkv/cli/dtctl.h"

extern const dtctl_command_t dtctl_data_commands[], dtctl_topic_commands[];
extern const dtctl_command_t dtctl_program_commands[];

#endif // DTCTL_COMMANDS_H
