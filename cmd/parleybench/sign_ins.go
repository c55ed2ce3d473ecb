package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/internal/sys/bounded"
	"parley/internal/testing/oidctest"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
)

// signInBenchmark measures SSO. While other users send messages, many browsers return from the identity provider
// simultaneously. Each posts its authorisation code to one of the servers, over the connection on which it requested
// the provider's URL.

var signInBenchmark = tableBenchmark{
	"sign-ins at once | the provider | all are answered after | others' sends meanwhile | p50 | p99 | slowest | p99 at rest | failed | elections",
	measureSignIns,
}

// ssoSetup is a mock identity provider and the cluster's configuration for it.
type ssoSetup struct {
	provider  *oidctest.Provider
	config    chat.Provider
	origins   []string
	userCount int
}

// measureSignIns signs in new users in each of --rounds rounds. In one extra round, the provider never responds and all
// session refreshes are also due.
func measureSignIns(ctx context.Context, o *options) (rows []string, err error) {
	c := &ssoSetup{provider: oidctest.Start()}
	defer c.provider.Close()
	err = withCluster(ctx, o, func(own *cluster, l *load) error {
		if err := c.connect(ctx, own); err != nil {
			return err
		}
		l.timeline = &timeline{}
		l.begin()
		wait(ctx, o.warmup, nil)
		l.window.open()
		term := own.maxStats(ctx).term
		rest, bursts, err := c.run(ctx, o, own)
		l.window.close()
		l.stop()
		if err != nil {
			return err
		}
		row := func(provider string, during []span) string {
			var took []time.Duration
			for _, s := range during {
				took = append(took, s.to-s.from)
			}
			sends := l.timeline.within(during)
			return fmt.Sprintf("%d | %s | %s | %s | %s ms | %s ms | %s ms | %s ms | %d | %d",
				o.signIns, provider, msText(median(took)), gauge.Thousands(float64(sends.Count)),
				gauge.Digits(sends.P50), gauge.Digits(sends.P99), gauge.Digits(sends.Max),
				gauge.Digits(l.timeline.within(rest).P99), l.tally.failed(), own.maxStats(ctx).term-term)
		}
		rows = []string{row("answers", bursts[:o.rounds]), row("never answers", bursts[o.rounds:])}
		return nil
	})
	return rows, err
}

func (c *ssoSetup) connect(ctx context.Context, own *cluster) error {
	for _, p := range own.replicas {
		err := until(ctx, "the web app", func() bool { return p.status(ctx).GetPage() != "" })
		if err := errors.Join(
			err, os.WriteFile(filepath.Join(p.dir, openid.SecretFile), []byte(oidctest.ClientSecret), 0o600),
		); err != nil {
			return err
		}
		c.origins = append(c.origins, p.status(ctx).GetPage())
	}
	home, err := serverdir.LoadHome(own.replicas[0].dir)
	if err != nil {
		return err
	}
	c.config = chat.Provider{Issuer: c.provider.Issuer, ClientID: oidctest.ClientID, Domains: []string{"example.com"},
		Options: openid.Options{Page: c.origins[0]}.String(), Epoch: home.Epoch}
	return c.refreshEvery(ctx, own, time.Hour)
}

func (c *ssoSetup) refreshEvery(ctx context.Context, own *cluster, interval time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, contactTimeout)
	defer cancel()
	p := c.config
	p.RefreshSec = int64(interval / time.Second)
	for _, server := range own.replicas { // each server responds once it has applied the change
		if _, err := operator.Operate(ctx, server.dir, chat.SetProvider{Provider: p}); err != nil {
			return err
		}
	}
	return nil
}

func (c *ssoSetup) run(ctx context.Context, o *options, own *cluster) (rest, bursts []span, err error) {
	for round, want := 0, chat.OK; round <= o.rounds; round++ {
		if round == o.rounds {
			want = chat.ProviderAway
			c.provider.SetBehavior(
				oidctest.Behavior{Handlers: map[string]http.HandlerFunc{oidctest.TokenPath: oidctest.Hang}},
			)
			if err := c.refreshEvery(ctx, own, time.Second); err != nil {
				return nil, nil, err
			}
		}
		people := make([]*ssoUser, o.signIns)
		for i := range people {
			c.userCount++
			people[i] = &ssoUser{provider: c.provider, name: fmt.Sprint("person", c.userCount),
				page: c.origins[i%len(c.origins)], browser: &http.Transport{TLSClientConfig: anyKey}}
			c.provider.Add(people[i].name, nil)
			if err := people[i].redirect(ctx); err != nil {
				return nil, nil, err
			}
		}
		wait(ctx, o.settle, nil)
		var posting sync.WaitGroup
		errs := make([]error, len(people))
		begin := clock()
		for i, e := range people {
			posting.Go(func() { errs[i] = e.signIn(ctx, want) })
		}
		posting.Wait()
		if err := cmp.Or(errs...); err != nil {
			return nil, nil, err
		}
		rest = append(rest, span{begin - o.settle/2, begin})
		bursts = append(bursts, span{begin, clock()})
	}
	return rest, bursts, nil
}

// ssoUser makes the requests of a browser tab that signs in with SSO.
type ssoUser struct {
	provider   *oidctest.Provider
	name, page string
	browser    *http.Transport
	proof      openid.Proof
}

func (e *ssoUser) redirect(ctx context.Context) error {
	e.proof = openid.NewProof()
	answer, err := e.post(ctx, "/api/provider", fmt.Sprintf(`{"state": %q, "challenge": %[1]q}`, e.proof.Challenge()))
	if answer.Address == "" {
		return cmp.Or(err, fmt.Errorf("no address of the provider: %s", answer.Code))
	}
	e.proof.Code = e.provider.Code(answer.Address, e.name)
	return nil
}

// signIn posts the authorisation code. It retries once with a new code if a leader redeemed the first and then lost
// leadership.
func (e *ssoUser) signIn(ctx context.Context, want chat.Code) error {
	defer e.browser.CloseIdleConnections()
	for repeated := false; ; repeated = true {
		answer, err := e.post(ctx, "/api/session",
			fmt.Sprintf(`{"signIn": {"label": "bench"}, "way": "WAY_PROVIDER", "proof": %q}`, e.proof.JSON()))
		switch {
		case err != nil || answer.Code == want:
			return err
		case answer.Code != chat.ProofSpent || repeated:
			return fmt.Errorf("a sign-in has got %q, want %q", answer.Code, want)
		}
		if err := e.redirect(ctx); err != nil {
			return err
		}
	}
}

type signInResponse struct {
	Code    chat.Code
	Address string
}

func (e *ssoUser) post(ctx context.Context, path, body string) (answer signInResponse, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, e.page+path, strings.NewReader(body))
	if err != nil {
		return answer, err
	}
	request.Header.Set("Origin", e.page)
	response, err := e.browser.RoundTrip(request)
	if err != nil {
		return answer, err
	}
	defer response.Body.Close()
	err = json.NewDecoder(bounded.NewReader(response.Body, bounded.Record)).Decode(&answer)
	return answer, err
}
