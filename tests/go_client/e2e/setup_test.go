// These tests need a node. test_go.py starts it, and passes its URL in DONGTING_URL.
package e2e

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"dongting"
)

var (
	nodeURL = os.Getenv("DONGTING_URL")
	ctx     = context.Background()
	brief   = dongting.LockOptions{TTL: time.Second}
)

const patience = 30 * time.Second

func connect(t *testing.T, endpoints ...string) *dongting.Client {
	client, err := dongting.New(dongting.Config{Endpoints: endpoints, Logger: log.New(io.Discard, "", 0)})
	check(t, err)
	t.Cleanup(client.Close)
	return client
}

// begin returns a direct client and the test's own directory.
func begin(t *testing.T) (*dongting.Client, dongting.Path) {
	t.Parallel()
	return connect(t, nodeURL), dongting.NewPath(t.Name())
}

func check(t *testing.T, err error) {
	t.Helper()
	expect(t, err, nil)
}

func expect(t *testing.T, err, wanted error) {
	t.Helper()
	if !errors.Is(err, wanted) {
		t.Fatalf("expected the error %v, found %v", wanted, err)
	}
}

func equal[T any](t *testing.T, found, wanted T) {
	t.Helper()
	if !reflect.DeepEqual(found, wanted) {
		t.Fatalf("expected %v, found %v", wanted, found)
	}
}

// must returns a value, or ends all tests with the error.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }

func receive[T any](t *testing.T, channel <-chan T) T {
	t.Helper()
	select {
	case value := <-channel:
		return value
	case <-time.After(patience):
		t.Fatal("nothing has come")
		panic("unreachable")
	}
}

func background(run func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- run() }()
	return result
}

func then(ops ...dongting.Op) dongting.Txn { return dongting.Txn{Then: ops} }

// A fate is what the proxy does with a request.
type fate int

const (
	pass        fate = iota
	loseReply        // The node gets the request, and the connection breaks.
	refuse           // The connection breaks first.
	ignore           // No response ever comes, as from a paused node.
	forbid           // The response is 403.
	unavailable      // The response is 503.
)

// A proxy stands between a client and the node.
type proxy struct {
	*httptest.Server
	mutex sync.Mutex
	rule  func(request string) fate
	seen  []string // each request's method, URL and body
}

func newProxy(t *testing.T) *proxy {
	p := &proxy{}
	p.always(pass)
	p.Server = httptest.NewServer(p)
	t.Cleanup(func() {
		p.always(refuse)
		p.CloseClientConnections()
		p.Close()
	})
	return p
}

func (p *proxy) set(rule func(request string) fate) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.rule = rule
}

func (p *proxy) always(f fate) { p.set(func(string) fate { return f }) }

// loseNext loses the reply to the next request that contains a text.
func (p *proxy) loseNext(text string) {
	done := false
	p.set(func(request string) fate {
		if done || !strings.Contains(request, text) {
			return pass
		}
		done = true
		return loseReply
	})
}

func (p *proxy) requests(containing string) (found []string) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for _, request := range p.seen {
		if strings.Contains(request, containing) {
			found = append(found, request)
		}
	}
	return found
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, in *http.Request) {
	body, _ := io.ReadAll(in.Body)
	request := in.Method + " " + in.RequestURI + " " + string(body)
	p.mutex.Lock()
	p.seen = append(p.seen, request)
	f := p.rule(request)
	p.mutex.Unlock()
	if status, ok := map[fate]int{forbid: 403, unavailable: 503}[f]; ok {
		w.WriteHeader(status)
		return
	}
	if f == ignore {
		<-in.Context().Done()
	}
	if f == ignore || f == refuse {
		panic(http.ErrAbortHandler)
	}
	out := must(http.NewRequestWithContext(in.Context(), in.Method, nodeURL+in.RequestURI, bytes.NewReader(body)))
	out.Header = in.Header
	reply, err := http.DefaultTransport.RoundTrip(out)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	defer reply.Body.Close()
	if f == loseReply {
		panic(http.ErrAbortHandler)
	}
	for name, values := range reply.Header {
		w.Header()[name] = values
	}
	w.WriteHeader(reply.StatusCode)
	_, _ = io.Copy(flusher{w}, reply.Body)
}

type flusher struct{ http.ResponseWriter }

func (f flusher) Write(data []byte) (int, error) {
	defer f.ResponseWriter.(http.Flusher).Flush()
	return f.ResponseWriter.Write(data)
}
