// Follow prints a subtree as JSON, and prints it again whenever it changes. See demos/README.md.
package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"
)

// A watch sends a keep-alive every 10 seconds, so a longer silence means that the node is gone.
const silenceMax = 30 * time.Second

// A refusal is a response with a status other than 200.
type refusal struct {
	status int
	body   string
}

func (r refusal) Error() string { return fmt.Sprintf("status %d: %s", r.status, r.body) }

type follower struct {
	client           http.Client
	url, token, path string
	last             []byte // The document that was printed last.
}

func (f *follower) get(ctx context.Context, route string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, "GET", f.url+"/v1/"+route, nil)
	if err != nil {
		return nil, err
	}
	if f.token != "" {
		request.Header.Set("Authorization", "Bearer "+f.token)
	}
	response, err := f.client.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		body, _ := io.ReadAll(io.LimitReader(response.Body, 4096))
		return nil, refusal{response.StatusCode, strings.TrimSpace(string(body))}
	}
	return response.Body, nil
}

func (f *follower) read(ctx context.Context) error {
	body, err := f.get(ctx, "documents/"+f.path)
	if err != nil {
		return err
	}
	defer body.Close()
	document, err := io.ReadAll(body)
	if err == nil && !bytes.Equal(document, f.last) {
		f.last = document
		fmt.Printf("%s\n", bytes.TrimSpace(document)) // Your program calls json.Unmarshal here.
	}
	return err
}

// watch returns when the watch or a read fails. The first read waits for the event "ready",
// so that no change can fall between the read and the start of the watch.
func (f *follower) watch() error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	timer := time.AfterFunc(silenceMax, cancel)
	defer timer.Stop()
	body, err := f.get(ctx, "watch/"+f.path+"?names")
	if err != nil {
		return err
	}
	defer body.Close()
	lines := bufio.NewReader(body)
	event, outdated := "", false
	for {
		line, err := lines.ReadString('\n')
		if err != nil {
			return fmt.Errorf("the watch was interrupted: %w", err)
		}
		timer.Reset(silenceMax)
		switch field, value, _ := strings.Cut(strings.TrimSpace(line), ": "); {
		case field == "event":
			event = value
		case field == "data" && event == "ended" && strings.Contains(value, `"DENIED"`):
			return refusal{http.StatusForbidden, value} // A watch reports this as an event.
		case field == "data" && (event == "away" || event == "ended"):
			return fmt.Errorf("the watch has stopped: %s", value)
		case field == "data":
			outdated = true
		}
		if outdated && lines.Buffered() == 0 { // One read serves all events that have arrived.
			if err := f.read(ctx); err != nil {
				return err
			}
			outdated = false
		}
	}
}

func main() {
	log.SetFlags(0)
	url := strings.TrimRight(os.Getenv("DONGTING_URL"), "/")
	if url == "" || len(os.Args) != 2 {
		log.Fatal("usage: DONGTING_URL=URL [DONGTING_TOKEN=TOKEN] [DONGTING_CA=FILE] follow PATH")
	}
	f := follower{url: url, token: os.Getenv("DONGTING_TOKEN"), path: os.Args[1]}
	if file := os.Getenv("DONGTING_CA"); file != "" {
		pem, err := os.ReadFile(file)
		if err != nil {
			log.Fatalf("cannot read DONGTING_CA: %v", err)
		}
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM(pem) {
			log.Fatalf("cannot read DONGTING_CA: %s contains no certificate", file)
		}
		f.client.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	}
	for {
		err := f.watch()
		var r refusal
		if errors.As(err, &r) && (r.status == 400 || r.status == 401 || r.status == 403) {
			log.Fatalf("cannot follow %s: %v", f.path, err) // Trying again would not help.
		}
		log.Printf("cannot follow %s, trying again: %v", f.path, err)
		time.Sleep(time.Second)
	}
}
