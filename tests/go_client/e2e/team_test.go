package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"dongting"
)

// TestTeam runs against a node with TLS and access rules, as the team "shop".
func TestTeam(t *testing.T) {
	token := os.Getenv("DONGTING_TOKEN")
	if token == "" {
		t.Skip("it needs a node with access rules")
	}
	trusted := trustedAuthority()
	open := func(config dongting.Config) *dongting.Client {
		config.Endpoints = []string{nodeURL}
		client := must(dongting.New(config))
		t.Cleanup(client.Close)
		return client
	}
	home := dongting.NewPath("teams", "shop")
	key, topic := home.Child("key"), home.Child("jobs")

	client := open(dongting.Config{TLS: trusted, Token: token})
	equal(t, must(client.Increment(ctx, key, 1)), 1)
	equal(t, len(must(client.List(ctx, dongting.NewPath("once", "shop")))), 1)
	check(t, must(client.Lock(ctx, home.Child("lock"), brief)).Unlock())
	fill(t, client, topic, 1)
	must(client.Mirror(ctx, home)).Close()
	expect(t, errorOf(client.Watch(ctx, dongting.Root, dongting.WatchOptions{})), dongting.ErrDenied)
	err := client.Put(ctx, dongting.NewPath("other"), nil)
	expect(t, err, dongting.ErrDenied)
	equal(t, strings.Contains(err.Error(), "Config.Markers"), false)

	check(t, open(dongting.Config{TLS: trusted, Token: token, Markers: home.Child("once")}).Put(ctx, key, nil))
	misplaced := open(dongting.Config{TLS: trusted, Token: token, Markers: dongting.NewPath("other")})
	for _, err := range []error{misplaced.Put(ctx, key, nil), misplaced.PutDocument(ctx, home, map[string]int{"a": 1})} {
		expect(t, err, dongting.ErrDenied)
		if !strings.Contains(err.Error(), "Config.Markers") {
			t.Fatal(err)
		}
	}

	expect(t, open(dongting.Config{TLS: trusted}).Put(ctx, key, nil), dongting.ErrDenied)
	err = open(dongting.Config{Token: token}).Put(ctx, key, nil)
	equal(t, errors.As(err, new(x509.UnknownAuthorityError)), true)
}

// TestTeamReplacesItsToken begins with a token that expires within seconds.
func TestTeamReplacesItsToken(t *testing.T) {
	var token atomic.Value
	if token.Store(os.Getenv("DONGTING_BRIEF_TOKEN")); token.Load() == "" {
		t.Skip("it needs a node with access rules")
	}
	open := func(config dongting.Config) *dongting.Client {
		config.Endpoints, config.TLS = []string{nodeURL}, trustedAuthority()
		client := must(dongting.New(config))
		t.Cleanup(client.Close)
		return client
	}
	renewing := dongting.Config{CurrentToken: func() (string, error) { return token.Load().(string), nil }}
	fixed, watching, writing := open(dongting.Config{Token: token.Load().(string)}), open(renewing), open(renewing)
	key := dongting.NewPath("teams", "shop", "renewed")
	ending, lasting := must(fixed.Watch(ctx, key, dongting.WatchOptions{})), must(watching.Watch(ctx, key, dongting.WatchOptions{}))
	token.Store(os.Getenv("DONGTING_TOKEN"))
	receive(t, ending.Events())
	expect(t, ending.Err(), dongting.ErrDenied)

	equal(t, must(writing.Increment(ctx, key, 1)), 1)
	equal(t, len(receive(t, lasting.Events()).Changes), 1)
}

func trustedAuthority() *tls.Config {
	trusted := &tls.Config{RootCAs: x509.NewCertPool()}
	trusted.RootCAs.AppendCertsFromPEM(must(os.ReadFile(os.Getenv("DONGTING_CA"))))
	return trusted
}
