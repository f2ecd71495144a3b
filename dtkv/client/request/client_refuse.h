// client_refuse - why a call was refused before anything was sent, for dt_client_why.

#ifndef CLIENT_REFUSE_H
#define CLIENT_REFUSE_H

#define CLIENT_NO_BYTES "an argument is NULL or out of range"
#define CLIENT_NO_FLAGS "this call takes no flags"
#define CLIENT_TOO_MANY_LANES                                                                      \
    "this client has sent requests to too many groups or on behalf of too many principals; open "  \
    "another client"

// Note for this thread why a call ends, as static text.
void client_note_why (const char *why);

// The same for a call that ends with this code, which it returns.
static inline int client_refuse (int code, const char *why)
{
    client_note_why (why);
    return code;
}

#endif // CLIENT_REFUSE_H
