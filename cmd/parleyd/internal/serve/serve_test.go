package serve

import (
	"context"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/sys/host"
	"parley/internal/testing/proctest"
	"parley/realnet/realnettest"
)

// A server that is stopping rejects its own scheduler's request for a backup. That is not a failure to report.
func TestStopDuringBackupLogsNoError(t *testing.T) {
	t.Parallel()
	data := filepath.Join(t.TempDir(), "n1")
	log := &proctest.Log{}
	stdio := cli.Stdio{In: strings.NewReader(""), Out: io.Discard, Err: log}
	create := InitCommand(stdio)
	create.SetArgs([]string{"--data", data, "--advertise", realnettest.FreeAddresses(t, 1)[0]})
	if err := create.ExecuteContext(t.Context()); err != nil {
		t.Fatal(err)
	}

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	backUp := func(context.Context, []string) ([]byte, int) {
		stop()
		return []byte("n1 is stopping"), cli.ExitNoServer
	}
	serve := Command(stdio)
	serve.SetArgs([]string{"--data", data, "--backups", t.TempDir(), "--web", "off", "--metrics", "off"})
	if err := serve.ExecuteContext(host.With(ctx, host.Host{RunSelf: backUp, SharesProcess: true})); err != nil {
		t.Fatal(err)
	}
	if text := log.String(); !strings.Contains(text, "server stopped") || strings.Contains(text, "level=ERROR") {
		t.Errorf("want a clean stop, got:\n%s", text)
	}
}
