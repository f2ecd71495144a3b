<?php
// A small shop on the simple ZeroMQ interface, with php-zmq and JSON. See README.md.

declare(strict_types=1);

$nodes = explode(',', getenv('NODES') ?: 'tcp://127.0.0.1:9335');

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

// Returns the body of the reply. The request may take effect more than once.
function call(string $method, string $path, array|string|null $body = null, ?array $options = null): mixed
{
    global $nodes;
    static $socket = null;
    $wait_ms = $body['wait_ms'] ?? $options['wait_ms'] ?? 0;
    for ($attempt = 0; $attempt < 10; $attempt++) {
        if (!$socket) {
            $socket = new ZMQSocket(new ZMQContext(), ZMQ::SOCKET_REQ);
            $socket->setSockOpt(ZMQ::SOCKOPT_LINGER, 0);
            $socket->connect($nodes[0]);
        }
        $socket->setSockOpt(ZMQ::SOCKOPT_RCVTIMEO, $wait_ms + 7000);
        $socket->send(json_encode(compact('method', 'path', 'body', 'options'), JSON_THROW_ON_ERROR));
        $frame = $socket->recv();
        $reply = $frame ? json_decode($frame, true, flags: JSON_THROW_ON_ERROR) : null;
        if ($reply && $reply['status'] < 300) {
            return $reply['body'];
        }
        if ($reply && !in_array($reply['status'], [503, 504])) {
            throw new Refused($reply);
        }
        error_log("$nodes[0]: " . ($frame ?: 'no reply'));
        $socket = null; // This closes it.
        $nodes[] = array_shift($nodes);
        sleep(1);
    }
    throw new RuntimeException("no node has served $method $path; its outcome is unknown");
}

// A transaction that happens once, however often call() sends it.
function once(array $operations, array $conditions = []): void
{
    $marker = 'shop/once/' . bin2hex(random_bytes(16));
    call('POST', 'transaction', ['once' => $marker, 'if' => $conditions, 'then' => $operations]);
}

// Prints the changes after the cursor, or the state if there is none. Returns a new cursor.
function watch(?string $cursor): string
{
    try {
        $page = call('GET', 'watch/shop/totals/', options: ['initial' => true, 'after' => $cursor, 'wait_ms' => 2000]);
    } catch (Refused $refusal) {
        if ($refusal->status !== 410) {
            throw $refusal;
        }
        echo "missed some changes; the current state follows\n";
        return watch(null);
    }
    foreach ($page['items'] as $item) {
        if ($item['removed'] ?? false) {
            echo "{$item['path']} is removed\n";
        } elseif ($item['kind'] === 'value') {
            echo "{$item['path']} = {$item['value']['text']}\n";
        }
    }
    return $page['next'];
}

function order(int $number): void
{
    once([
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
        once([$put], [['path' => 'shop/till', 'lock' => $held['token']]]);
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
        if ($refusal->error !== 'FENCED') { // FENCED: it is already released, or its lease has ended.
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
        once([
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
once([['do' => 'increment', 'path' => 'shop/totals/billed', 'by' => 0]]); // Creates it if necessary.
$cursor = watch(null);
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
