package dongting

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"math"
)

// packed reads a page that was requested with the parameter "packed". The slices that it returns share the
// page's memory.
type packed struct {
	head any // receives the first line, which is JSON
	rest []byte
	err  error
}

var errPacked = errors.New("dongting: a packed page ends within an item")

func (p *packed) open(body []byte) error {
	line, rest, _ := bytes.Cut(body, []byte("\n"))
	p.rest = rest
	return json.Unmarshal(line, p.head)
}

func (p *packed) more() bool {
	return len(p.rest) > 0
}

// take returns zeros after a failure, which are enough for a number.
func (p *packed) take(count uint32) []byte {
	if uint64(count) > uint64(len(p.rest)) {
		p.rest, p.err = nil, errPacked
		return make([]byte, 8)
	}
	taken := p.rest[:count:count]
	p.rest = p.rest[count:]
	return taken
}

func (p *packed) number() int64 {
	return int64(binary.BigEndian.Uint64(p.take(8)))
}

func (p *packed) bytes() []byte {
	count := binary.BigEndian.Uint32(p.take(4))
	if count == math.MaxUint32 {
		return nil
	}
	return p.take(count)
}
