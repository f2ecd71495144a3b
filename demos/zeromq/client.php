<?php
// A small shop on the simple ZeroMQ interface, with php-zmq and JSON. See demos/README.md.

declare(strict_types=1);

$nodes = explode(',', getenv('NODES') ?: 'tcp://127.0.0.1:9335');
$marker = 'once/shop/' . bin2hex(random_bytes(16));
$sockets = [];

class Refused extends RuntimeException
{
    public int $status;
    public string $error;

    public function __construct(array $reply)
    {
        parent::__construct(json_encode($reply));
        $this->status = $reply['status'];
        $this->error = $reply['body']['error'];
    }
}

// With these options, a socket can send exactly while it is connected.
function connect(string $node): ZMQSocket
{
    $socket = new ZMQSocket(new ZMQContext(), ZMQ::SOCKET_REQ);
    $socket->setSockOpt(ZMQ::SOCKOPT_IMMEDIATE, 1);
    $socket->setSockOpt(ZMQ::SOCKOPT_REQ_RELAXED, 1);
    $socket->setSockOpt(ZMQ::SOCKOPT_LINGER, 0);
    $socket->setSockOpt(ZMQ::SOCKOPT_RCVTIMEO, 50);
    return $socket->connect($node);
}

function is_connected(ZMQSocket $socket): bool
{
    return (bool) ($socket->getSockOpt(ZMQ::SOCKOPT_EVENTS) & ZMQ::POLL_OUT);
}

function first_connected(): string
{
    global $nodes, $sockets;
    for ($turn = 0; $turn < 700; $turn++) {
        foreach ($nodes as $node) {
            if (is_connected($sockets[$node] ??= connect($node))) {
                return $node;
            }
        }
        usleep(10000);
    }
    return $nodes[0];
}

// Returns null if the node has failed.
function ask(string $request, int $patience_ms): ?array
{
    global $nodes, $sockets;
    $node = first_connected();
    $socket = $sockets[$node];
    unset($sockets[$node]); // It is closed unless it is put back.
    $frame = false;
    $is_sent = $socket->send($request, ZMQ::MODE_DONTWAIT);
    for (; $is_sent && !$frame && $patience_ms > 0 && is_connected($socket); $patience_ms -= 50) {
        $frame = $socket->recv();
    }
    $reply = $frame ? json_decode($frame, true, flags: JSON_THROW_ON_ERROR) : null;
    if ($reply && !in_array($reply['status'], [503, 504])) {
        $sockets[$node] = $socket;
        return $reply;
    }
    error_log("$node: " . ($frame ?: 'no reply'));
    $nodes = [...array_diff($nodes, [$node]), $node];
    return null;
}

// Returns the body of the reply. The request takes effect at most once.
function call(string $method, string $path, array|string|null $body = null, ?array $options = null): mixed
{
    global $marker;
    static $sequence = 0;
    $numbered = ['once' => "$marker-" . getmypid(), 'sequence' => ++$sequence];
    $request = json_encode(compact('method', 'path', 'body', 'options') + $numbered, JSON_THROW_ON_ERROR);
    for ($attempt = 0; $attempt < 10; $attempt++) {
        $reply = ask($request, 7000 + ($body['wait_ms'] ?? $options['wait_ms'] ?? 0));
        if ($reply && $reply['status'] < 300) {
            return $reply['body'];
        }
        if ($reply && ($attempt === 0 || isset($reply['headers']['Dongting-Sealed']))) {
            throw new Refused($reply);
        }
        usleep($attempt * 250000);
    }
    throw new RuntimeException("no node has served $method $path; its outcome is unknown: " . json_encode($reply));
}

function transact(array $operations, array $conditions = []): void
{
    call('POST', 'transaction', ['if' => $conditions, 'then' => $operations]);
}

// Prints the changes after the cursor, or the state if it is empty. Returns a new cursor.
function watch(array $cursor): array
{
    try {
        $page = call('GET', 'watch/shop/totals/', options: ['initial' => true, 'wait_ms' => 2000] + $cursor);
    } catch (Refused $refusal) {
        if ($refusal->status !== 410) {
            throw $refusal;
        }
        echo "missed some changes; the current state follows\n";
        return watch([]);
    }
    foreach ($page['items'] as $item) {
        if ($item['removed'] ?? false) {
            echo "{$item['path']} is removed\n";
        } elseif ($item['kind'] === 'value') {
            echo "{$item['path']} = {$item['value']['text']}\n";
        }
    }
    return ['after' => $page['next'], 'cluster' => $page['cluster']];
}

function order(int $number): void
{
    transact([
        ['do' => 'publish', 'path' => 'shop/orders', 'messages' => [['value' => "order-$number"]]],
        ['do' => 'increment', 'path' => 'shop/totals/ordered'],
    ]);
}

// Reads and writes a key under a lock. Returns false if the lock was busy or was lost.
function bill(): bool
{
    try {
        $held = call('POST', 'locks/shop/till', ['do' => 'acquire', 'lease_ms' => 15000, 'wait_ms' => 2000]);
        $billed = call('GET', 'keys/shop/totals/billed');
        $put = ['do' => 'put', 'path' => 'shop/totals/billed', 'value' => (string) ($billed + 1)];
        transact([$put], [['path' => 'shop/till', 'lock' => $held['token']]]);
        return true;
    } catch (Refused $refusal) {
        if ($refusal->error !== 'LOCK_BY_OTHER' && $refusal->status !== 412) {
            throw $refusal;
        }
        return false;
    } finally {
        if (isset($held)) {
            release($held);
        }
    }
}

function release(array $held): void
{
    try {
        call('POST', 'locks/shop/till', ['do' => 'release', 'token' => $held['token'], 'session' => $held['session']]);
    } catch (Refused $refusal) {
        if ($refusal->error !== 'FENCED') { // FENCED: the lease has ended.
            throw $refusal;
        }
    }
}

// Finishes a job together with its results. Returns false if there was none, or it was lost.
function ship(): bool
{
    $queue = 'shop/orders/shipping';
    $taken = call('POST', "jobs/$queue", ['do' => 'take', 'lease_ms' => 15000, 'wait_ms' => 2000]);
    if (!$taken['items']) {
        return false;
    }
    $job = $taken['items'][0];
    try {
        transact([
            ['do' => 'ack', 'path' => $queue, 'token' => $taken['token'], 'offset' => $job['offset']],
            ['do' => 'put', 'path' => "shop/parcels/{$job['offset']}", 'value' => $job['value']],
            ['do' => 'increment', 'path' => 'shop/totals/shipped'],
        ]);
        return true;
    } catch (Refused $refusal) {
        if ($refusal->error !== 'NOT_HELD') { // NOT_HELD: the lease has ended, so the job comes again.
            throw $refusal;
        }
        return false;
    }
}

call('PUT', 'keys/shop/sign', 'Café PHP');
echo 'the sign says ' . call('GET', 'keys/shop/sign') . "\n";
call('PUT', 'topics/shop/orders');
transact([['do' => 'increment', 'path' => 'shop/totals/billed', 'by' => 0]]); // Creates it if necessary.
$cursor = watch([]);
for ($number = 1; $number <= (int) ($argv[1] ?? 3); $number++) {
    order($number);
    while (!bill()) {
        echo "waiting for the lock\n";
    }
    while (!ship()) {
        echo "waiting for a job\n";
    }
    $cursor = watch($cursor);
}
