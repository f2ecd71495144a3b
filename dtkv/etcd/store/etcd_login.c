#include "dtkv/etcd/store/etcd_login.h"

#include <openssl/evp.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>

#include "base/dt_assert.h"
#include "base/dt_base64.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/client/open/client_open.h"
#include "dtkv/etcd/rpc/etcd_token_uses.h"
#include "dtkv/etcd/store/etcd_login_pool.h"
#include "dtkv/service/cluster/admin_node.h"
#include "transport/security/curve_key_read.h"
#include "transport/security/key_file_posix.h"

enum {
    S_WAITING_MAX = 10000, // logins that wait for a connection
    S_WAIT_MS = 30000,     // for so long at most
    S_RETRY_MS = 10,
    S_NAME_BYTES_MAX = 1024, // no principal has a longer name, and waiting logins keep theirs
    S_NONCE_BYTES = 12,
    S_TAG_BYTES = 16,
    S_FIRST_ASK_MS = 500, // etcdctl waits two seconds for a login, and must hear of a limit by then
};

// What a token seals. All gateways are of one kind of machine, or the token is not good elsewhere.
typedef struct {
    int64_t issued_s; // wall clock
    curve_key_t secret;
} s_pass_t;

typedef struct {
    uint8_t nonce[S_NONCE_BYTES];
    uint8_t sealed[sizeof (s_pass_t)];
    uint8_t tag[S_TAG_BYTES];
} s_token_t;

// One attempt to log in.
typedef struct s_login {
    struct s_login *next; // among those that wait
    etcd_logins_t *logins;
    char *name; // owned; the principal that the client claims to be
    curve_key_t secret;
    etcd_login_done_t *done;
    void *user;
    int64_t deadline_ms;                 // for getting a connection
    etcd_login_connection_t *connection; // NULL while it waits
    bool is_repeated;                    // the first, short question has ended
} s_login_t;

struct etcd_logins {
    tcp_loop_t *loop;
    etcd_login_pool_t *pool;
    etcd_token_uses_t *uses;           // owned
    uint8_t seal[EVP_MAX_MD_SIZE];     // of tokens
    s_login_t *waiting, **waiting_end; // in the order of their arrival
    uint32_t waiting_count;
    tcp_timer_t retry; // runs while logins wait
};

static void s_finish (s_login_t *self, const char *token, etcd_error_t error)
{
    self->done (self->user, token, error);
    curve_wipe (&self->secret, sizeof self->secret);
    free (self->name);
    free (self);
}

etcd_logins_t *etcd_logins_new (etcd_store_t *store)
{
    const char *file = etcd_store_options (store).key_file;
    key_file_complaint_t why;
    key_file_t keys;
    if (!file || key_file_load (&keys, file, KEY_FILE_CLIENT, &why) != 0) {
        return NULL;
    }
    etcd_logins_t *self = dt_zalloc (1, sizeof *self);
    self->loop = etcd_store_loop (store);
    self->pool = etcd_login_pool_new (store, &keys);
    self->uses = etcd_token_uses_new ();
    self->waiting_end = &self->waiting;
    // Not the key itself: it is for something else.
    static const char purpose[] = "tokens of dtetcd";
    uint8_t both[sizeof purpose + CURVE_KEY_BYTES];
    memcpy (both, purpose, sizeof purpose);
    memcpy (both + sizeof purpose, keys.own.pairs[0].secret_key.bytes, CURVE_KEY_BYTES);
    key_file_wipe (&keys);
    int done = EVP_Digest (both, sizeof both, self->seal, NULL, EVP_sha256 (), NULL);
    dt_assert (done == 1);
    curve_wipe (both, sizeof both);
    return self;
}

void etcd_logins_destroy (etcd_logins_t **self_p)
{
    etcd_logins_t *self = *self_p;
    if (!self) {
        return;
    }
    etcd_login_pool_destroy (&self->pool);
    while (self->waiting) {
        s_login_t *login = self->waiting;
        self->waiting = login->next;
        s_finish (login, NULL, ETCD_ERROR_STOPPED);
    }
    tcp_timer_stop (&self->retry);
    etcd_token_uses_destroy (&self->uses);
    curve_wipe (self->seal, sizeof self->seal);
    free (self);
    *self_p = NULL;
}

// --- tokens ----------------------------------------------------------------------------------------

static void s_seal (const etcd_logins_t *self, const curve_key_t *secret,
                    char text[ETCD_LOGIN_TOKEN_BYTES])
{
    s_pass_t pass = {.issued_s = time (NULL), .secret = *secret};
    s_token_t token;
    int bytes;
    ssize_t drawn = getrandom (token.nonce, sizeof token.nonce, 0);
    dt_assert (drawn == sizeof token.nonce); // so few are always there
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new ();
    bool done =
        cipher &&
        EVP_EncryptInit_ex (cipher, EVP_aes_256_gcm (), NULL, self->seal, token.nonce) == 1 &&
        EVP_EncryptUpdate (cipher, token.sealed, &bytes, (const uint8_t *) &pass, sizeof pass) ==
            1 &&
        EVP_EncryptFinal_ex (cipher, token.sealed + bytes, &bytes) == 1 &&
        EVP_CIPHER_CTX_ctrl (cipher, EVP_CTRL_GCM_GET_TAG, S_TAG_BYTES, token.tag) == 1;
    dt_assert (done);
    EVP_CIPHER_CTX_free (cipher);
    curve_wipe (&pass, sizeof pass);
    dt_buffer_t out = {0};
    dt_base64_write (&out, &token, sizeof token);
    dt_assert (out.bytes < ETCD_LOGIN_TOKEN_BYTES);
    memcpy (text, out.data, out.bytes);
    text[out.bytes] = 0;
    dt_buffer_deinit (&out);
}

static bool s_unseal (const etcd_logins_t *self, const char *text, curve_key_t *secret)
{
    dt_buffer_t in = {0};
    s_token_t token;
    s_pass_t pass;
    int bytes;
    bool good = dt_base64_read (&in, text, strlen (text)) == 0 && in.bytes == sizeof token;
    if (good) {
        memcpy (&token, in.data, sizeof token);
    }
    dt_buffer_deinit (&in);
    if (!good) {
        return false;
    }
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new ();
    good = cipher &&
           EVP_DecryptInit_ex (cipher, EVP_aes_256_gcm (), NULL, self->seal, token.nonce) == 1 &&
           EVP_DecryptUpdate (cipher, (uint8_t *) &pass, &bytes, token.sealed,
                              sizeof token.sealed) == 1 &&
           EVP_CIPHER_CTX_ctrl (cipher, EVP_CTRL_GCM_SET_TAG, S_TAG_BYTES, token.tag) == 1 &&
           EVP_DecryptFinal_ex (cipher, (uint8_t *) &pass + bytes, &bytes) == 1;
    EVP_CIPHER_CTX_free (cipher);
    if (good) {
        const etcd_token_t checked = {text, dt_hash64 (&pass.secret, sizeof pass.secret, 0),
                                      pass.issued_s};
        good = etcd_token_uses_renew (self->uses, &checked, time (NULL));
    }
    *secret = pass.secret;
    curve_wipe (&pass, sizeof pass);
    return good;
}

uint64_t etcd_login_key_number (const etcd_logins_t *self, const char *token)
{
    curve_key_t secret = {0};
    const uint64_t number =
        s_unseal (self, token, &secret) ? dt_hash64 (&secret, sizeof secret, 0) | 1 : 0;
    curve_wipe (&secret, sizeof secret);
    return number;
}

etcd_store_t *etcd_login_store (etcd_logins_t *self, etcd_call_t *call)
{
    curve_key_t secret = {0};
    etcd_store_t *store = NULL;
    if (s_unseal (self, etcd_call_token (call), &secret)) {
        store = etcd_login_pool_serve (self->pool, &secret, call);
    } else {
        etcd_error_end (call, ETCD_ERROR_INVALID_AUTH_TOKEN);
    }
    curve_wipe (&secret, sizeof secret);
    return store;
}

// --- logins ----------------------------------------------------------------------------------------

// Whether a question that failed might have succeeded with more time.
static bool s_needs_time (etcd_store_t *store, int code)
{
    const dt_client_t *client = etcd_store_client (store);
    return code >= DT_MALFORMED && code != DT_DENIED && client &&
           !client_open_connection_limit (client);
}

// The nodes say by which name they know the key.
static void s_on_name (void *user, const dt_result_t *result)
{
    s_login_t *self = user;
    etcd_store_t *store = etcd_login_connection_store (self->connection);
    if (!self->is_repeated && s_needs_time (store, result->code)) {
        self->is_repeated = true;
        ETCD_STORE_ASK (store, s_on_name, self, dt_client_get_async, dt_text (ETCD_LOGIN_OWN_NAME),
                        NULL);
        return;
    }
    etcd_login_connection_hear (self->connection, result);
    dt_node_t node;
    if (dt_result_node (result, &node) && admin_says (node.value, self->name)) {
        char token[ETCD_LOGIN_TOKEN_BYTES];
        etcd_login_connection_accept (self->connection, self->name);
        s_seal (self->logins, &self->secret, token);
        s_finish (self, token, 0);
    } else if (result->code == DT_NOT_FOUND) { // no rules are in force
        s_finish (self, NULL, ETCD_ERROR_AUTH_NOT_ENABLED);
    } else {
        const bool is_wrong = dt_code_is_success (result->code) || result->code == DT_DENIED ||
                              etcd_login_connection_was_refused (self->connection);
        s_finish (self, NULL, is_wrong ? ETCD_ERROR_AUTH_FAILED : etcd_error_of_result (result));
    }
}

// False: there is no connection for it yet, and *error says why.
static bool s_try (s_login_t *self, etcd_error_t *error)
{
    self->connection = etcd_login_pool_try (self->logins->pool, &self->secret, error);
    if (self->connection) {
        etcd_store_t *store = etcd_login_connection_store (self->connection);
        ETCD_STORE_ASK (store, s_on_name, self, dt_client_get_async, dt_text (ETCD_LOGIN_OWN_NAME),
                        &(dt_call_options_t){.timeout_ms = S_FIRST_ASK_MS});
    }
    return self->connection != NULL;
}

static void s_on_retry (void *argument)
{
    etcd_logins_t *self = argument;
    while (self->waiting) {
        s_login_t *login = self->waiting;
        etcd_error_t error = ETCD_ERROR_TIMEOUT;
        const bool has_begun = s_try (login, &error);
        if (!has_begun && tcp_loop_now_ms (self->loop) < login->deadline_ms) {
            tcp_timer_start (self->loop, &self->retry, S_RETRY_MS, s_on_retry, self);
            return;
        }
        self->waiting = login->next;
        self->waiting_end = self->waiting ? self->waiting_end : &self->waiting;
        self->waiting_count--;
        if (!has_begun) {
            s_finish (login, NULL, error);
        }
    }
}

void etcd_login (etcd_logins_t *self, const char *name, const char *password,
                 etcd_login_done_t *done, void *user)
{
    s_login_t *login = dt_zalloc (1, sizeof *login);
    login->logins = self;
    login->name = dt_strdup (name);
    login->done = done;
    login->user = user;
    login->deadline_ms = tcp_loop_now_ms (self->loop) + S_WAIT_MS;
    if (curve_key_read (&login->secret, password) != NULL || strlen (name) > S_NAME_BYTES_MAX) {
        s_finish (login, NULL, ETCD_ERROR_AUTH_FAILED);
        return;
    }
    // A key that has a connection need not wait behind those that have none.
    etcd_error_t error;
    if ((!self->waiting || etcd_login_pool_has (self->pool, &login->secret)) &&
        s_try (login, &error)) {
        return;
    }
    if (self->waiting_count == S_WAITING_MAX) {
        s_finish (login, NULL, ETCD_ERROR_TOO_MANY_REQUESTS);
        return;
    }
    *self->waiting_end = login;
    self->waiting_end = &login->next;
    if (self->waiting_count++ == 0) {
        tcp_timer_start (self->loop, &self->retry, S_RETRY_MS, s_on_retry, self);
    }
}
