# A small shop on the simple ZeroMQ interface, with ffi-rzmq and msgpack. See demos/README.md.

require 'ffi-rzmq'
require 'msgpack'
require 'securerandom'

NODES = ENV.fetch('NODES', 'tcp://127.0.0.1:9335').split(',')
CONTEXT = ZMQ::Context.new
MARKER = "once/shop/#{SecureRandom.uuid}".freeze
$sequence = 0
$sockets = {}
at_exit { $sockets.each_value(&:close) }

class Refused < StandardError
  attr_reader :status, :error

  def initialize(reply)
    super(reply.inspect)
    @status = reply['status']
    @error = reply['body']['error']
  end
end

# With these options, a socket can send exactly while it is connected.
def connect(node)
  socket = CONTEXT.socket(ZMQ::REQ)
  { ZMQ::IMMEDIATE => 1, ZMQ::REQ_RELAXED => 1, ZMQ::LINGER => 0, ZMQ::SNDTIMEO => 0, ZMQ::RCVTIMEO => 50 }
    .each { |name, value| socket.setsockopt(name, value) }
  ZMQ::Util.error_check('connect', socket.connect(node))
  socket
end

def connected?(socket)
  socket.getsockopt(ZMQ::EVENTS, events = [])
  events[0].anybits?(ZMQ::POLLOUT)
end

def first_connected
  NODES.each { |node| $sockets[node] ||= connect(node) }
  700.times do
    NODES.each { |node| return node if connected?($sockets[node]) }
    sleep 0.01
  end
  NODES[0]
end

# Returns nil if the node has failed.
def ask(request, patience_ms)
  node = first_connected
  socket = $sockets.delete(node)
  frame = String.new
  if socket.send_string(request) >= 0
    (patience_ms / 50).times { break if socket.recv_string(frame) >= 0 || !connected?(socket) }
  end
  reply = MessagePack.unpack(frame) unless frame.empty?
  if reply && ![503, 504].include?(reply['status'])
    $sockets[node] = socket
    return reply
  end
  warn "#{node}: #{reply || 'no reply'}"
  socket.close
  NODES.push(NODES.delete(node))
  nil
end

# Returns the body of the reply. The request takes effect at most once.
def call(method, path, body = nil, **options)
  request = { method:, path:, body:, options:, once: "#{MARKER}-#{Process.pid}", sequence: $sequence += 1 }.to_msgpack
  reply = nil
  10.times do |attempt|
    reply = ask(request, 7000 + (body.is_a?(Hash) ? body : options).fetch(:wait_ms, 0))
    return reply['body'] if reply && reply['status'] < 300
    raise Refused.new(reply) if reply && (attempt.zero? || reply['headers']['Dongting-Sealed'])

    sleep attempt / 4.0
  end
  raise "no node has served #{method} #{path}; its outcome is unknown: #{reply}"
end

def transact(operations, conditions = [])
  call('POST', 'transaction', { if: conditions, then: operations })
end

# Prints the changes after the cursor, or the state if it is empty. Returns a new cursor.
def watch(cursor)
  page = call('GET', 'watch/shop/totals/', initial: true, wait_ms: 2000, **cursor)
  page['items'].each do |item|
    if item['removed']
      puts "#{item['path']} is removed"
    elsif item['kind'] == 'value'
      puts "#{item['path']} = #{item['value']}"
    end
  end
  { after: page['next'], cluster: page['cluster'] }
rescue Refused => e
  raise unless e.status == 410

  puts 'missed some changes; the current state follows'
  watch({})
end

def order(number)
  transact([{ do: 'publish', path: 'shop/orders', messages: [{ value: "order-#{number}" }] },
            { do: 'increment', path: 'shop/totals/ordered' }])
end

# Reads and writes a key under a lock. Returns false if the lock was busy or was lost.
def bill
  held = call('POST', 'locks/shop/till', { do: 'acquire', lease_ms: 15_000, wait_ms: 2000 })
  billed = Integer(call('GET', 'keys/shop/totals/billed'))
  transact([{ do: 'put', path: 'shop/totals/billed', value: (billed + 1).to_s }],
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
  raise unless e.error == 'FENCED' # FENCED: the lease has ended.
end

# Finishes a job together with its results. Returns false if there was none, or it was lost.
def ship
  queue = 'shop/orders/shipping'
  taken = call('POST', "jobs/#{queue}", { do: 'take', lease_ms: 15_000, wait_ms: 2000 })
  job = taken['items'].first
  return false unless job

  transact([{ do: 'ack', path: queue, token: taken['token'], offset: job['offset'] },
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
transact([{ do: 'increment', path: 'shop/totals/billed', by: 0 }]) # Creates it if necessary.
cursor = watch({})
1.upto(Integer(ARGV.fetch(0, 3))) do |number|
  order(number)
  puts 'waiting for the lock' until bill
  puts 'waiting for a job' until ship
  cursor = watch(cursor)
end
