// dtd_help - the text of dtd --help.

#ifndef DTD_HELP_H
#define DTD_HELP_H

// Print it on standard output.
void dtd_help (void);

#endif // DTD_HELP_H
