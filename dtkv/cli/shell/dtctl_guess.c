#include "dtkv/cli/shell/dtctl_guess.h"

#include <string.h>
#include <strings.h>

#include "base/dt_assert.h"
#include "dtkv/cli/dtctl_advice.h"

#define S_REMOVE "rm KEY for one key, or dtctl rm -r PATH for a directory"
#define S_LIST   "ls -R PATH, or dtctl ls PATH --prefix TEXT for names that begin with TEXT"

// The first row that matches counts. A row with one of our own names is for Redis's capitals.
static const dtctl_guess_t s_guesses[] = {
    {"set",
     "put KEY VALUE, with --ttl DURATION to expire; only if it is new: dtctl cas KEY --absent "
     "VALUE",
     {"put"},
     1,
     2},
    {"setnx", "cas KEY --absent VALUE", {"cas", "--absent"}, 2, 2},
    {"get", "get KEY", {"get"}, 1, 1},
    {"stat", "get -l KEY", {"get", "-l"}, 1, 1},
    {"del", S_REMOVE, {"rm"}, 1, 1},
    {"delete", S_REMOVE, {"rm"}, 1, 1},
    {"remove", S_REMOVE, {"rm"}, 1, 1},
    {"unlink", S_REMOVE, {"rm"}, 1, 1},
    {"deleteall", "rm -r PATH", {"rm", "-r"}, 1, 1},
    {"rmr", "rm -r PATH", {"rm", "-r"}, 1, 1},
    {"list", "ls PATH", {"ls"}, 0, 1},
    {"keys *", "ls -R", {"ls", "-R"}, 0, 0},
    {"keys", S_LIST, {"ls", "-R"}, 0, 0},
    {"find", S_LIST, {"ls", "-R"}, 0, 1},
    {"incr", "incr KEY", {"incr"}, 1, 1},
    {"incrby", "incr KEY NUMBER", {"incr"}, 2, 2},
    {"renamenx", "mv KEY NEW-KEY", {"mv"}, 2, 2},
    {"ttl", "ttl KEY", {"ttl"}, 1, 1},
    {"ping", "ping", {"ping"}, 0, 0},
    {"info", "info", {"info"}, 0, 0},
    {"compact", "forget INDEX", {"forget"}, 1, 1},
    {"compaction", "forget INDEX", {"forget"}, 1, 1},
    {"publish", "publish PATH VALUE", {"publish"}, 1, 2},
    {"produce", "publish PATH VALUE", {"publish"}, 1, 2},
    {"subscribe", "read PATH --follow", {"read", "--follow", "--from", "end"}, 1, 1},
    {"topic create", "topic add PATH", {"topic", "add"}, 2, 2},
    {"queue create", "queue add PATH NAME", {"queue", "add"}, 3, 3},
    {"lease list", "session ls", {"session", "ls"}, 1, 1},
    {"health", "cluster", {"cluster"}, 0, 0},
    {"cluster-health", "cluster", {"cluster"}, 0, 0},
    {"endpoint health", "cluster", {"cluster"}, 0, 0},
    {"endpoint status", "status", {"status"}, 0, 0},
    {"move-leader", "transfer-leader ID", {"transfer-leader"}, 1, 1},

    {"cat", .advice = "get KEY"},
    {"exists", .advice = "get -l KEY, which exits with code 3 if the key is missing"},
    {"type", .advice = "get -l KEY"},
    {"mget", .advice = "txn 'then get KEY' 'get KEY'"},
    {"mset", .advice = "txn 'then put KEY VALUE' 'put KEY VALUE'"},
    {"multi", .advice = "txn"},
    {"create", .advice = "cas KEY --absent VALUE, or dtctl mkdir PATH"},
    {"getset", .advice = "put --previous KEY VALUE"},
    {"setex", .advice = "put --ttl DURATION KEY VALUE"},
    {"expire", .advice = "put --convert --ttl DURATION KEY VALUE, or dtctl ttl KEY DURATION if the "
                         "key is temporary"},
    {"persist", .advice = "put --convert KEY VALUE"},
    {"decr", .advice = "incr KEY -1"},
    {"decrby", .advice = "incr KEY -NUMBER"},
    {"rename", .advice = "mv KEY NEW-KEY, which does not replace an existing key"},
    {"scan", .advice = S_LIST},
    {"count", .advice = "ls -R --count-only PATH"},
    {"dbsize", .advice = "ls -R --count-only, which also counts directories"},
    {"flushall", .advice = "rm -r PATH for each name that dtctl ls shows"},
    {"hset", .advice = "put -p PATH.FIELD VALUE"},
    {"hget", .advice = "get PATH.FIELD"},
    {"hgetall", .advice = "ls -v PATH"},
    {"monitor", .advice = "watch ."},
    {"lpush", .advice = "publish PATH VALUE, after dtctl topic add PATH"},
    {"consume", .advice = "read PATH --consumer NAME, or dtctl work"},
    {"consumer", .advice = "topic show PATH, dtctl position or dtctl queue"},
    {"lease revoke", .advice = "session close ID"},
    {"lease keep-alive", .advice = "session keepalive ID, which renews it once"},
    {"lease timetolive", .advice = "session ls ID"},
    {"lease",
     .advice = "session open --ttl DURATION, or dtctl put --ttl DURATION KEY VALUE for one key"},
    {"kv", .advice = "the same command without kv"},
    {"sync", .advice = "not needed, because get already sees all earlier writes"},
    {"defrag", .advice = "not needed"},
    {"endpoint", .advice = "cluster"},
    {"alarm", .advice = "cluster"},
    {"leader", .advice = "members"},
    {"operator", .advice = "members"},
    {"observer", .advice = "member add ID --observer, or dtctl member remove ID"},
    {"save", .advice = "backup save DIR"},
    {"restore", .advice = "backup restore DIR, or dtd --restore BACKUP"},
    {"auth", .advice = "access init"},
    {"user", .advice = "access show, or dtctl access add"},
    {"role", .advice = "access show, or dtctl access grant"},
};

static bool s_matches (const char *theirs, const char *word, const char *next)
{
    const size_t bytes = strcspn (theirs, " ");
    if (strlen (word) != bytes || strncasecmp (theirs, word, bytes) != 0) {
        return false;
    }
    return theirs[bytes] ? next && strcasecmp (theirs + bytes + 1, next) == 0
                         : !dtctl_command_find (word);
}

const dtctl_guess_t *dtctl_guess_find (const char *word, const char *next)
{
    for (size_t i = 0; i < sizeof s_guesses / sizeof *s_guesses; i++) {
        if (s_matches (s_guesses[i].theirs, word, next)) {
            return &s_guesses[i];
        }
    }
    return NULL;
}

void dtctl_guess_begin (dtctl_t *self, const dtctl_guess_t *guess)
{
    int count = 1;
    while (count < DTCTL_GUESS_WORDS_MAX && guess->ours[count]) {
        count++;
    }
    dt_buffer_t problem = {0};
    const int rc = dtctl_args_parse (&self->args, count - 1, guess->ours + 1, &problem);
    dt_assert (rc == 0);
    dt_buffer_deinit (&problem);
}

int dtctl_guess_check (const dtctl_t *self, const dtctl_guess_t *guess)
{
    const size_t count = self->args.arguments_count;
    // In etcdctl, --prefix takes no value, so the words after it would change their meaning.
    const bool has_prefix =
        dtctl_takes (self->command, "prefix") && dtctl_args_has (&self->args, "prefix");
    if (count >= guess->arguments_min && count <= guess->arguments_max && !has_prefix) {
        return 0;
    }
    return dtctl_usage (self, "%s does not work with these arguments; in dtctl: %s", guess->theirs,
                        guess->advice);
}

int dtctl_guess_check_prefix (const dtctl_t *self, const char *last)
{
    const bool removes = dtctl_is (self, "rm");
    if (!removes && (!dtctl_is (self, "watch") || dtctl_args_has (&self->args, "list"))) {
        return 0;
    }
    const bool is_switch =
        last ? strcmp (last, "--prefix") == 0
             : dtctl_args_has (&self->args, "prefix") && self->args.arguments_count == 0;
    if (!is_switch) {
        return 0;
    }
    return dtctl_usage (self,
                        "--prefix needs a value and a directory: dtctl %s PATH --prefix TEXT; for "
                        "a whole directory, run %s",
                        self->command->name, removes ? "dtctl rm -r PATH" : "dtctl watch PATH");
}
