# tests/e2e/test_http_openapi.py checks this description against a running node.
openapi: 3.0.3

info:
  title: Dongting
  version: '1'
  description: |
    The HTTP API of a Dongting node. The manual, docs/reference/HTTP.md, explains the behaviour and the limits.

    **Paths.** Separate the names in a path parameter with dots: pass `app.db.url`, not `app/db/url`. A generated client
    percent-encodes a slash, and the node reads `%2F` as a slash inside a name, which is a different key. Inside a name,
    write a dot as `%2E` and a percent sign as `%25`: pass `etc.nginx%2Econf` for the key `nginx.conf` in `etc`, and let
    the client encode that once more. In a URL that you write yourself, plain slashes separate names too.

    **To pass back what a response names,** use `path_param` wherever a parameter or a request body takes a path, `name`
    for `name`, and `next_param` for `after`. The field `path` is in the form of a URL, such as `etc/nginx%252Econf`, for
    URLs that you write yourself. A path that you build for a request body has that form too, without a slash at its end.

    **ZeroMQ.** The port `zmq-api` serves the same operations (docs/reference/ZEROMQ.md). A request is a map with `method`,
    `path`, the query parameters in `options`, `headers`, `token` and `body`. A reply has `status`, `headers` and `body`.

    **Numbered requests.** Every operation takes `once`, `sequence` and `once_ttl_ms`, although only the common writes list
    them. If an earlier copy has taken effect, the status is 200, and the response has `"repeated": true`.

    **Compatibility.** Newer versions may add fields and values to responses; ignore those that you do not know. Unknown
    parameters and unknown fields in a request are rejected with 400. A number of 2^53 or more is sent as a string of
    digits.

servers:
  - {url: ., description: 'The console that serves this file, with its path prefix if it has one.'}

security:
  - {bearer: []}
  - {}

tags:
  - {name: keys, description: 'Keys, directories, watches and transactions.'}
  - {name: documents, description: 'Subtrees as documents, and their kept versions.'}
  - {name: locks, description: Locks and sessions.}
  - {name: topics, description: Topics and the ways to publish to them.}
  - {name: queues, description: Work queues and their jobs.}
  - {name: cluster, description: The state and the operation of the cluster.}

paths:
  /v1/keys/{path}:
    parameters: [{$ref: '#/components/parameters/path'}]
    get:
      operationId: getKey
      tags: [keys]
      summary: Read a key
      parameters:
        - {$ref: '#/components/parameters/at'}
        - name: meta
          in: query
          description: Return an item. This also works for a directory.
          schema: {type: boolean}
        - {$ref: '#/components/parameters/reveal'}
        - {$ref: '#/components/parameters/stale'}
        - {$ref: '#/components/parameters/max_age_ms'}
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
      responses:
        '200':
          description: The raw value, or an item if you asked for `meta`.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Dongting-Index: {$ref: '#/components/headers/Index'}
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
            text/plain: {schema: {type: string}}
            application/json: {schema: {$ref: '#/components/schemas/Item'}}
        '304': {$ref: '#/components/responses/NotModified'}
        '307':
          description: The path is a directory. `Location` has the URL of its listing.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}
    put:
      operationId: putKey
      tags: [keys]
      summary: Write a key, and create its missing parent directories
      parameters:
        - name: keep_ttl
          in: query
          description: Do not change when a temporary key expires. A key that has expired gets 404.
          schema: {type: boolean}
        - name: ttl_ms
          in: query
          description: Make the key temporary, with this time to live.
          schema: {type: integer, format: int64, minimum: 1}
        - {name: session, in: query, description: Remove the key when this session ends., schema: {type: string}}
        - name: type
          in: query
          description: >-
            Give the key this type. Without it, the value is read as the key's present type, and is refused if it
            does not fit. The header `Dongting-Warning` says so if its spelling was changed.
          schema: {type: string, enum: [text, number, boolean, 'null', datetime]}
        - {name: secret, in: query, description: Mark the key as secret., schema: {type: boolean}}
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
        - {$ref: '#/components/parameters/once'}
        - {$ref: '#/components/parameters/sequence'}
        - {$ref: '#/components/parameters/once_ttl_ms'}
      requestBody: {required: true, content: {application/octet-stream: {schema: {type: string, format: binary}}}}
      responses:
        '201': {description: The key is new., headers: {ETag: {$ref: '#/components/headers/ETag'}}}
        '204': {description: The key existed., headers: {ETag: {$ref: '#/components/headers/ETag'}}}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: deleteKey
      tags: [keys]
      summary: Delete a key or a directory
      description: The path must not end with a slash.
      parameters:
        - {$ref: '#/components/parameters/recursive'}
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
        - {$ref: '#/components/parameters/once'}
        - {$ref: '#/components/parameters/sequence'}
        - {$ref: '#/components/parameters/once_ttl_ms'}
      responses:
        '204': {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Error'}
    post:
      operationId: changeKey
      tags: [keys]
      summary: Move or copy a key or a directory, or change its time to live or its secret mark
      parameters:
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/KeyAction'}}}}
      responses:
        '200': {description: Done., content: {application/json: {schema: {$ref: '#/components/schemas/KeyResult'}}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/keys/{path}/:
    parameters: [{$ref: '#/components/parameters/path'}]
    get:
      operationId: listDirectory
      tags: [keys]
      summary: List or search a directory
      parameters:
        - {$ref: '#/components/parameters/listLimit'}
        - {$ref: '#/components/parameters/after'}
        - {$ref: '#/components/parameters/names'}
        - {$ref: '#/components/parameters/values'}
        - {$ref: '#/components/parameters/reveal'}
        - {$ref: '#/components/parameters/recursive'}
        - {$ref: '#/components/parameters/match'}
        - {$ref: '#/components/parameters/find'}
        - {$ref: '#/components/parameters/numeric'}
        - {$ref: '#/components/parameters/packed'}
        - {$ref: '#/components/parameters/count'}
        - {$ref: '#/components/parameters/types'}
        - {$ref: '#/components/parameters/at'}
        - {$ref: '#/components/parameters/stale'}
        - {$ref: '#/components/parameters/max_age_ms'}
      responses:
        '200': {$ref: '#/components/responses/Listing'}
        default: {$ref: '#/components/responses/Error'}
    put:
      operationId: createDirectory
      tags: [keys]
      summary: Create a directory
      parameters:
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
      responses:
        '201': {$ref: '#/components/responses/Created'}
        '204': {description: The directory existed.}
        default: {$ref: '#/components/responses/Error'}

  /v1/keys/:
    get:
      operationId: listRoot
      tags: [keys]
      summary: List or search the root directory
      parameters:
        - {$ref: '#/components/parameters/listLimit'}
        - {$ref: '#/components/parameters/after'}
        - {$ref: '#/components/parameters/names'}
        - {$ref: '#/components/parameters/values'}
        - {$ref: '#/components/parameters/reveal'}
        - {$ref: '#/components/parameters/recursive'}
        - {$ref: '#/components/parameters/match'}
        - {$ref: '#/components/parameters/find'}
        - {$ref: '#/components/parameters/numeric'}
        - {$ref: '#/components/parameters/packed'}
        - {$ref: '#/components/parameters/count'}
        - {$ref: '#/components/parameters/types'}
        - {$ref: '#/components/parameters/at'}
        - {$ref: '#/components/parameters/stale'}
        - {$ref: '#/components/parameters/max_age_ms'}
      responses:
        '200': {$ref: '#/components/responses/Listing'}
        default: {$ref: '#/components/responses/Error'}

  /v1/history/{path}:
    parameters: [{$ref: '#/components/parameters/path'}]
    get:
      operationId: getHistory
      tags: [keys]
      summary: List the versions of a key, newest first
      parameters: [{$ref: '#/components/parameters/limit'}, {$ref: '#/components/parameters/reveal'}]
      responses:
        '200':
          description: The versions.
          content: {application/json: {schema: {$ref: '#/components/schemas/History'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/watch/{path}:
    parameters: [{$ref: '#/components/parameters/path'}]
    get:
      operationId: watch
      tags: [keys]
      summary: Stream the changes at and below a path
      description: A watch includes the subtrees that are mounted below the path.
      parameters:
        - {$ref: '#/components/parameters/watchAfter'}
        - {$ref: '#/components/parameters/initial'}
        - {$ref: '#/components/parameters/depth'}
        - {$ref: '#/components/parameters/names'}
        - {$ref: '#/components/parameters/previous'}
        - {$ref: '#/components/parameters/LastEventId'}
        - {$ref: '#/components/parameters/watchWait'}
        - {$ref: '#/components/parameters/watchCluster'}
      responses:
        '200': {$ref: '#/components/responses/Events'}
        default: {$ref: '#/components/responses/Error'}

  /v1/watch/:
    get:
      operationId: watchRoot
      tags: [keys]
      summary: Stream the changes below the root directory
      parameters:
        - {$ref: '#/components/parameters/watchAfter'}
        - {$ref: '#/components/parameters/initial'}
        - {$ref: '#/components/parameters/depth'}
        - {$ref: '#/components/parameters/names'}
        - {$ref: '#/components/parameters/previous'}
        - {$ref: '#/components/parameters/LastEventId'}
        - {$ref: '#/components/parameters/watchWait'}
        - {$ref: '#/components/parameters/watchCluster'}
      responses:
        '200': {$ref: '#/components/responses/Events'}
        default: {$ref: '#/components/responses/Error'}

  /v1/transaction:
    post:
      operationId: commitTransaction
      tags: [keys]
      summary: Apply several operations together or not at all
      description: >-
        If a condition is false and there is no `else`, the status is 412. The body may
        also be the JSON of `dtctl txn`, whose items have a `verb`; the schema does not describe that spelling.
      parameters:
        - {$ref: '#/components/parameters/once'}
        - {$ref: '#/components/parameters/sequence'}
        - {$ref: '#/components/parameters/once_ttl_ms'}
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Transaction'}}}}
      responses:
        '200':
          description: All operations of one branch were applied.
          content: {application/json: {schema: {$ref: '#/components/schemas/Committed'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/documents/{path}:
    parameters: [{$ref: '#/components/parameters/path'}]
    get:
      operationId: getDocument
      tags: [documents]
      summary: Read a subtree as one typed document
      parameters:
        - {$ref: '#/components/parameters/format'}
        - {$ref: '#/components/parameters/profile'}
        - {$ref: '#/components/parameters/no_types'}
        - {$ref: '#/components/parameters/at'}
        - {$ref: '#/components/parameters/stale'}
        - {$ref: '#/components/parameters/max_age_ms'}
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
      responses:
        '200': {$ref: '#/components/responses/Document'}
        '304': {$ref: '#/components/responses/NotModified'}
        default: {$ref: '#/components/responses/Error'}
    put:
      operationId: applyDocument
      tags: [documents]
      summary: Write a document to a subtree, all or nothing
      parameters:
        - {$ref: '#/components/parameters/format'}
        - {$ref: '#/components/parameters/profile'}
        - {name: expand, in: query, description: 'In a .env file, replace references with their values.', schema: {type: boolean}}
        - {name: last_wins, in: query, description: 'In .env, .properties and INI, take the last of duplicate keys.', schema: {type: boolean}}
        - {name: prune, in: query, description: Remove the keys that the document lacks., schema: {type: boolean}}
        - {$ref: '#/components/parameters/root'}
        - {name: allow_empty, in: query, description: Let `prune` remove everything., schema: {type: boolean}}
        - {name: keep_order, in: query, description: Store the order of sorted names too., schema: {type: boolean}}
        - {$ref: '#/components/parameters/reveal'}
        - {name: dry_run, in: query, description: Change nothing., schema: {type: boolean}}
        - {name: message, in: query, description: A message for the log., schema: {type: string}}
        - name: expect
          in: query
          description: The `token` of a dry run. If anything differs from that run, the status is 412.
          schema: {type: string}
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
      requestBody:
        required: true
        content: {application/json: {schema: {}}, application/octet-stream: {schema: {type: string, format: binary}}}
      responses:
        '200':
          description: What has changed, or would change.
          content: {application/json: {schema: {$ref: '#/components/schemas/Applied'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/check:
    post:
      operationId: checkDocument
      tags: [documents]
      summary: Check the syntax of a document
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [format, text]
              properties:
                format: {type: string, description: 'A file format, or the type `number`, `boolean`, `null` or `datetime`.'}
                text: {type: string}
      responses:
        '200':
          description: The verdict.
          content:
            application/json:
              schema:
                type: object
                required: [valid]
                properties:
                  valid: {type: boolean}
                  line: {type: integer, format: int64, nullable: true}
                  cause: {type: string}
                  stored: {type: string, description: 'For a type, the form in which a key would hold the text.'}
        default: {$ref: '#/components/responses/Error'}

  /v1/log/{path}:
    parameters: [{$ref: '#/components/parameters/path'}]
    get:
      operationId: getLog
      tags: [documents]
      summary: List the writes of a subtree, newest first
      parameters:
        - {$ref: '#/components/parameters/reveal'}
        - {$ref: '#/components/parameters/limit'}
        - name: before
          in: query
          description: The `next` field of the previous page.
          schema: {type: integer, format: int64}
        - name: since
          in: query
          description: List the writes after this time or index. The subtree need not keep versions.
          schema: {type: string}
        - name: until
          in: query
          description: With `since`, the time or index at which the log ends, such as `next_until` of the previous page.
          schema: {type: string}
        - name: reach
          in: query
          description: List no writes, but return `past_from_ms` and `now_ms`.
          schema: {type: boolean}
      responses:
        '200':
          description: One page of writes.
          content: {application/json: {schema: {$ref: '#/components/schemas/LogPage'}}}
        default: {$ref: '#/components/responses/Error'}
    post:
      operationId: revert
      tags: [documents]
      summary: Take a subtree back to a time or an index, or undo only some writes
      parameters: [{$ref: '#/components/parameters/root'}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/LogAction'}}}}
      responses:
        '200':
          description: What has changed, or would change.
          content: {application/json: {schema: {$ref: '#/components/schemas/Applied'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/locks/{path}:
    parameters: [{$ref: '#/components/parameters/path'}]
    get:
      operationId: listLocks
      tags: [locks]
      summary: List the locks at and below a path
      parameters:
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/after'}
        - {name: partial, in: query, description: 'Leave out mounted subtrees that cannot be read, instead of failing.', schema: {type: boolean}}
      responses:
        '200': {$ref: '#/components/responses/Locks'}
        default: {$ref: '#/components/responses/Error'}
    post:
      operationId: useLock
      tags: [locks]
      summary: Acquire, renew or release a lock
      parameters:
        - {$ref: '#/components/parameters/once'}
        - {$ref: '#/components/parameters/sequence'}
        - {$ref: '#/components/parameters/once_ttl_ms'}
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/LockAction'}}}}
      responses:
        '200':
          description: You hold the lock.
          content: {application/json: {schema: {$ref: '#/components/schemas/Grant'}}}
        '204': {description: The lock was released.}
        default: {$ref: '#/components/responses/Error'}

  /v1/locks/:
    get:
      operationId: listAllLocks
      tags: [locks]
      summary: List the locks below the root directory
      parameters:
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/after'}
        - {name: partial, in: query, description: 'Leave out mounted subtrees that cannot be read, instead of failing.', schema: {type: boolean}}
      responses:
        '200': {$ref: '#/components/responses/Locks'}
        default: {$ref: '#/components/responses/Error'}

  /v1/self:
    get:
      operationId: getSelf
      tags: [cluster]
      summary: Read the caller's name, and where it has permissions
      parameters:
        - {name: write, in: query, description: Adds the field `write`., schema: {type: boolean}}
      responses:
        '200':
          description: The caller, according to the node's own copy of the rules.
          content: {application/json: {schema: {$ref: '#/components/schemas/Caller'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/sessions:
    get:
      operationId: listSessions
      tags: [locks]
      summary: List the sessions of a group
      parameters:
        - {$ref: '#/components/parameters/group'}
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/after'}
      responses:
        '200':
          description: One page of sessions.
          content: {application/json: {schema: {$ref: '#/components/schemas/SessionPage'}}}
        default: {$ref: '#/components/responses/Error'}
    post:
      operationId: openSession
      tags: [locks]
      summary: Open a session, for locks and temporary keys
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/SessionOpening'}}}}
      responses:
        '201':
          description: The session is open.
          content: {application/json: {schema: {$ref: '#/components/schemas/OpenSession'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/sessions/{session}:
    parameters: [{$ref: '#/components/parameters/session'}]
    post:
      operationId: renewSession
      tags: [locks]
      summary: Restart a session's time to live
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/SessionRenewal'}}}}
      responses:
        '200':
          description: The session is still open.
          content: {application/json: {schema: {$ref: '#/components/schemas/OpenSession'}}}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: closeSession
      tags: [locks]
      summary: Close a session, which removes its keys and releases its locks
      responses:
        '204': {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Error'}
    get:
      operationId: getSession
      tags: [locks]
      summary: Read a session and the keys that it owns
      parameters:
        - {$ref: '#/components/parameters/group'}
        - name: path
          in: query
          description: Without `group`, look in the group that holds this path.
          schema: {type: string}
        - name: visible
          in: query
          description: Only say whether you can see the session. Without `operate`, you see only your own.
          schema: {type: boolean}
      responses:
        '200':
          description: The session, or whether it is visible.
          content:
            application/json:
              schema:
                oneOf:
                  - {$ref: '#/components/schemas/Session'}
                  - {type: object, required: [visible], properties: {visible: {type: boolean}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/topics/:
    get:
      operationId: listAllTopics
      tags: [topics]
      summary: List all topics
      parameters:
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/after'}
        - {$ref: '#/components/parameters/past'}
      responses:
        '200': {$ref: '#/components/responses/Topics'}
        default: {$ref: '#/components/responses/Error'}

  /v1/topics/{path}/:
    parameters: [{$ref: '#/components/parameters/path'}]
    get:
      operationId: listTopics
      tags: [topics]
      summary: List the topics at and below a directory
      parameters:
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/after'}
        - {$ref: '#/components/parameters/past'}
      responses:
        '200': {$ref: '#/components/responses/Topics'}
        default: {$ref: '#/components/responses/Error'}

  /v1/topics/{topic}:
    parameters: [{$ref: '#/components/parameters/topic'}]
    get:
      operationId: getTopic
      tags: [topics]
      summary: Read a topic
      parameters: [{$ref: '#/components/parameters/past'}]
      responses:
        '200': {description: The topic., content: {application/json: {schema: {$ref: '#/components/schemas/Topic'}}}}
        default: {$ref: '#/components/responses/Error'}
    put:
      operationId: putTopic
      tags: [topics]
      summary: Add a topic, or change its settings
      description: The conditional headers accept only `*`.
      parameters:
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
      requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/TopicSettings'}}}}
      responses:
        '201': {$ref: '#/components/responses/Created'}
        '204': {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: deleteTopic
      tags: [topics]
      summary: Remove a topic with everything in it
      parameters: [{$ref: '#/components/parameters/topic_id'}]
      responses:
        '204': {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Error'}

  /v1/messages/{topic}:
    parameters: [{$ref: '#/components/parameters/topic'}]
    get:
      operationId: readMessages
      tags: [topics]
      summary: Read a page of messages
      description: Give at most one of `from`, `last`, `time_ms` and `consumer`.
      parameters:
        - {$ref: '#/components/parameters/packed'}
        - name: from
          in: query
          description: An offset, `first`, `last` or `end`.
          schema: {type: string, pattern: '^([0-9]+|first|last|end)$'}
        - name: last
          in: query
          description: Start this many messages before the end.
          schema: {type: integer, format: int64}
        - name: time_ms
          in: query
          description: Start at the first message since this time.
          schema: {type: integer, format: int64}
        - {name: consumer, in: query, description: Start at this consumer's position., schema: {type: string}}
        - name: wait_ms
          in: query
          description: Wait this long for a message.
          schema: {type: integer, format: int64, maximum: 60000}
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/topic_id'}
      responses:
        '200':
          description: The messages. Pass `next` as `from` to continue.
          content: {application/json: {schema: {$ref: '#/components/schemas/MessagePage'}}}
        default: {$ref: '#/components/responses/Error'}
    post:
      operationId: publish
      tags: [topics]
      summary: Publish messages together or not at all
      description: >-
        Repeating the request publishes the messages again. A single message may also be sent without the array.
      parameters:
        - {$ref: '#/components/parameters/once'}
        - {$ref: '#/components/parameters/sequence'}
        - {$ref: '#/components/parameters/once_ttl_ms'}
      requestBody:
        required: true
        content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/NewMessage'}}}}
      responses:
        '201':
          description: The offset of the first message.
          content: {application/json: {schema: {$ref: '#/components/schemas/Published'}}}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: trimTopic
      tags: [topics]
      summary: Delete the messages before an offset
      parameters:
        - name: before
          in: query
          required: true
          description: The first offset to keep.
          schema: {type: integer, format: int64}
        - {$ref: '#/components/parameters/topic_id'}
      responses:
        '200':
          description: The number of deleted messages.
          content:
            application/json:
              schema: {type: object, required: [deleted], properties: {deleted: {type: integer, format: int64}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/positions/{topic}/{name}:
    parameters:
      - {$ref: '#/components/parameters/topic'}
      - {$ref: '#/components/parameters/name'}
    put:
      operationId: setPosition
      tags: [topics]
      summary: Create or move a consumer
      parameters: [{$ref: '#/components/parameters/topic_id'}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Offset'}}}}
      responses:
        '204': {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: deletePosition
      tags: [topics]
      summary: Remove a consumer
      parameters: [{$ref: '#/components/parameters/topic_id'}]
      responses:
        '204': {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Error'}

  /v1/timers/{topic}/:
    parameters: [{$ref: '#/components/parameters/topic'}]
    get:
      operationId: listTimers
      tags: [topics]
      summary: List the timers of a topic
      parameters:
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/after'}
      responses:
        '200':
          description: One page of timers.
          content: {application/json: {schema: {$ref: '#/components/schemas/TimerPage'}}}
        default: {$ref: '#/components/responses/Error'}
    post:
      operationId: publishLater
      tags: [topics]
      summary: Set a timer with a generated name
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/NewTimer'}}}}
      responses:
        '201': {$ref: '#/components/responses/NewTimer'}
        default: {$ref: '#/components/responses/Error'}

  /v1/timers/{topic}/{name}:
    parameters:
      - {$ref: '#/components/parameters/topic'}
      - {$ref: '#/components/parameters/name'}
    get:
      operationId: getTimer
      tags: [topics]
      summary: Read a timer and about 1 MiB of its messages
      parameters:
        - name: from
          in: query
          description: The `next` field of the previous response.
          schema: {type: integer, format: int64}
      responses:
        '200': {description: The timer., content: {application/json: {schema: {$ref: '#/components/schemas/Timer'}}}}
        default: {$ref: '#/components/responses/Error'}
    put:
      operationId: setTimer
      tags: [topics]
      summary: Set, replace or move a timer
      parameters: [{$ref: '#/components/parameters/IfNoneMatch'}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/NewTimer'}}}}
      responses:
        '201': {$ref: '#/components/responses/NewTimer'}
        '204': {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: cancelTimer
      tags: [topics]
      summary: Cancel a timer
      responses:
        '204': {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Error'}

  /v1/producers/{topic}/:
    parameters: [{$ref: '#/components/parameters/topic'}]
    get:
      operationId: listProducers
      tags: [topics]
      summary: List the named producers of a topic
      parameters:
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/after'}
      responses:
        '200':
          description: One page of producers.
          content: {application/json: {schema: {$ref: '#/components/schemas/ProducerPage'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/producers/{topic}/{name}:
    parameters:
      - {$ref: '#/components/parameters/topic'}
      - {$ref: '#/components/parameters/name'}
    post:
      operationId: useProducer
      tags: [topics]
      summary: Open a named producer, or publish its next batch
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/ProducerAction'}}}
      responses:
        '200':
          description: The producer was opened.
          content: {application/json: {schema: {$ref: '#/components/schemas/Producer'}}}
        '201':
          description: The batch was published.
          content: {application/json: {schema: {$ref: '#/components/schemas/Published'}}}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: deleteProducer
      tags: [topics]
      summary: Remove a named producer
      responses:
        '204': {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Error'}

  /v1/sources/{topic}:
    parameters: [{$ref: '#/components/parameters/topic'}]
    put:
      operationId: setSource
      tags: [topics]
      summary: Make a topic a change feed
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [source]
              properties:
                source: {type: string, description: 'A path, as in a URL.'}
      responses:
        '200':
          description: Where the feed starts.
          content: {application/json: {schema: {$ref: '#/components/schemas/Offset'}}}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: deleteSource
      tags: [topics]
      summary: Make a change feed an ordinary topic
      responses:
        '200':
          description: Where the feed ends.
          content: {application/json: {schema: {$ref: '#/components/schemas/Offset'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/partitions/{topic}:
    parameters: [{$ref: '#/components/parameters/topic'}]
    get:
      operationId: getPartitions
      tags: [topics]
      summary: Count the partitions of a topic
      parameters: [{name: key, in: query, description: Also return the partition of this key., schema: {type: string}}]
      responses:
        '200':
          description: The number of partitions.
          content:
            application/json:
              schema:
                type: object
                required: [count]
                properties:
                  count: {type: integer, format: int64}
                  partition: {type: integer, format: int64}
        default: {$ref: '#/components/responses/Error'}
    put:
      operationId: createPartitions
      tags: [topics]
      summary: Add a partitioned topic
      parameters:
        - name: count
          in: query
          required: true
          description: The number of partitions.
          schema: {type: integer, format: int64}
      requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/TopicSettings'}}}}
      responses:
        '201': {$ref: '#/components/responses/Created'}
        default: {$ref: '#/components/responses/Error'}
    post:
      operationId: publishByKey
      tags: [topics]
      summary: Publish each message to the partition of its key
      description: If only some partitions fail, the status is 409 and the error has `items`.
      requestBody:
        required: true
        content: {application/json: {schema: {type: array, items: {$ref: '#/components/schemas/NewMessage'}}}}
      responses:
        '201':
          description: One item for each message.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: '#/components/schemas/Placement'}}
        default: {$ref: '#/components/responses/Error'}

  /v1/queues/{topic}/{name}:
    parameters:
      - {$ref: '#/components/parameters/topic'}
      - {$ref: '#/components/parameters/name'}
    get:
      operationId: getQueue
      tags: [queues]
      summary: Read a work queue
      parameters: [{$ref: '#/components/parameters/past'}]
      responses:
        '200':
          description: The queue, as a consumer of its topic.
          content: {application/json: {schema: {$ref: '#/components/schemas/Consumer'}}}
        default: {$ref: '#/components/responses/Error'}
    put:
      operationId: putQueue
      tags: [queues]
      summary: Add a work queue, or change its settings
      description: The conditional headers accept only `*`.
      parameters:
        - name: declare
          in: query
          description: Change no existing queue, and answer 409 if it differs in a setting. A worker may do this.
          schema: {type: boolean}
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
      requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/QueueSettings'}}}}
      responses:
        '201': {$ref: '#/components/responses/Created'}
        '204': {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Error'}
    post:
      operationId: manageQueue
      tags: [queues]
      summary: Move a queue, cancel a job, or redrive or discard dead letters
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/QueueAction'}}}}
      responses:
        '200':
          description: The number of jobs or dead letters.
          content:
            application/json:
              schema: {type: object, required: [count], properties: {count: {type: integer, format: int64}}}
        '204': {description: The queue was moved.}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: deleteQueue
      tags: [queues]
      summary: Remove a queue with its jobs and dead letters
      parameters:
        - name: queue_id
          in: query
          description: Remove only the queue with this id.
          schema: {$ref: '#/components/schemas/Id'}
      responses:
        '204': {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Error'}

  /v1/jobs/{topic}/{name}:
    parameters:
      - {$ref: '#/components/parameters/topic'}
      - {$ref: '#/components/parameters/name'}
    get:
      operationId: listJobs
      tags: [queues]
      summary: List the jobs and dead letters of a queue, or read the message of one
      parameters:
        - name: state
          in: query
          description: Some of `held`, `delayed`, `ready` and `dead`, with commas between them.
          schema: {type: string}
        - name: from
          in: query
          description: The `next` field of the previous page.
          schema: {type: integer, format: int64}
        - {$ref: '#/components/parameters/limit'}
        - name: message
          in: query
          description: Return the message at this offset, or the `oldest` one that waits for a worker. Give no other parameter.
          schema: {oneOf: [{type: integer, format: int64}, {type: string, enum: [oldest]}]}
      responses:
        '200':
          description: One page of jobs, or a message if you asked for one.
          content:
            application/json:
              schema: {oneOf: [{$ref: '#/components/schemas/JobPage'}, {$ref: '#/components/schemas/Message'}]}
        default: {$ref: '#/components/responses/Error'}
    post:
      operationId: work
      tags: [queues]
      summary: Take, extend or settle jobs
      parameters:
        - {$ref: '#/components/parameters/once'}
        - {$ref: '#/components/parameters/sequence'}
        - {$ref: '#/components/parameters/once_ttl_ms'}
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/JobAction'}}}}
      responses:
        '200':
          description: The result of the action.
          content: {application/json: {schema: {$ref: '#/components/schemas/JobResult'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/cluster:
    get:
      operationId: getCluster
      tags: [cluster]
      summary: Ask each node for its status
      parameters: [{$ref: '#/components/parameters/group'}]
      responses:
        '200':
          description: The nodes, and the first 16 groups or the one that you asked for.
          content: {application/json: {schema: {$ref: '#/components/schemas/Cluster'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/cluster/overview:
    get:
      operationId: getOverview
      tags: [cluster]
      summary: Judge every group and node
      parameters:
        - {$ref: '#/components/parameters/limit'}
        - {name: offset, in: query, description: Skip this many groups., schema: {type: integer, format: int64}}
      responses:
        '200':
          description: The overview, whatever the verdict is.
          content: {application/json: {schema: {$ref: '#/components/schemas/Overview'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/cluster/figures:
    get:
      operationId: getFigures
      tags: [cluster]
      summary: Read the request counters and the memory use of every node
      description: This needs the permission `operate`, and can take several seconds.
      parameters: [{$ref: '#/components/parameters/past'}]
      responses:
        '200':
          description: The figures of the nodes that answered in time.
          content: {application/json: {schema: {$ref: '#/components/schemas/Figures'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/cluster/leader:
    post:
      operationId: transferLeader
      tags: [cluster]
      summary: Change the leader of a group
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/LeaderRequest'}}}}
      responses:
        '200': {$ref: '#/components/responses/GroupChange'}
        default: {$ref: '#/components/responses/Error'}

  /v1/cluster/members:
    post:
      operationId: changeMembers
      tags: [cluster]
      summary: Change the members of a group
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/MembersRequest'}}}
      responses:
        '200': {$ref: '#/components/responses/GroupChange'}
        default: {$ref: '#/components/responses/Error'}

  /v1/quotas/{path}/:
    parameters: [{$ref: '#/components/parameters/path'}]
    get:
      operationId: listQuotas
      tags: [cluster]
      summary: List the quotas at and below a path
      parameters:
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/after'}
        - {$ref: '#/components/parameters/near'}
      responses:
        '200': {$ref: '#/components/responses/Quotas'}
        default: {$ref: '#/components/responses/Error'}

  /v1/quotas/:
    get:
      operationId: listAllQuotas
      tags: [cluster]
      summary: List all quotas
      parameters:
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/after'}
        - {$ref: '#/components/parameters/near'}
      responses:
        '200': {$ref: '#/components/responses/Quotas'}
        default: {$ref: '#/components/responses/Error'}

  /v1/slow:
    get:
      operationId: listSlowRequests
      tags: [cluster]
      summary: List the slowest requests of the last hour
      parameters:
        - {name: limit, in: query, description: The most items in the response., schema: {type: integer, format: int64}}
      responses:
        '200':
          description: The requests, slowest first.
          content:
            application/json:
              schema:
                type: object
                required: [items]
                properties:
                  items: {type: array, items: {$ref: '#/components/schemas/SlowRequest'}}
                  left_out: {type: array, items: {type: integer, format: int64}, description: The nodes that did not answer.}
        default: {$ref: '#/components/responses/Error'}

  /v1/usage:
    get:
      operationId: getUsage
      tags: [cluster]
      summary: List what each principal uses
      parameters:
        - name: quotas
          in: query
          description: Also list quotas, and add the fields `unit`, `path` and `has_all_quotas`.
          schema: {type: boolean}
      responses:
        '200':
          description: The usage, and the nodes and groups that could not be asked.
          content: {application/json: {schema: {$ref: '#/components/schemas/Usage'}}}
        default: {$ref: '#/components/responses/Error'}

components:
  securitySchemes:
    bearer:
      type: http
      scheme: bearer
      description: >-
        A token from `dtctl token new`, or a client key file in base64. A cluster without a cluster key needs no
        credentials.

  headers:
    ETag:
      description: The version, in quotes, for `If-Match` and `If-None-Match`.
      required: true
      schema: {type: string}
    Index:
      description: The log index of the state that was read. A 404 of the same request has this header too, but a read at a past time does not.
      schema: {type: integer, format: int64}

  parameters:
    once:
      name: once
      in: query
      description: The path of your client's marker. With `sequence`, it makes the request safe to repeat.
      schema: {type: string}
    sequence:
      name: sequence
      in: query
      description: A number that is higher for each new request with this marker.
      schema: {type: integer, format: int64, minimum: 1}
    once_ttl_ms:
      name: once_ttl_ms
      in: query
      description: The marker's time to live. The default is a day.
      schema: {type: integer, format: int64, minimum: 1000}
    path:
      name: path
      in: path
      required: true
      description: A path with dots between its names, such as `app.db.url` or the `path_param` of a response.
      schema: {type: string}
    topic:
      name: topic
      in: path
      required: true
      description: The path of a topic, with dots between its names, such as `jobs.resize`.
      schema: {type: string}
    name:
      name: name
      in: path
      required: true
      description: One name. Write a dot in it as `%2E`.
      schema: {type: string}
    session:
      name: session
      in: path
      required: true
      description: The id of a session.
      schema: {$ref: '#/components/schemas/Id'}
    IfMatch:
      name: If-Match
      in: header
      description: Only if the ETag is one of these, or with `*` if it exists; otherwise 412.
      schema: {type: string}
    IfNoneMatch:
      name: If-None-Match
      in: header
      description: >-
        Only if the ETag is none of these, or with `*` if it does not exist; otherwise 412, or 304 for a read.
      schema: {type: string}
    limit:
      name: limit
      in: query
      description: The most items in the response.
      schema: {type: integer, format: int64, minimum: 1, maximum: 1000}
    after:
      name: after
      in: query
      description: 'Continue after this item: the `next_param` field of the previous page, or its `next` if that is a number.'
      schema: {type: string}
    group: {name: group, in: query, description: The Raft group., schema: {type: integer, format: int64}}
    topic_id:
      name: topic_id
      in: query
      description: Fail with 404 if the topic has been removed and added again.
      schema: {$ref: '#/components/schemas/Id'}
    listLimit:
      name: limit
      in: query
      description: The most items in the page.
      schema: {type: integer, format: int64, minimum: 1, maximum: 10000, default: 1000}
    names:
      name: names
      in: query
      description: Leave the values out. This needs only the `list` permission.
      schema: {type: boolean}
    reveal: {name: reveal, in: query, description: Include the values that are marked as secret., schema: {type: boolean}}
    root: {name: root, in: query, description: Allow an empty path to prune or revert the whole tree., schema: {type: boolean}}
    values: {name: values, in: query, description: Include the values., schema: {type: boolean}}
    recursive:
      name: recursive
      in: query
      description: Include everything below the directory.
      schema: {type: boolean}
    match:
      name: match
      in: query
      description: Search below the directory for paths that contain this text, ignoring case.
      schema: {type: string}
    find:
      name: find
      in: query
      description: Like `match`, but it searches whole paths, and with `values` also the values.
      schema: {type: string}
    numeric:
      name: numeric
      in: query
      description: Order the numbers in names by their values. The first page reads all names of the directory.
      schema: {type: boolean}
    packed:
      name: packed
      in: query
      description: Return the page as binary `application/octet-stream`, which the HTTP reference describes.
      schema: {type: boolean}
    past: {name: past, in: query, description: Add the last hour as `past`., schema: {type: boolean}}
    count:
      name: count
      in: query
      description: Return only `count`. It cannot be combined with `match`.
      schema: {type: boolean}
    types: {name: types, in: query, description: Return only `types`., schema: {type: boolean}}
    near: {name: near, in: query, description: Leave out the quotas whose state is `ok`., schema: {type: boolean}}
    watchAfter: {name: after, in: query, description: Resume after the event with this id., schema: {type: string}}
    watchCluster:
      name: cluster
      in: query
      description: For an id that names no cluster. In another one, a poll gets 410, and a stream begins with `missed`.
      schema: {type: string}
    watchWait:
      name: wait_ms
      in: query
      description: Make it a long poll, which waits up to this time for a change.
      schema: {type: integer, format: int64}
    LastEventId:
      name: Last-Event-ID
      in: header
      description: Like `after`, and takes precedence over it.
      schema: {type: string}
    initial: {name: initial, in: query, description: Send the current state first., schema: {type: boolean}}
    depth:
      name: depth
      in: query
      description: How much to watch.
      schema: {type: string, enum: [node, children, subtree], default: subtree}
    previous:
      name: previous
      in: query
      description: Add each item as it was before the change.
      schema: {type: boolean}
    at:
      name: at
      in: query
      description: 'Read the state at this index, or at a time such as `2027-01-06T14:02:00Z` or `20m ago`. The header `Dongting-Moment` names the time that was used.'
      schema: {oneOf: [{type: integer, format: int64}, {type: string}]}
    stale:
      name: stale
      in: query
      description: Read from this node without a quorum. The data may be old.
      schema: {type: boolean}
    max_age_ms:
      name: max_age_ms
      in: query
      description: Like `stale`, but fail with 503 if the data may be older than this.
      schema: {type: integer, format: int64, minimum: 1}
    format:
      name: format
      in: query
      description: The format of the document. The default is JSON.
      schema: {$ref: '#/components/schemas/Format'}
    profile: {name: profile, in: query, description: 'Merge the documents for these Spring profiles, as in `prod,eu`.', schema: {type: string}}
    no_types: {name: no_types, in: query, description: Return all values as text., schema: {type: boolean}}

  responses:
    Error:
      description: |
        The request failed.

        - 400: it is invalid. 405: the method is not allowed. 415: the body has the wrong type or encoding.
        - 401: the credentials are missing, expired or revoked. 403: a permission is missing.
        - 404: it does not exist. 410: the history or the messages are no longer kept.
        - 409: it conflicts with what exists. 412: a condition is false.
        - 413: the value is too large. 414: the name is too long. 507: a quota, topic, disk or the memory is full.
        - 503: retry after `Retry-After` seconds.
        - 504: no node answered in time; see `outcome`. 500: any other error.
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    Done: {description: Done.}
    Created: {description: Created.}
    NotModified: {description: The ETag matches `If-None-Match`.}
    Listing:
      description: A page may be short or empty without being the last one.
      headers: {Dongting-Index: {$ref: '#/components/headers/Index'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/Listing'}}}
    Events:
      description: >-
        Server-sent events, until either side closes the connection. The data of `ready`, `change`, `missed`, `begin`,
        `state` and `end` is a WatchEvent. The data of `away` and `ended` is an Error. Read the body as a stream; a
        generated client that waits for its end never returns. With `wait_ms`, the body is JSON instead.
      content:
        text/event-stream: {schema: {type: string}}
        application/json:
          schema:
            type: object
            required: [items, next]
            properties:
              items: {type: array, items: {$ref: '#/components/schemas/Item'}}
              next: {type: string, description: Pass it as `after`.}
              cluster: {type: string, description: Pass it as `cluster`.}
    Locks:
      description: One page of locks.
      content: {application/json: {schema: {$ref: '#/components/schemas/LockPage'}}}
    Document:
      description: The subtree. The ETag covers all of it.
      headers:
        ETag: {$ref: '#/components/headers/ETag'}
        Dongting-Index: {$ref: '#/components/headers/Index'}
      content:
        application/json: {schema: {}}
        application/yaml: {schema: {}}
        application/toml: {schema: {type: string}}
        text/plain: {schema: {type: string}}
    Topics:
      description: One page of topics.
      content: {application/json: {schema: {$ref: '#/components/schemas/TopicPage'}}}
    NewTimer:
      description: The new timer.
      content:
        application/json:
          schema:
            type: object
            required: [name, path]
            properties: {name: {type: string}, path: {type: string}, path_param: {$ref: '#/components/schemas/Param'}}
    GroupChange:
      description: The group before and after the change.
      content: {application/json: {schema: {$ref: '#/components/schemas/GroupChange'}}}
    Quotas:
      description: One page of quotas.
      content: {application/json: {schema: {$ref: '#/components/schemas/QuotaPage'}}}

  schemas:
    Id: {type: string, pattern: '^[0-9]+$', description: 'A 64-bit id, as digits.'}
    Param: {type: string, description: 'The field without `_param`, in a form to pass unchanged as a parameter or in a body. Absent if that is null.'}
    IdOrNull: {type: string, nullable: true, pattern: '^[0-9]+$'}
    Bytes:
      type: object
      description: >-
        A byte string: `text` if it is valid UTF-8, and `base64` otherwise. Requests may also give a plain string
        instead of this object.
      properties:
        text: {type: string}
        base64: {type: string}
      minProperties: 1
      maxProperties: 1
    BytesOrNull:
      type: object
      nullable: true
      properties:
        text: {type: string}
        base64: {type: string}
      minProperties: 1
      maxProperties: 1
    Error:
      type: object
      required: [error, code, text, detail, outcome]
      properties:
        error: {type: string, description: 'The name of the error, such as `NOT_FOUND`.'}
        code: {type: integer, format: int64}
        text: {type: string}
        detail: {type: string, nullable: true}
        reason: {type: string, description: 'Tells the causes of one error apart, such as `KEY_QUOTA`.'}
        hint: {type: string, description: 'For people: a likely cause, and how to check it.'}
        outcome:
          type: string
          enum: [not done, unknown, partly done]
          description: If it is `unknown`, a write may have taken effect.
        operation: {type: integer, format: int64, description: 'The operation of a transaction that failed, from 0.'}
        condition: {type: integer, format: int64, description: 'The condition of a transaction that failed, from 0.'}
        offset: {type: integer, format: int64, description: 'For `DUPLICATE`, where the batch already is.'}
        sequence: {type: integer, format: int64, description: 'For `OUT_OF_SEQUENCE`, the expected number.'}
        topic_id: {$ref: '#/components/schemas/Id'}
        first: {type: integer, format: int64}
        end: {type: integer, format: int64}
        missed: {type: integer, format: int64, description: 'For `TRIMMED`, the number of deleted messages.'}
        items: {type: array, items: {$ref: '#/components/schemas/Placement'}}
        branch: {type: string, enum: [then, else]}
        queued: {type: boolean, description: 'For `LOCK_BY_OTHER`: the session keeps its place in the queue.'}
        path: {type: string, description: The key of a document that caused the error.}
        path_param: {$ref: '#/components/schemas/Param'}
        line: {type: integer, format: int64, nullable: true, description: The line of a document that caused the error.}
        cause: {type: string}
    Item:
      type: object
      description: A key or a directory. The request determines which fields it has.
      properties:
        name: {type: string, description: For display only.}
        path: {type: string, description: As in a URL. The path of a directory ends with a slash.}
        path_param: {$ref: '#/components/schemas/Param'}
        kind:
          type: string
          enum: [value, directory, temporary, temporary directory, lock, mount point, topic, consumer, partition count,
            feed source, timer directory, producer directory, removed queues, timer, producer]
        topic: {type: boolean, description: The mount point leads to a topic.}
        group: {type: integer, format: int64, description: 'The group that a mount point leads to. Its `value` has the same number as text.'}
        bytes: {type: integer, format: int64}
        version: {type: integer, format: int64}
        index: {type: integer, format: int64, description: 'The log index of the last change, which is the ETag of a key.'}
        create_index: {type: integer, format: int64}
        create_time_ms: {type: integer, format: int64}
        modify_time_ms: {type: integer, format: int64}
        writer: {$ref: '#/components/schemas/Id'}
        writer_name: {type: string, nullable: true}
        ttl_ms: {type: integer, format: int64}
        left_ms: {type: integer, format: int64}
        owner_session: {$ref: '#/components/schemas/Id'}
        value: {$ref: '#/components/schemas/Bytes'}
        secret: {type: boolean, description: 'It is marked as secret, so it has a `value` only with `reveal`.'}
        created: {type: boolean, description: 'In a watch, the item is new.'}
        removed: {type: boolean, description: 'In a watch or a history, the item was deleted.'}
        previous: {$ref: '#/components/schemas/Item'}
    Listing:
      type: object
      description: One page of a directory, or only `count` or `types` if you asked for it.
      properties:
        path: {type: string}
        path_param: {$ref: '#/components/schemas/Param'}
        index: {type: integer, format: int64}
        next: {type: string, nullable: true, description: Null on the last page.}
        next_param: {$ref: '#/components/schemas/Param'}
        items: {type: array, items: {$ref: '#/components/schemas/Item'}}
        mounts: {type: array, items: {type: string}, description: Not sent any more. A search covers mounted subtrees.}
        unanswered: {type: integer, description: 'So many mount points show their own metadata, because their groups do not answer.'}
        count: {type: integer, format: int64}
        types:
          type: object
          required: [keys, list, parts]
          properties:
            keys: {type: object, additionalProperties: {type: string}, description: The type of each key that is not text.}
            list: {type: boolean}
            parts: {type: integer, format: int64, description: The number of `%types` keys.}
            malformed: {type: string, description: The path of a `%types` key that cannot be read.}
            malformed_param: {$ref: '#/components/schemas/Param'}
    WatchEvent:
      type: object
      description: The data of a watch's event, other than `away` and `ended`.
      properties:
        index: {type: integer, format: int64}
        after: {type: integer, format: int64}
        changes: {type: array, items: {$ref: '#/components/schemas/Item'}}
    LeftOut:
      type: object
      description: A subtree whose group could not be asked.
      required: [path, group, error]
      properties:
        path: {type: string}
        path_param: {$ref: '#/components/schemas/Param'}
        group: {type: integer, format: int64}
        error: {type: string}
    History:
      type: object
      required: [complete, items]
      properties:
        complete: {type: boolean, description: False if older versions are missing.}
        items: {type: array, items: {$ref: '#/components/schemas/Item'}}
    Transaction:
      type: object
      properties:
        if: {type: array, items: {$ref: '#/components/schemas/Condition'}}
        then: {type: array, items: {$ref: '#/components/schemas/Operation'}}
        else: {type: array, items: {$ref: '#/components/schemas/Operation'}}
        once: {type: string, description: 'The path of a new marker, which makes the transaction safe to repeat.'}
        once_ttl_ms: {type: integer, format: int64, description: The marker's time to live. The default is a day.}
    Condition:
      type: object
      description: A path, as in a URL, and one other field.
      required: [path]
      properties:
        path: {type: string}
        exists: {type: boolean}
        index: {type: integer, format: int64, description: The key has this ETag.}
        value: {$ref: '#/components/schemas/Bytes'}
        end: {type: integer, format: int64, description: The topic's next message gets this offset.}
        position: {type: integer, format: int64, description: The consumer is at this offset.}
        lock: {type: integer, format: int64, description: This fencing token holds the lock.}
    Operation:
      type: object
      description: |
        The fields of each action, besides `path`; those in brackets are optional:

        - `get`: none
        - `list`: [recursive]
        - `put`: value, [ttl_ms, keep_ttl or session]
        - `renew`: ttl_ms
        - `delete`: [recursive, absent_ok]
        - `increment`: [by]
        - `ack`: token, offset, [count]
        - `position`: offset, [topic_id]
        - `publish`: messages
        - `publish_later`: messages, and delay_ms or at_ms
        - `timer_set`: delay_ms, at_ms or cron, [zone, messages, keep_existing]
        - `timer_cancel`: none
      required: [do, path]
      properties:
        do:
          type: string
          enum: [get, list, put, renew, delete, increment, ack, position, publish, publish_later, timer_set,
            timer_cancel]
        path: {type: string, description: 'As in a URL, without a slash at the end.'}
        value: {$ref: '#/components/schemas/Bytes'}
        ttl_ms: {type: integer, format: int64, minimum: 1}
        keep_ttl: {type: boolean, description: Keep the expiry. A missing key fails the transaction.}
        session: {$ref: '#/components/schemas/Id'}
        recursive: {type: boolean}
        by: {type: integer, format: int64}
        token: {$ref: '#/components/schemas/Id'}
        offset: {type: integer, format: int64}
        count: {type: integer, format: int64}
        topic_id: {$ref: '#/components/schemas/Id'}
        messages: {type: array, items: {$ref: '#/components/schemas/NewMessage'}}
        delay_ms: {type: integer, format: int64}
        at_ms: {type: integer, format: int64}
        cron: {type: string}
        zone: {type: string}
        keep_existing: {type: boolean}
        absent_ok: {type: boolean}
    Committed:
      type: object
      required: [index, results]
      properties:
        index: {type: integer, format: int64, description: The new ETag of the keys that were written.}
        results: {type: array, nullable: true, items: {$ref: '#/components/schemas/OperationResult'}}
        repeated: {type: boolean, description: 'Only with `once`: it had already happened. `results` is null if they were not kept.'}
        succeeded: {type: boolean, description: 'Only with `else`: whether the conditions were true.'}
    OperationResult:
      type: object
      properties:
        created: {type: boolean}
        sum: {oneOf: [{type: integer, format: int64}, {type: string, pattern: '^-?[0-9]+$'}]}
        offset: {type: integer, format: int64}
        name: {type: string}
        existed: {type: boolean}
        item:
          description: Null if the key does not exist.
          oneOf: [{$ref: '#/components/schemas/Item'}, {type: object, nullable: true, enum: [null]}]
        previous:
          description: Only in the `verb` spelling. Null if the key did not exist.
          oneOf: [{$ref: '#/components/schemas/Item'}, {type: object, nullable: true, enum: [null]}]
        next: {type: string, nullable: true}
        next_param: {$ref: '#/components/schemas/Param'}
        items: {type: array, items: {$ref: '#/components/schemas/Item'}}
    LockPage:
      type: object
      required: [next, items]
      properties:
        next: {type: string, nullable: true}
        next_param: {$ref: '#/components/schemas/Param'}
        items: {type: array, items: {$ref: '#/components/schemas/Lock'}}
        left_out: {type: array, items: {$ref: '#/components/schemas/LeftOut'}, description: Only with `partial`.}
        mounts:
          type: array
          items: {type: string}
          description: Not sent any more. The list covers mounted subtrees.
    Lock:
      type: object
      required: [name, path, contenders]
      properties:
        name: {type: string}
        path: {type: string}
        path_param: {$ref: '#/components/schemas/Param'}
        group: {type: integer, format: int64, description: The group of the lock and of its sessions.}
        contenders: {type: array, items: {$ref: '#/components/schemas/Contender'}}
    Contender:
      type: object
      description: A holder or a waiter.
      required: [holds, mode, token, session, left_ms, value]
      properties:
        holds: {type: boolean}
        mode: {type: string, enum: [exclusive, shared, semaphore]}
        token: {type: integer, format: int64, description: The fencing token.}
        session: {$ref: '#/components/schemas/Id'}
        writer: {$ref: '#/components/schemas/Id'}
        writer_name: {type: string, nullable: true, description: 'Its principal, if you may know it.'}
        since_ms: {type: integer, format: int64, description: 'When it got the lock, or began to wait.'}
        left_ms: {type: integer, format: int64, nullable: true}
        value: {$ref: '#/components/schemas/Bytes'}
    Caller:
      type: object
      description: The arrays have the subtrees and keys with each permission. An empty path is the whole tree.
      required: [principal, writer, list, read, watch, operate]
      properties:
        writer: {$ref: '#/components/schemas/IdOrNull'}
        principal: {type: string, nullable: true}
        list: {type: array, items: {type: string}}
        read: {type: array, items: {type: string}}
        watch: {type: array, items: {type: string}}
        write: {type: array, items: {type: string}}
        operate: {type: boolean}
        expires_in_ms: {type: integer, description: Only for a token.}
    SessionPage:
      type: object
      required: [next, items]
      properties:
        next: {$ref: '#/components/schemas/IdOrNull'}
        next_param: {$ref: '#/components/schemas/Param'}
        items: {type: array, items: {$ref: '#/components/schemas/Session'}}
    Session:
      type: object
      required: [session, ttl_ms, left_ms, owned]
      properties:
        session: {$ref: '#/components/schemas/Id'}
        ttl_ms: {type: integer, format: int64}
        left_ms: {type: integer, format: int64}
        owned: {type: integer, format: int64}
        label: {type: string, nullable: true, description: The program and host that its client has named.}
        principal: {type: string, nullable: true}
        keys: {type: array, items: {$ref: '#/components/schemas/Item'}}
    KeyAction:
      type: object
      description: >-
        `move` and `copy` need `to`, and never overwrite. `renew` restarts the time to live, or sets another one.
        `set_ttl` needs `ttl_ms`; null makes the key permanent. `set_secret` needs `secret`.
      required: [do]
      properties:
        do: {type: string, enum: [move, copy, renew, set_ttl, set_secret]}
        secret: {type: boolean}
        to: {type: string, description: 'A path, as in a URL.'}
        ttl_ms: {type: integer, format: int64, nullable: true}
    KeyResult: {type: object, required: [index], properties: {index: {type: integer, format: int64}}}
    LockAction:
      type: object
      description: >-
        `renew` and `release` need `session` and `token`, and `withdraw` needs `session`. The other fields are for
        `acquire`, which needs `lease_ms` or `session`.
      required: [do]
      properties:
        do: {type: string, enum: [acquire, renew, release, withdraw]}
        lease_ms: {type: integer, format: int64}
        wait_ms: {type: integer, format: int64}
        shared: {type: boolean}
        permits: {type: integer, format: int64, description: Makes the lock a semaphore with this many holders.}
        value: {$ref: '#/components/schemas/Bytes'}
        session: {$ref: '#/components/schemas/Id'}
        token: {type: integer, format: int64}
    Grant:
      type: object
      required: [token, session, lease_ms]
      properties:
        token: {type: integer, format: int64, description: The fencing token.}
        session: {$ref: '#/components/schemas/Id'}
        lease_ms: {type: integer, format: int64, nullable: true, description: Null if it lasts as long as the session.}
    SessionOpening:
      type: object
      required: [do, ttl_ms]
      properties:
        do: {type: string, enum: [open]}
        ttl_ms: {type: integer, format: int64}
    SessionRenewal: {type: object, required: [do], properties: {do: {type: string, enum: [renew]}}}
    OpenSession:
      type: object
      required: [session, ttl_ms]
      properties:
        session: {$ref: '#/components/schemas/Id'}
        ttl_ms: {type: integer, format: int64}
    Format: {type: string, enum: [json, jsonc, yaml, toml, env, properties, ini, plain-ini, php, mysql, systemd, consul, etcd]}
    LogAction:
      type: object
      required: [do]
      properties:
        do: {type: string, enum: [revert, undo]}
        index: {type: integer, format: int64}
        time: {type: string, description: 'In place of `index`: a time such as `2027-01-06T14:02:00Z` or `20m ago`. An undo then needs `to`.'}
        to:
          description: Makes an undo take back the writes after `index` or `time`, and up to this time or index.
          oneOf: [{type: string}, {type: integer, format: int64}]
        message: {type: string}
        dry_run: {type: boolean}
        reveal: {type: boolean, description: Include the values that are marked as secret.}
        expect: {type: string, description: 'The `token` of a dry run. If the changes differ from those, the status is 412.'}
        skip_lost: {type: boolean, description: Leave keys as they are if their version is no longer kept.}
        remove_moved: {type: boolean, description: Makes an undo remove keys that were moved in instead of moving them back.}
    Applied:
      type: object
      required: [index, token, created, changed, removed, changes, more]
      properties:
        index: {type: integer, format: int64, nullable: true, description: Null if nothing was written.}
        token: {type: string, nullable: true}
        created: {type: integer, format: int64}
        changed: {type: integer, format: int64}
        removed: {type: integer, format: int64}
        changes: {type: array, items: {$ref: '#/components/schemas/Change'}}
        more: {type: boolean, description: True if `changes` was cut short.}
        complete: {type: boolean, description: False if a revert could not take everything back; see `notes`.}
        notes: {type: array, items: {type: string}}
        move_note: {type: integer, description: 'The position in `notes`, from 0, of the warning that the write may have moved keys out of the path.'}
    ChangeKind: {type: string, enum: [absent, key, directory, erased, unknown]}
    Change:
      type: object
      required: [path, change, before, after, before_kind, after_kind]
      properties:
        path: {type: string}
        path_param: {$ref: '#/components/schemas/Param'}
        change: {type: string, enum: [create, change, remove]}
        before: {$ref: '#/components/schemas/BytesOrNull'}
        after: {$ref: '#/components/schemas/BytesOrNull'}
        before_kind: {$ref: '#/components/schemas/ChangeKind'}
        after_kind: {$ref: '#/components/schemas/ChangeKind'}
        before_type: {type: string, nullable: true}
        after_type: {type: string, nullable: true}
        secret: {type: boolean, description: 'The values are masked, so `before` and `after` are null.'}
        before_order: {type: string, description: 'If the order of a map changes: its names, separated by commas.'}
        after_order: {type: string}
        moved_from: {type: string, description: 'In a log, the path from which the write moved it here.'}
    LogPage:
      type: object
      required: [kept, next, items]
      properties:
        kept: {type: boolean, description: False if the path keeps no versions.}
        next: {type: integer, format: int64, nullable: true}
        notes: {type: array, items: {type: string}, description: 'What the kept versions leave out, such as the writes from before your grant.'}
        next_until: {type: string, nullable: true, description: 'With `since`: pass it as `until` for the older writes.'}
        past_from_ms: {type: integer, format: int64, nullable: true, description: 'With `reach`: the earliest time that one replica of the path can answer for.'}
        now_ms: {type: integer, format: int64, description: 'With `reach`: the time by the clock of the node.'}
        items: {type: array, items: {$ref: '#/components/schemas/LogItem'}}
    LogItem:
      type: object
      required: [index, time_ms, writer_name, message, complete, changes, more]
      properties:
        index: {type: integer, format: int64}
        time_ms: {type: integer, format: int64}
        writer: {$ref: '#/components/schemas/Id'}
        writer_name: {type: string, nullable: true}
        message: {type: string}
        complete: {type: boolean}
        changes: {type: array, items: {$ref: '#/components/schemas/Change'}}
        more: {type: boolean}
        revert_to:
          type: object
          nullable: true
          description: The moment just before this write, as the one field that a revert takes. If it is null, use the index of the next item.
          properties:
            index: {type: integer, format: int64}
            time: {type: string}
        counts:
          type: object
          description: How many keys and directories the write changed, without `%types`. It may be missing if `more` is true.
          required: [created, changed, removed, renamed]
          properties:
            created: {type: integer, format: int64}
            changed: {type: integer, format: int64}
            removed: {type: integer, format: int64}
            renamed: {type: integer, format: int64}
            rename:
              type: object
              description: The old and the new path, if all that was renamed is one key or directory.
              properties:
                from: {type: string}
                to: {type: string}
    Past:
      type: object
      description: Rates are per second. For several topics, they are sums, and `lag` is the largest.
      required: [complete, points]
      properties:
        complete: {type: boolean, description: False if the node keeps no past for one of the topics.}
        points:
          type: array
          items:
            type: object
            required: [time_ms, lag]
            properties:
              time_ms: {type: integer, format: int64}
              lag: {type: number, nullable: true}
              published: {type: number, nullable: true, description: Of topics.}
              acknowledged: {type: number, nullable: true, description: Of a queue.}
              failures: {type: number, nullable: true, description: Of a queue.}
    TopicPage:
      type: object
      required: [next, items, left_out]
      properties:
        next: {type: string, nullable: true}
        next_param: {$ref: '#/components/schemas/Param'}
        items: {type: array, items: {$ref: '#/components/schemas/Topic'}}
        past: {$ref: '#/components/schemas/Past'}
        left_out: {type: array, items: {$ref: '#/components/schemas/LeftOut'}}
    Topic:
      type: object
      required: [name, path, topic_id, first, end, messages, bytes, time_ms, timers, producers, source, settings,
        consumers]
      properties:
        name: {type: string}
        path: {type: string}
        path_param: {$ref: '#/components/schemas/Param'}
        topic_id: {$ref: '#/components/schemas/Id'}
        first: {type: integer, format: int64, description: The offset of the oldest message.}
        past: {$ref: '#/components/schemas/Past'}
        end: {type: integer, format: int64, description: The offset that the next message will get.}
        messages: {type: integer, format: int64}
        bytes: {type: integer, format: int64}
        time_ms: {type: integer, format: int64, nullable: true}
        timers: {type: integer, format: int64}
        producers: {type: integer, format: int64}
        source: {type: string, nullable: true}
        source_param: {$ref: '#/components/schemas/Param'}
        stopped: {type: string, description: Why a change feed has stopped. Listings leave it out.}
        settings: {$ref: '#/components/schemas/TopicSettings'}
        consumers: {type: array, items: {$ref: '#/components/schemas/Consumer'}}
    TopicSettings:
      type: object
      description: Null means no limit. A request changes only the fields that it has.
      properties:
        keep_ms: {type: integer, format: int64, nullable: true}
        max_bytes: {type: integer, format: int64, nullable: true}
        max_messages: {type: integer, format: int64, nullable: true}
        until_consumed: {type: boolean}
        refuse_when_full: {type: boolean}
    Consumer:
      type: object
      required: [name, path, offset, lag, missed, modify_time_ms]
      properties:
        name: {type: string}
        path: {type: string}
        path_param: {$ref: '#/components/schemas/Param'}
        offset: {type: integer, format: int64}
        lag: {type: integer, format: int64}
        past: {$ref: '#/components/schemas/Past'}
        missed: {type: integer, format: int64}
        modify_time_ms: {type: integer, format: int64}
        queue: {$ref: '#/components/schemas/Queue'}
    Header:
      type: object
      required: [name, value]
      properties:
        name: {$ref: '#/components/schemas/Bytes'}
        value: {$ref: '#/components/schemas/BytesOrNull'}
    NewMessage:
      type: object
      required: [value]
      properties:
        value: {$ref: '#/components/schemas/BytesOrNull'}
        key: {$ref: '#/components/schemas/BytesOrNull'}
        headers: {type: array, items: {$ref: '#/components/schemas/Header'}}
    Message:
      type: object
      required: [offset, time_ms, key, value, headers]
      properties:
        offset: {type: integer, format: int64}
        time_ms: {type: integer, format: int64}
        key: {$ref: '#/components/schemas/BytesOrNull'}
        value: {$ref: '#/components/schemas/BytesOrNull'}
        headers: {type: array, items: {$ref: '#/components/schemas/Header'}}
        attempt: {type: integer, format: int64, description: Only for a job that was taken.}
        secret: {type: boolean, description: Only for the console's page. A change feed has copied a secret value.}
    MessagePage:
      type: object
      required: [next, topic_id, first, end, items]
      properties:
        next: {type: integer, format: int64}
        topic_id: {$ref: '#/components/schemas/Id'}
        first: {type: integer, format: int64}
        end: {type: integer, format: int64}
        items: {type: array, items: {$ref: '#/components/schemas/Message'}}
    Published:
      type: object
      required: [offset, count]
      properties:
        offset: {type: integer, format: int64}
        count: {type: integer, format: int64}
        sequence: {type: integer, format: int64, description: 'For a named producer, the sequence of its next batch.'}
    Offset:
      type: object
      required: [offset]
      properties:
        offset: {type: integer, format: int64, description: The offset of the next message.}
    NewTimer:
      type: object
      description: Give one of `delay_ms`, `at_ms` and `cron`. Without `messages`, an existing timer is moved.
      properties:
        cron: {type: string, description: 'Makes a named timer repeat, for example `0 9 * * mon-fri`.'}
        zone: {type: string, description: 'The time zone of `cron`, such as Europe/Berlin. The default is UTC.'}
        delay_ms: {type: integer, format: int64}
        at_ms: {type: integer, format: int64}
        messages: {type: array, items: {$ref: '#/components/schemas/NewMessage'}}
    Timer:
      type: object
      required: [name, path, left_ms, count, bytes, modify_time_ms]
      properties:
        name: {type: string}
        path: {type: string}
        path_param: {$ref: '#/components/schemas/Param'}
        left_ms: {type: integer, format: int64}
        cron: {type: string, description: 'Present if the timer repeats, like the next two fields.'}
        zone: {type: string}
        next_time_ms: {type: integer, format: int64, description: The next occurrence; 0 if the node lacks the zone.}
        held: {type: boolean, description: Present if the timer's principal may no longer publish to the topic.}
        count: {type: integer, format: int64}
        bytes: {type: integer, format: int64}
        modify_time_ms: {type: integer, format: int64}
        next: {type: integer, format: int64, nullable: true}
        messages: {type: array, items: {$ref: '#/components/schemas/NewMessage'}}
    TimerPage:
      type: object
      required: [next, items]
      properties:
        next: {type: string, nullable: true}
        next_param: {$ref: '#/components/schemas/Param'}
        items: {type: array, items: {$ref: '#/components/schemas/Timer'}}
    ProducerAction:
      type: object
      description: >-
        `open` takes no other field. `publish` needs `epoch`, `sequence` and `messages`, and is safe to repeat.
      required: [do]
      properties:
        do: {type: string, enum: [open, publish]}
        epoch: {$ref: '#/components/schemas/Id'}
        sequence: {type: integer, format: int64}
        messages: {type: array, items: {$ref: '#/components/schemas/NewMessage'}}
        checkpoint: {$ref: '#/components/schemas/BytesOrNull'}
    Producer:
      type: object
      required: [name, path, epoch, sequence, checkpoint, modify_time_ms]
      properties:
        name: {type: string}
        path: {type: string}
        path_param: {$ref: '#/components/schemas/Param'}
        epoch: {$ref: '#/components/schemas/Id'}
        sequence: {type: integer, format: int64}
        checkpoint: {$ref: '#/components/schemas/BytesOrNull'}
        modify_time_ms: {type: integer, format: int64}
    ProducerPage:
      type: object
      required: [next, items]
      properties:
        next: {type: string, nullable: true}
        next_param: {$ref: '#/components/schemas/Param'}
        items: {type: array, items: {$ref: '#/components/schemas/Producer'}}
    Placement:
      type: object
      description: Where a message was published, or why it was not.
      required: [partition]
      properties:
        partition: {type: integer, format: int64}
        offset: {type: integer, format: int64}
        error: {type: string}
        outcome: {type: string, enum: [not done, unknown]}
    Start:
      description: An offset, or an end of the topic.
      oneOf: [{type: integer, format: int64}, {type: string, enum: [first, end]}]
    Blocked:
      type: string
      enum: [paused, max_open, dead_letters, group_jobs, keys, rate, unknown, null]
      nullable: true
      description: Why the queue hands out no jobs.
    Queue:
      type: object
      required: [queue_id, next, held, delayed, ready, dead, acknowledged, failures, waiting_takes, copied_bytes,
        blocked, settings]
      properties:
        queue_id: {$ref: '#/components/schemas/Id'}
        next: {type: integer, format: int64}
        held: {type: integer, format: int64}
        delayed: {type: integer, format: int64}
        ready: {type: integer, format: int64}
        dead: {type: integer, format: int64}
        acknowledged: {type: integer, format: int64}
        failures: {type: integer, format: int64}
        waiting_takes: {type: integer, format: int64}
        copied_bytes: {type: integer, format: int64}
        oldest_age_ms:
          type: integer
          format: int64
          nullable: true
          description: >-
            The time since the oldest waiting job was published, or 0 if none waits. It is null if that message cannot
            be read. Only getQueue returns it.
        blocked: {$ref: '#/components/schemas/Blocked'}
        settings: {$ref: '#/components/schemas/QueueSettings'}
    QueueSettings:
      type: object
      description: >-
        A request changes only the fields that it has. `from` or `time_ms` says where a new queue starts, and is never
        returned.
      properties:
        lease_ms: {type: integer, format: int64}
        max_attempts: {type: integer, format: int64, nullable: true}
        backoff_ms: {type: integer, format: int64}
        max_backoff_ms: {type: integer, format: int64}
        max_open: {type: integer, format: int64}
        paused: {type: boolean}
        order_by_key: {type: boolean}
        fair: {type: boolean}
        jitter_percent: {type: integer, format: int64}
        rate: {type: integer, format: int64, nullable: true, description: Per second unless its period is given.}
        rate_period_ms: {type: integer, format: int64}
        rate_per_key: {type: integer, format: int64, nullable: true}
        rate_per_key_period_ms: {type: integer, format: int64}
        from: {$ref: '#/components/schemas/Start'}
        time_ms: {type: integer, format: int64}
    QueueAction:
      type: object
      description: >-
        `seek` takes `from` or `time_ms`, and `cancel` takes `offset`. The other actions take `offset` with an optional
        `count`, or `all`.
      required: [do]
      properties:
        do: {type: string, enum: [seek, cancel, redrive, discard]}
        from: {$ref: '#/components/schemas/Start'}
        time_ms: {type: integer, format: int64}
        offset: {type: integer, format: int64}
        count: {type: integer, format: int64}
        all: {type: boolean}
    JobPage:
      type: object
      required: [next, group, items]
      properties:
        next: {type: integer, format: int64, nullable: true}
        group: {type: integer, format: int64}
        items: {type: array, items: {$ref: '#/components/schemas/Job'}}
    Job:
      type: object
      required: [offset, state, attempts, token, session, left_ms, time_ms, cause, reason]
      properties:
        offset: {type: integer, format: int64}
        state: {type: string, enum: [held, delayed, ready, dead, unknown]}
        attempts: {type: integer, format: int64}
        token: {$ref: '#/components/schemas/IdOrNull'}
        session: {$ref: '#/components/schemas/IdOrNull'}
        left_ms: {type: integer, format: int64}
        time_ms: {type: integer, format: int64}
        cause: {type: string, enum: [failed, rejected, lease, session, unknown, null], nullable: true}
        reason: {type: string, nullable: true}
    JobAction:
      type: object
      description: |
        The fields of each action; those in brackets are optional:

        - `take`: [count, wait_ms, lease_ms, queue_id]
        - `ack`: token, offset, [count]
        - `fail`: token, offset, [count, delay_ms, reason]
        - `reject`: token, offset, [count, reason]
        - `release`: token, offset, [count, delay_ms]
        - `extend`: token, [lease_ms]
        - `end`: token
      required: [do]
      properties:
        do: {type: string, enum: [take, ack, fail, reject, release, extend, end]}
        token: {$ref: '#/components/schemas/Id'}
        queue_id: {$ref: '#/components/schemas/Id'}
        offset: {type: integer, format: int64}
        count: {type: integer, format: int64}
        wait_ms: {type: integer, format: int64}
        lease_ms: {type: integer, format: int64}
        delay_ms: {type: integer, format: int64}
        reason: {type: string}
    JobResult:
      type: object
      description: >-
        `extend` and `end` return `count`, the actions that settle jobs return `dead`, and `take` returns the other
        fields.
      properties:
        count: {type: integer, format: int64}
        dead: {type: integer, format: int64}
        queue_id: {$ref: '#/components/schemas/Id'}
        token: {$ref: '#/components/schemas/IdOrNull'}
        lease_ms: {type: integer, format: int64}
        unfinished: {type: integer, format: int64}
        missed: {type: integer, format: int64}
        blocked: {$ref: '#/components/schemas/Blocked'}
        items: {type: array, items: {$ref: '#/components/schemas/Message'}}
    Cluster:
      type: object
      required: [node, version, cluster_id, principal, groups_there, nodes, groups]
      properties:
        node: {type: integer, format: int64, description: The node that answered.}
        version: {type: string}
        cluster_id: {$ref: '#/components/schemas/Id'}
        principal: {type: string, nullable: true, description: Your user name.}
        groups_there: {type: integer, format: int64}
        nodes: {type: array, items: {$ref: '#/components/schemas/ClusterNode'}}
        groups: {type: array, items: {$ref: '#/components/schemas/ClusterGroup'}}
    ClusterNode:
      type: object
      required: [id, service, peer, answers, version, insecure]
      properties:
        id: {type: integer, format: int64}
        service: {type: string}
        peer: {type: string}
        answers: {type: boolean}
        version: {type: string, nullable: true}
        insecure: {type: boolean}
        zmq_api: {type: string, nullable: true, description: Where the simple ZeroMQ interface listens.}
    ClusterGroup:
      type: object
      required: [group, leader, term, tolerates, spare, changing, members]
      properties:
        group: {type: integer, format: int64}
        leader: {type: integer, format: int64, nullable: true}
        term: {type: integer, format: int64}
        tolerates: {type: integer, format: int64}
        spare:
          type: integer
          format: int64
          description: How many more voters may fail. It is negative without a quorum.
        changing: {type: boolean}
        members: {type: array, items: {$ref: '#/components/schemas/Member'}}
    Member:
      type: object
      required: [id, role, answers, health, state, succeeds]
      properties:
        id: {type: integer, format: int64}
        role: {type: string}
        answers: {type: boolean}
        health: {type: string}
        state: {type: string}
        succeeds: {type: integer, format: int64, nullable: true}
        term: {type: integer, format: int64}
        commit_index: {type: integer, format: int64}
        applied_index: {type: integer, format: int64}
        lag: {type: integer, format: int64}
        compared_index: {type: integer, format: int64}
        digest: {$ref: '#/components/schemas/Id'}
        disk: {type: string}
    Verdict: {type: string, enum: [healthy, degraded, unknown, unavailable]}
    Overview:
      type: object
      required: [cluster_id, health, catalog, nodes, groups, plans]
      properties:
        cluster_id: {$ref: '#/components/schemas/Id'}
        health: {$ref: '#/components/schemas/Health'}
        catalog: {$ref: '#/components/schemas/Catalog'}
        nodes: {type: array, items: {$ref: '#/components/schemas/OverviewNode'}}
        groups: {type: array, items: {$ref: '#/components/schemas/OverviewGroup'}}
        plans: {type: array, items: {$ref: '#/components/schemas/Plan'}, nullable: true}
    Health:
      type: object
      required: [verdict, complete, failures_tolerated, weakest_group, groups, groups_unavailable, groups_degraded,
        groups_unknown, groups_at_zone_risk, nodes_down]
      properties:
        verdict: {$ref: '#/components/schemas/Verdict'}
        complete: {type: boolean}
        failures_tolerated: {type: integer, format: int64, nullable: true}
        weakest_group: {type: integer, format: int64, nullable: true}
        groups: {type: integer, format: int64}
        groups_unavailable: {type: integer, format: int64}
        groups_degraded: {type: integer, format: int64}
        groups_unknown: {type: integer, format: int64}
        groups_at_zone_risk: {type: integer, format: int64, nullable: true}
        nodes_down: {type: integer, format: int64}
    Catalog:
      type: object
      required: [state, reconciler, failures_tolerated, backup_ms]
      properties:
        state: {type: string, enum: [ok, no reconciler, none, denied, unknown]}
        reconciler: {type: integer, format: int64, nullable: true}
        failures_tolerated: {type: integer, format: int64, nullable: true}
        backup_ms: {type: integer, format: int64, nullable: true}
    OverviewNode:
      type: object
      required: [id, state, up, zone, version, service, peer, replicas, leaders, bytes, disk_full]
      properties:
        id: {type: integer, format: int64}
        state: {type: string}
        up: {type: boolean}
        zone: {type: string, nullable: true}
        version: {type: string, nullable: true}
        service: {type: string, nullable: true}
        peer: {type: string, nullable: true}
        replicas: {type: integer, format: int64}
        leaders: {type: integer, format: int64}
        bytes: {type: integer, format: int64}
        disk_full: {type: boolean, nullable: true}
        problem: {type: string, nullable: true, description: Why the node cannot store all writes.}
    OverviewGroup:
      type: object
      required: [group, health, failures_tolerated, leader, voters, observers, healthy, changing, bytes]
      properties:
        group: {type: integer, format: int64}
        health: {$ref: '#/components/schemas/Verdict'}
        failures_tolerated: {type: integer, format: int64, nullable: true}
        leader: {type: integer, format: int64, nullable: true}
        voters: {type: array, items: {type: integer, format: int64}}
        observers: {type: array, items: {type: integer, format: int64}}
        healthy: {type: array, items: {type: integer, format: int64}}
        subtrees:
          type: array
          items: {type: string}
          description: The paths of up to five subtrees that it holds. The root has the empty path.
        has_more_subtrees: {type: boolean}
        changing: {type: boolean}
        bytes: {type: integer, format: int64}
    Plan:
      type: object
      required: [id, kind, state, node, successor, subtree, steps_done, steps_total, created_ms, ended_ms, asked_by,
        message]
      properties:
        id: {type: integer, format: int64}
        kind: {type: string}
        state: {type: string}
        node: {type: integer, format: int64, nullable: true}
        successor: {type: integer, format: int64, nullable: true}
        subtree:
          type: object
          nullable: true
          required: [path, source, target]
          properties:
            path: {type: string}
            path_param: {$ref: '#/components/schemas/Param'}
            source: {type: integer, format: int64}
            target: {type: integer, format: int64}
        steps_done: {type: integer, format: int64}
        steps_total: {type: integer, format: int64}
        created_ms: {type: integer, format: int64}
        ended_ms: {type: integer, format: int64, nullable: true}
        asked_by: {type: string, nullable: true}
        message: {type: string, nullable: true}
    Figures:
      type: object
      required: [nodes, left_out, keys]
      properties:
        nodes: {type: array, items: {$ref: '#/components/schemas/NodeFigures'}}
        left_out:
          type: array
          description: The ids of the nodes that did not answer in time.
          items: {type: integer, format: int64}
        keys:
          type: integer
          format: int64
          nullable: true
          description: The keys and directories of all groups. Null if a group did not answer, or beyond 100 groups.
        past:
          type: array
          description: One point for every ten seconds, of the nodes that have answered.
          items:
            type: object
            required: [time_ms, nodes, requests, median_us, p99_us, memory_bytes, largest_memory_bytes, keys]
            properties:
              time_ms: {type: integer, format: int64}
              nodes: {type: integer, format: int64, description: How many nodes have a sample of this time.}
              requests: {type: number, description: Per second.}
              median_us: {type: integer, format: int64, nullable: true}
              p99_us: {type: integer, format: int64, nullable: true}
              memory_bytes: {type: integer, format: int64}
              largest_memory_bytes: {type: integer, format: int64}
              keys: {type: integer, format: int64, nullable: true}
    NodeFigures:
      type: object
      description: The counters start at 0 when the node starts.
      required: [id, time_ms, started_ms, memory_bytes, requests, latency]
      properties:
        id: {type: integer, format: int64}
        time_ms: {type: integer, format: int64, description: When the figures were taken.}
        started_ms: {type: integer, format: int64, description: When the node started.}
        memory_bytes: {type: integer, format: int64, description: The resident memory.}
        requests: {type: integer, format: int64}
        latency:
          type: array
          description: How many requests took at most each time. The times ascend.
          items:
            type: object
            required: [up_to_us, requests]
            properties:
              up_to_us: {type: integer, format: int64}
              requests: {type: integer, format: int64}
    LeaderRequest:
      type: object
      properties:
        group: {type: integer, format: int64}
        node: {type: integer, format: int64, description: 'Without it, the group chooses a voter.'}
        dry_run: {type: boolean}
    MembersRequest:
      type: object
      required: [do, node]
      properties:
        do: {type: string, enum: [add, observe, promote, demote, remove, replace]}
        group: {type: integer, format: int64}
        node: {type: integer, format: int64}
        by: {type: integer, format: int64, description: The node that replaces `node`.}
        peer: {type: string, description: A new node's address for other nodes.}
        service: {type: string, description: A new node's address for clients.}
        force: {type: boolean}
        dry_run: {type: boolean}
    GroupChange:
      type: object
      required: [done, before, after, note]
      properties:
        done: {type: boolean}
        before: {$ref: '#/components/schemas/Membership'}
        after: {$ref: '#/components/schemas/Membership'}
        note: {type: string, nullable: true}
        warning: {type: string, nullable: true, description: Names the voters that do not answer.}
    Membership:
      type: object
      required: [leader, voters, observers, tolerates]
      properties:
        leader: {type: integer, format: int64, nullable: true}
        voters: {type: array, items: {type: integer, format: int64}}
        observers: {type: array, items: {type: integer, format: int64}}
        tolerates: {type: integer, format: int64}
        spare: {type: integer, format: int64, description: How many more voters may fail than those that do not answer.}
    QuotaPage:
      type: object
      required: [next, items, left_out]
      properties:
        next: {type: string, nullable: true}
        next_param: {$ref: '#/components/schemas/Param'}
        items: {type: array, items: {$ref: '#/components/schemas/Quota'}}
        left_out: {type: array, items: {$ref: '#/components/schemas/LeftOut'}}
    Quota:
      type: object
      required: [name, path, state, keys, keys_max, bytes, bytes_max, warn, group]
      properties:
        name: {type: string}
        path: {type: string}
        path_param: {$ref: '#/components/schemas/Param'}
        state: {type: string, enum: [ok, near, full]}
        keys: {type: integer, format: int64}
        keys_max: {type: integer, format: int64, nullable: true}
        bytes: {type: integer, format: int64}
        bytes_max: {type: integer, format: int64, nullable: true}
        disk: {type: integer, format: int64}
        disk_max: {type: integer, format: int64, nullable: true}
        warn: {type: integer, format: int64}
        group: {type: integer, format: int64}
    SlowRequest:
      type: object
      description: >-
        `taken_us`, `durable_us`, `agreed_us` and `took_us` count from when the node read the request. The other fields
        that end in `_us` are the stages, which add up to `took_us`.
      required: [name, path, operation, time_ms, node, group, requests, principal, code, took_us, taken_us, durable_us,
        agreed_us, agreed_by, queue_us, disk_us, quorum_us, apply_us, leader_us]
      properties:
        name: {type: string}
        path: {type: string}
        path_param: {$ref: '#/components/schemas/Param'}
        operation: {type: string}
        time_ms: {type: integer, format: int64}
        node: {type: integer, format: int64}
        group: {type: integer, format: int64}
        requests: {type: integer, format: int64}
        principal: {$ref: '#/components/schemas/Id'}
        code: {type: integer, format: int64}
        took_us: {type: integer, format: int64}
        taken_us: {type: integer, format: int64}
        durable_us: {type: integer, format: int64}
        agreed_us: {type: integer, format: int64}
        agreed_by: {type: integer, format: int64}
        queue_us: {type: integer, format: int64}
        disk_us: {type: integer, format: int64}
        quorum_us: {type: integer, format: int64}
        apply_us: {type: integer, format: int64}
        leader_us: {type: integer, format: int64}
    Usage:
      type: object
      required: [items, left_out]
      properties:
        items:
          type: array
          items:
            type: object
            required: [principal, pool, node, group, used, limit, own_limit]
            properties:
              principal: {type: string, nullable: true}
              pool: {type: string}
              node: {type: integer, format: int64, nullable: true}
              group: {type: integer, format: int64, nullable: true}
              used: {type: integer, format: int64, nullable: true}
              limit: {type: integer, format: int64, nullable: true}
              own_limit: {type: boolean}
              unit: {type: string, enum: [count, bytes]}
              path: {type: string, nullable: true, description: The path of a quota.}
              path_param: {$ref: '#/components/schemas/Param'}
        has_all_quotas: {type: boolean}
        left_out:
          type: array
          items:
            type: object
            required: [node, group, error, detail]
            properties:
              node: {type: integer, format: int64, nullable: true}
              group: {type: integer, format: int64, nullable: true}
              error: {type: string}
              detail: {type: string}
