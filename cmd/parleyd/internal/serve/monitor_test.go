package serve

import (
	"log/slog"
	"net"
	"strings"
	"testing"

	"parley/internal/testing/proctest"
	"parley/realnet/realnettest"
)

// Metrics are served as soon as their address can be had. Only what can be no address stops the server.
func TestMetricsWaitForTheirAddress(t *testing.T) {
	t.Parallel()
	m := monitoring{address: realnettest.FreeAddresses(t, 1)[0]}
	log := &proctest.Log{}
	taken, err := net.Listen("tcp", m.address)
	if err != nil {
		t.Fatal(err)
	}
	stop, err := m.start(t.Context(), slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	realnettest.Until(t, "the wait", func() bool { return strings.Contains(log.String(), "cannot serve metrics") })
	_ = taken.Close()
	realnettest.Until(t, "metrics", func() bool { return strings.Contains(log.String(), m.address+"/metrics") })
	for _, address := range []string{"2057", "127.0.0.1:70000"} {
		if _, err := (&monitoring{address: address}).start(t.Context(), nil); err == nil {
			t.Errorf("%s is taken for an address", address)
		}
	}
}
