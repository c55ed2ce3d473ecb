package e2e

import (
	"net"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A page that nobody can open is a problem in the status: its port is taken, or this start lacks --web-proxy.
func TestStatusTellsOfAnUnreachablePage(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 1)
	page := realnettest.FreeAddresses(t, 1)[0]
	serve := func(flags ...string) {
		s.Launch(0, parleyd(append([]string{"serve", "--data", s.Dirs[0], "--ballast", "0"}, flags...)...))
	}
	await := func(want int, text string) {
		t.Helper()
		realnettest.Until(t, text, func() bool {
			code, out, problem := outcome(t, "status", "--data", s.Dirs[0])
			return code == want && strings.Contains(out+problem, text)
		})
	}
	serve("--web", page, "--web-proxy", "127.0.0.1", "--web-url", "https://chat.example.test")
	await(cli.ExitOK, "Web app on n1")
	s.Kill(0)
	serve()
	await(cli.ExitNo, "requires --web-proxy")
	s.Kill(0)
	other, err := net.Listen("tcp", page)
	if err != nil {
		t.Fatal(err)
	}
	serve("--web-proxy", "127.0.0.1")
	await(cli.ExitNo, "the web app cannot listen")
	_ = other.Close()
	await(cli.ExitOK, "Web app on n1")
}
