package serve

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/daemon"
	"parley/internal/health"
	"parley/internal/server/latency"
	"parley/internal/sys/host"
	"parley/realnet"
	"parley/realnet/monitor"
	"parley/realnet/wire"
)

const defaultMetrics = "127.0.0.1:2057"

// monitoring serves metrics and health checks for the lifetime of the process, including while the server restarts
// within it.
type monitoring struct {
	address  string
	profiles bool
	server   atomic.Pointer[realnet.Server] // nil while no server is open
	verdict  atomic.Pointer[health.Verdict] // the latest verdict of the health check, or nil

	latencies latency.Set // kept across restarts within this process
}

func (m *monitoring) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&m.address, "metrics", "",
		"`host:port` for /metrics, /healthz and /readyz, or off (default "+defaultMetrics+", or a free port)")
	cmd.Flags().BoolVar(&m.profiles, "profiles", false,
		"serve /debug/pprof/ on the --metrics address, even if it is not a loopback address")
}

// start serves in the background until stop is called. If the default address is unavailable, it uses a free port. An
// explicit address that is in use or not yet available is retried indefinitely, and never stops the server.
func (m *monitoring) start(ctx context.Context, log *slog.Logger) (stop func(), err error) {
	if m.address == "off" {
		return func() {}, nil
	}
	_, port, err := net.SplitHostPort(cmp.Or(m.address, defaultMetrics))
	if err == nil {
		_, err = net.LookupPort("tcp", port)
	}
	if err != nil {
		return nil, cli.Usage("--metrics must be HOST:PORT or off: %v", err)
	}
	return daemon.Background(ctx, func(ctx context.Context) {
		if l := m.listen(ctx, log); l != nil {
			log.Info("serving metrics and health checks", "url", "http://"+l.Addr().String()+"/metrics")
			profiles := m.profiles || l.Addr().(*net.TCPAddr).IP.IsLoopback()
			monitor.Serve(ctx, l, monitor.HandlerWithHealth(m.status, m.clusterVerdict, &m.latencies, profiles))
		}
	}), nil
}

// listen retries until it can listen on the metrics address. It returns nil if ctx ends first.
func (m *monitoring) listen(ctx context.Context, log *slog.Logger) net.Listener {
	for first := true; ; first = false {
		l, err := host.Listen(ctx, cmp.Or(m.address, defaultMetrics))
		if err != nil && m.address == "" {
			l, err = host.Listen(ctx, "127.0.0.1:0")
		}
		if err == nil {
			return l
		}
		if first && ctx.Err() == nil {
			log.Error("cannot serve metrics and health checks until their address is available. To use another address, pass --metrics",
				"err", err)
		}
		select {
		case <-time.After(tryAddressEvery):
		case <-ctx.Done():
			return nil
		}
	}
}

func (m *monitoring) status(ctx context.Context) (*wire.StatusReply, error) {
	if server := m.server.Load(); server != nil {
		return server.Status(ctx, nil)
	}
	return nil, monitor.ErrNotOpen
}

func (m *monitoring) clusterVerdict() *monitor.ClusterHealth {
	v := m.verdict.Load()
	if v == nil {
		return nil
	}
	metrics := &monitor.ClusterHealth{Available: v.IsAvailable(), CanLose: v.CanLose, Causes: map[string]bool{}}
	for _, cause := range health.Causes {
		metrics.Causes[string(cause)] = false
	}
	for _, f := range v.Findings {
		metrics.Causes[string(f.Cause)] = true
	}
	return metrics
}
