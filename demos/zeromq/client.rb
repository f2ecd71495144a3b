# A small shop on the simple ZeroMQ interface, with ffi-rzmq and msgpack. See README.md.

require 'ffi-rzmq'
require 'msgpack'
require 'securerandom'

NODES = ENV.fetch('NODES', 'tcp://127.0.0.1:9335').split(',')
CONTEXT = ZMQ::Context.new
at_exit { $socket&.close }

class Refused < StandardError
  attr_reader :status, :error

  def initialize(reply)
    super(reply.inspect)
    @status = reply['status']
    @error = reply['body']['error']
  end
end

# Returns the body of the reply. The request may take effect more than once.
def call(method, path, body = nil, **options)
  wait_ms = (body.is_a?(Hash) ? body : options).fetch(:wait_ms, 0)
  10.times do
    unless $socket
      $socket = CONTEXT.socket(ZMQ::REQ)
      $socket.setsockopt(ZMQ::LINGER, 0)
      ZMQ::Util.error_check('connect', $socket.connect(NODES[0]))
    end
    $socket.setsockopt(ZMQ::RCVTIMEO, wait_ms + 7000)
    ZMQ::Util.error_check('send', $socket.send_string({ method:, path:, body:, options: }.to_msgpack))
    frame = String.new
    reply = MessagePack.unpack(frame) if $socket.recv_string(frame) >= 0
    return reply['body'] if reply && reply['status'] < 300
    raise Refused.new(reply) if reply && ![503, 504].include?(reply['status'])

    warn "#{NODES[0]}: #{reply || 'no reply'}"
    $socket.close
    $socket = nil
    NODES.rotate!
    sleep 1
  end
  raise "no node has served #{method} #{path}; its outcome is unknown"
end

# A transaction that happens once, however often call sends it.
def once(operations, conditions = [])
  call('POST', 'transaction', { once: "shop/once/#{SecureRandom.uuid}", if: conditions, then: operations })
end

# Prints the changes after the cursor, or the state if there is none. Returns a new cursor.
def watch(cursor)
  page = call('GET', 'watch/shop/totals/', initial: true, after: cursor, wait_ms: 2000)
  page['items'].each do |item|
    if item['removed']
      puts "#{item['path']} is removed"
    elsif item['kind'] == 'value'
      puts "#{item['path']} = #{item['value']}"
    end
  end
  page['next']
rescue Refused => e
  raise unless e.status == 410

  puts 'missed some changes; the current state follows'
  watch(nil)
end

def order(number)
  once([{ do: 'publish', path: 'shop/orders', messages: [{ value: "order-#{number}" }] },
        { do: 'increment', path: 'shop/totals/ordered' }])
end

# Reads and writes a key under a lock. Returns false if the lock was busy or was lost.
def bill
  held = call('POST', 'locks/shop/till', { do: 'acquire', lease_ms: 15_000, wait_ms: 2000 })
  billed = Integer(call('GET', 'keys/shop/totals/billed'))
  once([{ do: 'put', path: 'shop/totals/billed', value: (billed + 1).to_s }],
       [{ path: 'shop/till', lock: held['token'] }])
  true
rescue Refused => e
  raise unless e.error == 'LOCK_BY_OTHER' || e.status == 412

  false
ensure
  release(held) if held
end

def release(held)
  call('POST', 'locks/shop/till', { do: 'release', token: held['token'], session: held['session'] })
rescue Refused => e
  raise unless e.error == 'FENCED' # FENCED: it is already released, or its lease has ended.
end

# Finishes a job together with its results. Returns false if there was none, or it was lost.
def ship
  queue = 'shop/orders/shipping'
  taken = call('POST', "jobs/#{queue}", { do: 'take', lease_ms: 15_000, wait_ms: 2000 })
  job = taken['items'].first
  return false unless job

  once([{ do: 'ack', path: queue, token: taken['token'], offset: job['offset'] },
        { do: 'put', path: "shop/parcels/#{job['offset']}", value: job['value'] },
        { do: 'increment', path: 'shop/totals/shipped' }])
  true
rescue Refused => e
  raise unless e.error == 'NOT_HELD' # NOT_HELD: the lease has ended, so the job comes again.

  false
end

$stdout.sync = true
call('PUT', 'keys/shop/sign', "Ruby \x00\xFF".b) # msgpack carries any bytes as they are.
puts "the sign says #{call('GET', 'keys/shop/sign').inspect}"
call('PUT', 'topics/shop/orders')
once([{ do: 'increment', path: 'shop/totals/billed', by: 0 }]) # Creates it if necessary.
cursor = watch(nil)
1.upto(Integer(ARGV.fetch(0, 3))) do |number|
  order(number)
  puts 'waiting for the lock' until bill
  puts 'waiting for a job' until ship
  cursor = watch(cursor)
end
