#include "dtkv/etcd/store/etcd_login.h"

#include <openssl/evp.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>

#include "base/dt_assert.h"
#include "base/dt_base64.h"
#include "base/dt_memory.h"
#include "dtkv/client/open/client_open.h"
#include "transport/security/curve_key_read.h"
#include "transport/security/key_file_posix.h"

enum {
    S_UNKNOWN_MAX = 16, // at the same time, of whom nobody knows yet who they are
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

typedef struct s_login {
    struct s_login *next;
    etcd_logins_t *logins;
    curve_key_t secret;
    etcd_store_t *store;
    bool known;    // he has shown who he is
    uint32_t asks; // questions about that
} s_login_t;

struct etcd_logins {
    etcd_store_t *store; // the gateway's own
    tcp_loop_t *loop;
    char *endpoints; // owned; NULL: those in the key file
    char *root;
    char *client_url;
    char *key_file;                // owned; the gateway's, where logins find new cluster keys
    key_file_t keys;               // the gateway's, as they were at the start
    uint8_t seal[EVP_MAX_MD_SIZE]; // of tokens
    s_login_t *first;              // the one asked for last
    uint32_t count, unknown;
};

etcd_logins_t *etcd_logins_new (etcd_store_t *store, const etcd_store_options_t *options)
{
    key_file_complaint_t why;
    key_file_t keys;
    if (!options->key_file ||
        key_file_load (&keys, options->key_file, KEY_FILE_CLIENT, &why) != 0) {
        return NULL;
    }
    etcd_logins_t *self = dt_zalloc (1, sizeof *self);
    self->store = store;
    self->loop = etcd_store_loop (store);
    self->endpoints = options->endpoints ? dt_strdup (options->endpoints) : NULL;
    self->root = dt_strdup (options->root);
    self->client_url = dt_strdup (options->client_url);
    self->key_file = dt_strdup (options->key_file);
    self->keys = keys;
    key_file_wipe (&keys);
    // Not the key itself: it is for something else.
    static const char purpose[] = "tokens of dtetcd";
    uint8_t both[sizeof purpose + CURVE_KEY_BYTES];
    memcpy (both, purpose, sizeof purpose);
    memcpy (both + sizeof purpose, self->keys.own.pairs[0].secret_key.bytes, CURVE_KEY_BYTES);
    int done = EVP_Digest (both, sizeof both, self->seal, NULL, EVP_sha256 (), NULL);
    dt_assert (done == 1);
    curve_wipe (both, sizeof both);
    return self;
}

static void s_destroy (s_login_t *self)
{
    etcd_store_close (&self->store);
    curve_wipe (&self->secret, sizeof self->secret);
    free (self);
}

void etcd_logins_destroy (etcd_logins_t **self_p)
{
    etcd_logins_t *self = *self_p;
    if (!self) {
        return;
    }
    while (self->first) {
        s_login_t *login = self->first;
        self->first = login->next;
        login->known = true; // questions that end now must not look for it here
        s_destroy (login);
    }
    key_file_wipe (&self->keys);
    curve_wipe (self->seal, sizeof self->seal);
    free (self->endpoints);
    free (self->key_file);
    free (self->root);
    free (self->client_url);
    free (self);
    *self_p = NULL;
}

// --- principals ------------------------------------------------------------------------------------

static s_login_t *s_find (etcd_logins_t *self, const curve_key_t *secret)
{
    for (s_login_t **at = &self->first; *at; at = &(*at)->next) {
        s_login_t *login = *at;
        if (memcmp (&login->secret, secret, sizeof *secret) == 0) {
            *at = login->next;
            login->next = self->first;
            self->first = login;
            return login;
        }
    }
    return NULL;
}

static bool s_public_key (const curve_key_t *secret, curve_key_t *public_key)
{
    size_t bytes = sizeof public_key->bytes;
    EVP_PKEY *pair =
        EVP_PKEY_new_raw_private_key (EVP_PKEY_X25519, NULL, secret->bytes, sizeof secret->bytes);
    bool done = pair && EVP_PKEY_get_raw_public_key (pair, public_key->bytes, &bytes) == 1;
    EVP_PKEY_free (pair);
    return done;
}

// Connect as the owner of a key, whoever that is. NULL: it cannot be.
static s_login_t *s_open (etcd_logins_t *self, const curve_key_t *secret)
{
    key_file_t file = self->keys;
    file.own.pairs[0].secret_key = *secret;
    etcd_store_t *store = NULL;
    if (self->count < ETCD_LOGINS_MAX && s_public_key (secret, &file.own.pairs[0].public_key)) {
        dt_buffer_t text = {0};
        char why[256];
        dt_buffer_reserve (&text, KEY_FILE_BYTES_MAX);
        key_file_format (&file, &text);
        const etcd_store_options_t options = {
            .endpoints = self->endpoints,
            .key_file = self->key_file,
            .key = dt_bytes (text.data, text.bytes),
            .root = self->root,
            .client_url = self->client_url,
            .home = etcd_store_home (self->store),
        };
        (void) etcd_store_open (&store, self->loop, &options, why, sizeof why);
        curve_wipe (text.data, text.bytes);
        dt_buffer_deinit (&text);
    }
    key_file_wipe (&file);
    if (!store) {
        return NULL;
    }
    s_login_t *login = dt_zalloc (1, sizeof *login);
    login->logins = self;
    login->secret = *secret;
    login->store = store;
    login->next = self->first;
    self->first = login;
    self->count++;
    self->unknown++;
    return login;
}

// --- tokens ----------------------------------------------------------------------------------------

static int64_t s_now_s (void)
{
    return (int64_t) time (NULL);
}

static void s_seal (const etcd_logins_t *self, const curve_key_t *secret,
                    char text[ETCD_LOGIN_TOKEN_BYTES])
{
    s_pass_t pass = {.issued_s = s_now_s (), .secret = *secret};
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
    // Clocks of other gateways may be ahead of this one's.
    good = good && s_now_s () - pass.issued_s < ETCD_LOGIN_HOURS * 3600;
    *secret = pass.secret;
    curve_wipe (&pass, sizeof pass);
    return good;
}

etcd_store_t *etcd_login_store (etcd_logins_t *self, const char *token)
{
    curve_key_t secret = {0};
    s_login_t *login = NULL;
    if (s_unseal (self, token, &secret)) {
        login = s_find (self, &secret);
        login = login ? login : s_open (self, &secret);
    }
    curve_wipe (&secret, sizeof secret);
    if (!login) {
        return NULL;
    }
    if (!login->known) { // he would have no token
        login->known = true;
        self->unknown--;
    }
    return login->store;
}

// --- logins ----------------------------------------------------------------------------------------

typedef struct {
    s_login_t *login;
    char *name; // owned; who he says he is
    etcd_login_done_t *done;
    void *user;
    bool is_repeated; // the first, short question has ended
} s_ask_t;

// Not within an answer of the store that is closed.
static void s_close (void *login)
{
    s_destroy (login);
}

// Who has shown nothing keeps no connection.
static void s_settle (s_login_t *login, bool known)
{
    etcd_logins_t *self = login->logins;
    login->asks--;
    if (known && !login->known) {
        login->known = true;
        self->unknown--;
    }
    if (login->known || login->asks > 0) {
        return;
    }
    s_login_t **at = &self->first;
    while (*at != login) {
        at = &(*at)->next;
    }
    *at = login->next;
    self->count--;
    self->unknown--;
    tcp_loop_defer (self->loop, s_close, login);
}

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
    s_ask_t *self = user;
    if (!self->is_repeated && s_needs_time (self->login->store, result->code)) {
        self->is_repeated = true;
        ETCD_STORE_ASK (self->login->store, s_on_name, self, dt_client_get_async,
                        dt_text ("@access.self"), NULL);
        return;
    }
    dt_node_t node;
    char token[ETCD_LOGIN_TOKEN_BYTES];
    bool known = dt_result_node (result, &node) && node.value.bytes == strlen (self->name) &&
                 memcmp (node.value.data, self->name, node.value.bytes) == 0;
    if (known) {
        s_seal (self->login->logins, &self->login->secret, token);
        self->done (self->user, token, 0);
    } else if (result->code == DT_NOT_FOUND) { // no rules are in force
        self->done (self->user, NULL, ETCD_ERROR_AUTH_NOT_ENABLED);
    } else {
        bool wrong = dt_code_is_success (result->code) || result->code == DT_DENIED;
        self->done (self->user, NULL,
                    wrong ? ETCD_ERROR_AUTH_FAILED : etcd_error_of_result (result));
    }
    s_settle (self->login, known);
    free (self->name);
    free (self);
}

void etcd_login (etcd_logins_t *self, const char *name, const char *password,
                 etcd_login_done_t *done, void *user)
{
    curve_key_t secret = {0};
    if (curve_key_read (&secret, password) != NULL) {
        done (user, NULL, ETCD_ERROR_AUTH_FAILED);
        return;
    }
    s_login_t *login = s_find (self, &secret);
    if (!login && self->unknown < S_UNKNOWN_MAX) {
        login = s_open (self, &secret);
    }
    curve_wipe (&secret, sizeof secret);
    if (!login) {
        done (user, NULL, ETCD_ERROR_TOO_MANY_REQUESTS);
        return;
    }
    s_ask_t *ask = dt_zalloc (1, sizeof *ask);
    ask->login = login;
    ask->name = dt_strdup (name);
    ask->done = done;
    ask->user = user;
    login->asks++;
    ETCD_STORE_ASK (login->store, s_on_name, ask, dt_client_get_async, dt_text ("@access.self"),
                    &(dt_call_options_t){.timeout_ms = S_FIRST_ASK_MS});
}
