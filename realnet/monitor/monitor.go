// Package monitor exposes one server's Prometheus metrics, health checks and pprof profiles over HTTP.
package monitor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/net/netutil"

	"parley/internal/latency"
	"parley/realnet/wire"
)

// Source gives the server's status.
type Source func(context.Context) (*wire.StatusReply, error)

// ErrNotOpen is what a Source says while the server opens its store, or waits to try again.
var ErrNotOpen = errors.New("the store is not open: the server starts, or waits for its disk")

const (
	answerWithin    = 5 * time.Second
	mostConnections = 16 // they use the descriptors that a server keeps for tools
)

func (s Source) ask() (*wire.StatusReply, error) {
	ctx, stop := context.WithTimeout(context.Background(), answerWithin)
	defer stop()
	return s(ctx)
}

// Serve answers on l until ctx ends.
func Serve(ctx context.Context, l net.Listener, h http.Handler) {
	server := &http.Server{Handler: h, ReadTimeout: answerWithin, WriteTimeout: 2 * answerWithin,
		MaxHeaderBytes: 8 << 10}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	_ = server.Serve(netutil.LimitListener(l, mostConnections))
}

// Handler has /metrics, /healthz and /readyz, and with profiles also /debug/pprof/.
func Handler(source Source, profiles bool) http.Handler {
	return HandlerWithLatencies(source, nil, profiles)
}

// HandlerWithLatencies is Handler with the histograms that a server fills as its ServerConfig.Latencies. With nil there
// are none. It is for parleyd: other programs use Handler.
func HandlerWithLatencies(source Source, latencies *latency.Set, profiles bool) http.Handler {
	return HandlerWithVerdict(source, func() *Verdict { return nil }, latencies, profiles)
}

// HandlerWithVerdict is HandlerWithLatencies with metrics for the whole cluster. verdict must not block, and returns
// nil while there is none. It is for parleyd too.
func HandlerWithVerdict(source Source, verdict func() *Verdict, latencies *latency.Set, profiles bool) http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(verdictSource(verdict))
	if latencies != nil {
		registry.MustRegister(histograms{latencies})
	}
	registry.MustRegister(source, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	mux.Handle("GET /healthz", check(source.healthy))
	mux.Handle("GET /readyz", check(func() error { return ready(source.ask()) }))
	if profiles { // but not the command line, which may have a token
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	return mux
}

func check(problem func() error) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if err := problem(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	}
}

// healthy says why a restart might help. It does not while the server reads its store, or waits for the others.
func (s Source) healthy() error {
	if _, err := s.ask(); err != nil && !errors.Is(err, ErrNotOpen) {
		return fmt.Errorf("the server does not answer: %w", err)
	}
	return nil
}

// ready says why clients should use another server.
func ready(r *wire.StatusReply, err error) error {
	switch {
	case err != nil:
		return err
	case r.GetStalledMs() > 0:
		return errors.New("the server waits for its disk")
	case r.GetResigning():
		return errors.New("the server is stopping")
	case r.GetQuarantine()+r.GetMending() != "":
		return errors.New("the server fetches data from the others")
	case r.GetLeader() == 0:
		return errors.New("the server knows no leader")
	case r.GetFull():
		return errors.New("the disk is full")
	}
	return nil
}
