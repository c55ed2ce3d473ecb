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

	"parley/internal/server/latency"
	"parley/realnet/wire"
)

// Source returns the server's current status.
type Source func(context.Context) (*wire.StatusReply, error)

// ErrNotOpen is the error that a Source returns while the server is opening its store or waiting to retry.
var ErrNotOpen = errors.New("the store is not open: the server starts, or waits for its disk")

const (
	statusTimeout  = 5 * time.Second
	maxConnections = 16 // uses the file descriptors that a server reserves for tools
)

func (s Source) fetchStatus() (*wire.StatusReply, error) {
	ctx, stop := context.WithTimeout(context.Background(), statusTimeout)
	defer stop()
	return s(ctx)
}

// Serve serves h on l until ctx is cancelled.
func Serve(ctx context.Context, l net.Listener, h http.Handler) {
	server := &http.Server{Handler: h, ReadTimeout: statusTimeout, WriteTimeout: 2 * statusTimeout,
		MaxHeaderBytes: 8 << 10}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	_ = server.Serve(netutil.LimitListener(l, maxConnections))
}

// Handler returns a handler for /metrics, /healthz and /readyz. If profiles is true, it also serves /debug/pprof/.
func Handler(source Source, profiles bool) http.Handler {
	return HandlerWithLatencies(source, nil, profiles)
}

// HandlerWithLatencies is like Handler, but also exports the histograms that a server records in
// ServerConfig.Latencies. latencies may be nil. It is intended for parleyd, and other programs should use Handler.
func HandlerWithLatencies(source Source, latencies *latency.Set, profiles bool) http.Handler {
	return HandlerWithHealth(source, func() *ClusterHealth { return nil }, latencies, profiles)
}

// HandlerWithHealth is like HandlerWithLatencies, but also exports metrics on the health of the whole cluster. verdict
// must not block, and returns nil while no result is available. It is also intended for parleyd.
func HandlerWithHealth(source Source, verdict func() *ClusterHealth, latencies *latency.Set, profiles bool) http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(healthSource(verdict))
	if latencies != nil {
		registry.MustRegister(histograms{latencies})
	}
	registry.MustRegister(source, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	mux.Handle("GET /healthz", checkHandler(source.checkLiveness))
	mux.Handle("GET /readyz", checkHandler(func() error { return checkReadiness(source.fetchStatus()) }))
	if profiles { // omit /debug/pprof/cmdline, which could reveal a token
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	return mux
}

func checkHandler(problem func() error) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if err := problem(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	}
}

// checkLiveness returns an error if a restart might help. It returns nil while the server is opening its store or
// waiting for its peers.
func (s Source) checkLiveness() error {
	if _, err := s.fetchStatus(); err != nil && !errors.Is(err, ErrNotOpen) {
		return fmt.Errorf("the server does not answer: %w", err)
	}
	return nil
}

// checkReadiness returns an error if clients should use another server.
func checkReadiness(r *wire.StatusReply, err error) error {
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
