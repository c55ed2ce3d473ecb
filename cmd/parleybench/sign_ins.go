package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
	"parley/internal/oidctest"
	"parley/internal/openid"
	"parley/realnet"
)

// The benchmark of company sign-in. While others send, many browsers return from the provider at the same moment. Each posts its
// code to the page of one of the servers, over a new TLS connection.

var signInBenchmark = tableBenchmark{"sign-ins at once | the provider | all are answered after | others' sends meanwhile | p50 | p99 | slowest | p99 at rest | failed", timeSignIns}

// company is a provider, and the cluster that uses it.
type company struct {
	provider *oidctest.Provider
	client   *openid.Client // makes the addresses that a page would ask for
	pages    []string
	people   int
}

// timeSignIns has new people sign in for --rounds. In a last round the provider never answers, and all refreshes are due too.
func timeSignIns(ctx context.Context, o *options) (rows []string, err error) {
	c := &company{provider: oidctest.Start()}
	defer c.provider.Close()
	err = withCluster(ctx, o, func(own *cluster, l *load) error {
		if err := c.connect(ctx, own); err != nil {
			return err
		}
		defer c.client.Close()
		l.timeline = &timeline{}
		l.begin()
		wait(ctx, o.warmup, nil)
		l.window.open()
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
			return fmt.Sprintf("%d | %s | %s | %s | %s ms | %s ms | %s ms | %s ms | %d", o.signIns, provider, msText(median(took)), gauge.Thousands(float64(sends.Count)),
				gauge.Digits(sends.P50), gauge.Digits(sends.P99), gauge.Digits(sends.Max), gauge.Digits(l.timeline.within(rest).P99), l.tally.failed())
		}
		rows = []string{row("answers", bursts[:o.rounds]), row("never answers", bursts[o.rounds:])}
		return nil
	})
	return rows, err
}

func (c *company) connect(ctx context.Context, own *cluster) error {
	for _, p := range own.replicas {
		err := until(ctx, "a page and the newest feature level", func() bool {
			status := p.status(ctx)
			return status.GetPage() != "" && status.GetLevel() >= uint32(chat.Upkeep)
		})
		if err := errors.Join(err, os.WriteFile(filepath.Join(p.dir, openid.SecretFile), []byte(oidctest.ClientSecret), 0o600)); err != nil {
			return err
		}
		c.pages = append(c.pages, p.status(ctx).GetPage())
	}
	home, err := realnet.LoadHome(own.replicas[0].dir)
	if err != nil {
		return err
	}
	c.client = openid.New(chat.Provider{Issuer: c.provider.Issuer, ClientID: oidctest.ClientID, Domains: []string{"example.com"},
		Options: openid.Options{Page: c.pages[0]}.String(), Epoch: home.Epoch})
	return c.refreshEvery(ctx, own, time.Hour)
}

func (c *company) refreshEvery(ctx context.Context, own *cluster, interval time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, contactTimeout)
	defer cancel()
	p := c.client.Provider()
	p.RefreshSec = int64(interval / time.Second)
	_, err := realnet.Operate(ctx, own.replicas[0].dir, chat.SetProvider{Provider: p})
	return err
}

func (c *company) run(ctx context.Context, o *options, own *cluster) (rest, bursts []span, err error) {
	for round, want := 0, "CLASS_APPLIED"; round <= o.rounds; round++ {
		if round == o.rounds {
			want = string(chat.ProviderAway)
			c.provider.Behave(oidctest.Behavior{Instead: map[string]http.HandlerFunc{oidctest.TokenPath: oidctest.Hang}})
			if err := c.refreshEvery(ctx, own, time.Second); err != nil {
				return nil, nil, err
			}
		}
		wait(ctx, o.settle, nil)
		rest = append(rest, span{clock() - o.settle/2, clock()})
		burst, err := c.signIn(ctx, o.signIns, want)
		if err != nil {
			return nil, nil, err
		}
		bursts = append(bursts, burst)
	}
	return rest, bursts, nil
}

// signIn posts the codes of n new people at once. Each answer must contain want.
func (c *company) signIn(ctx context.Context, n int, want string) (span, error) {
	proofs := make([]openid.Proof, n)
	for i := range proofs {
		c.people++
		name := fmt.Sprint("person", c.people)
		c.provider.Add(name, nil)
		proofs[i] = openid.NewProof()
		address, err := c.client.Address(ctx, name, proofs[i].Challenge(), false)
		if err != nil {
			return span{}, err
		}
		proofs[i].Code = c.provider.Code(address, name)
	}
	var posting sync.WaitGroup
	errs, begin := make([]error, n), clock()
	for i, proof := range proofs {
		posting.Go(func() { errs[i] = postProof(ctx, c.pages[i%len(c.pages)], proof, want) })
	}
	posting.Wait()
	return span{begin, clock()}, cmp.Or(errs...)
}

func postProof(ctx context.Context, page string, proof openid.Proof, want string) error {
	body := fmt.Sprintf(`{"signIn": {"label": "bench"}, "way": "WAY_PROVIDER", "proof": %q}`, proof.JSON())
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, page+"/api/session", strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Origin", page)
	answer, err := (&http.Transport{TLSClientConfig: anyKey, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err == nil && !strings.Contains(string(text), want) {
		err = fmt.Errorf("a sign-in has got %s, want %s", text, want)
	}
	return err
}
