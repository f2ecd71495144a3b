// Package dongting is a client for Dongting, a replicated key-value store with topics and work queues.
//
// A Client is safe for concurrent use. It repeats requests at other nodes when one fails,
// and numbers every write so that it takes effect at most once.
package dongting

import (
	"context"
	"crypto/tls"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Config has the settings of a Client. Only Endpoints is required.
type Config struct {
	// Endpoints are the URLs of the nodes' HTTP ports, such as "https://db1:9334".
	Endpoints []string
	// Token is a token from `dtctl token new`.
	Token string
	// CurrentToken replaces Token in a program that outlives its tokens. The client calls it in New, and when a node
	// refuses the token. It must return quickly, be safe for concurrent use, and keep to one principal.
	CurrentToken func() (string, error)
	// TLS configures HTTPS. The default trusts the system's certificate authorities.
	TLS *tls.Config
	// Timeout limits a call whose context has no deadline. The default is 30 seconds.
	Timeout time.Duration
	// Markers is the directory for the keys that make writes safe to repeat.
	// The default is once/PRINCIPAL, or once in a cluster without access rules.
	Markers Path
	// Logger reports failures in the background. The default is the standard logger.
	Logger *log.Logger
}

// A Client talks to one cluster. Share it among goroutines.
type Client struct {
	View // reads of the present

	config    Config
	transport *http.Transport
	endpoints []*endpoint
	current   atomic.Int32 // the endpoint that gets the next request
	token     atomic.Value // a string
	closed    atomic.Bool
	markers   markerPool
	sessions  sessionPool
}

// New checks the settings and returns a client. It connects when it is first used.
func New(config Config) (*Client, error) {
	if len(config.Endpoints) == 0 {
		return nil, invalid("Config.Endpoints is empty")
	}
	if config.Timeout < 0 {
		return nil, invalid("Config.Timeout is negative")
	}
	if config.Markers != (Path{}) {
		if err := config.Markers.check(); err != nil {
			return nil, err
		}
	}
	config.Timeout = orDefault(config.Timeout, 30*time.Second)
	config.Logger = orDefault(config.Logger, log.Default())
	c := &Client{config: config, transport: &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		TLSClientConfig:     config.TLS.Clone(),
		TLSHandshakeTimeout: silenceLimit,
		MaxIdleConnsPerHost: 1024,
		IdleConnTimeout:     25 * time.Second, // before a node or a proxy closes the connection
		DisableCompression:  true,
	}}
	c.View.client = c
	c.markers.place = config.Markers
	c.sessions.open = map[*session]bool{}
	c.sessions.idle = map[time.Duration][]*session{}
	for i, text := range config.Endpoints {
		u, err := url.Parse(text)
		if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.RawQuery+u.Fragment != "" {
			return nil, invalid("the endpoint %q is not a URL such as https://db1:9334", text)
		}
		if u.Scheme == "http" && config.TLS != nil {
			return nil, invalid("Config.TLS is set, but the endpoint %q does not use https", text)
		}
		c.endpoints = append(c.endpoints, &endpoint{url: strings.TrimSuffix(text, "/") + "/v1/", number: int32(i)})
	}
	if err := c.replaceToken(nil); err != nil {
		return nil, err
	}
	return c, nil
}

// replaceToken gets the current token, and uses it unless the old one has been replaced meanwhile.
func (c *Client) replaceToken(old any) (err error) {
	token := c.config.Token
	if c.config.CurrentToken != nil {
		if token, err = c.config.CurrentToken(); err != nil {
			return fmt.Errorf("dongting: Config.CurrentToken: %w", err)
		}
	}
	if token = strings.TrimSpace(token); strings.ContainsAny(token, "\r\n") {
		return invalid("the token has more than one line")
	}
	c.token.CompareAndSwap(old, token)
	return nil
}

// hasNewToken says whether a refusal was for the request's token, and there is another one to try.
func (c *Client) hasNewToken(r *request, refusal *Error) bool {
	endsWatch := refusal.Status == 0 && refusal.Code == ErrDenied
	if refusal.Status != http.StatusUnauthorized && !endsWatch {
		return false
	}
	if c.token.Load() == r.token {
		if err := c.replaceToken(r.token); err != nil {
			refusal.Hint = err.Error()
		}
	}
	return c.token.Load() != r.token
}

// Close releases the client's locks, and ends its calls, watches and workers with ErrClosed.
// It waits for the cluster for a few seconds at most. After that, the locks expire by themselves.
// It does not wait for handlers, whose jobs run again. To shut a worker down, end its context first.
func (c *Client) Close() {
	var closing sync.WaitGroup
	for _, s := range c.sessions.shutDown() {
		closing.Add(1)
		go func(s *session) {
			defer closing.Done()
			s.close()
		}(s)
	}
	c.removeMarkers()
	closing.Wait()
	c.closed.Store(true)
	c.transport.CloseIdleConnections()
}

// bounded gives a context the default timeout, unless it has a deadline.
func (c *Client) bounded(ctx context.Context, wait time.Duration) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, wait+c.config.Timeout)
}

func (c *Client) logf(format string, arguments ...any) {
	c.config.Logger.Printf("dongting: "+format, arguments...)
}

// sleep returns false if the context has ended first.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}
