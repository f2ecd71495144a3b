// archive_launcher - bin/NAME of the portable archive. It is linked statically.
//
// The kernel finds a program's loader only by a fixed path. So this process replaces itself with
// the archive's loader, which runs libexec/NAME. Each program has a copy of the loader under its
// own name, because that becomes the name of the process. The environment is not changed.

#include <err.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { EXIT_CANNOT_RUN = 127 };

// Remove the last name from a path, and return it.
static const char *s_cut_name (char *path)
{
    char *slash = strrchr (path, '/');
    if (!slash) {
        return "";
    }
    *slash = 0;
    return slash + 1;
}

int main (int argc, char **argv)
{
    char folder[PATH_MAX] = "";
    if (readlink ("/proc/self/exe", folder, sizeof folder - 1) < 0) {
        err (EXIT_CANNOT_RUN, "/proc must be mounted; cannot read /proc/self/exe");
    }
    const char *name = s_cut_name (folder);
    s_cut_name (folder);

    char *loader = NULL;
    char **words = calloc ((size_t) argc + 2, sizeof *words);
    if (!words || asprintf (&loader, "%s/libexec/loader/%s", folder, name) < 0 ||
        asprintf (&words[1], "%s/libexec/%s", folder, name) < 0) {
        err (EXIT_CANNOT_RUN, "cannot start");
    }
    words[0] = argv[0];
    memcpy (words + 2, argv + 1, (size_t) argc * sizeof *words);
    execv (loader, words);
    warn ("cannot run %s", loader);
    errx (EXIT_CANNOT_RUN,
          "keep the unpacked folder whole, and use symbolic links to its programs");
}
