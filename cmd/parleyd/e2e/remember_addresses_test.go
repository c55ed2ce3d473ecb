package e2e

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/servertest"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A restart from another directory needs only --data. What fails is not remembered, and what is
// remembered and fails says so.
func TestServerRemembersItsAddresses(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 1)
	certificates := servertest.ExampleCertificate(t)
	free := realnettest.FreeAddresses(t, 4)
	listen := free[0]
	page := free[1]
	metrics := free[2]
	taken := free[3]
	start := func(wd, flags string, awaited ...string) {
		t.Helper()
		if s.Servers[0].Running() {
			s.Signal(0, syscall.SIGTERM)
			s.Wait(0)
		}
		cmd := parleyd(append([]string{"serve", "--data", s.Dirs[0], "--ballast", "0"}, strings.Fields(flags)...)...)
		cmd.Dir = wd
		s.Servers[0] = nil
		s.Launch(0, cmd)
		for _, text := range awaited {
			s.AwaitText(0, text)
		}
	}
	occupy := func(address string) {
		l, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
	}
	start(certificates,
		fmt.Sprintf("--listen %s --web %s --web-cert both --metrics %s --insecure --profiles --diary %s --peer %s --web-proxy 127.0.0.2",
			listen, page, metrics, t.TempDir(), taken), "server started")
	realnettest.Until(t, "the server to remember its backup schedule", func() bool {
		r, _ := setup.Recall(s.Dirs[0])
		return r["cluster-backup-every"] != ""
	})
	if r, err := setup.Recall(s.Dirs[0]); len(r) != 6 {
		t.Errorf("remembered is %v, %v; want the four flags, the advertised address and the backup schedule", r, err)
	}
	occupy(taken)
	start("", "--web "+taken+" --metrics "+taken, "--web "+taken+" doesn't work, so it is not remembered",
		"--metrics "+taken+" doesn't work")
	start("", "", "address="+listen, "url=https://example.com",
		"listen="+page, "url=http://"+metrics, "--metrics off, or --metrics default")
	if answer, err := http.Get("http://" + metrics + "/healthz"); err != nil {
		t.Error(err)
	} else {
		answer.Body.Close()
	}

	s.Kill(0)
	occupy(metrics)
	if err := os.Remove(filepath.Join(certificates, "both")); err != nil {
		t.Fatal(err)
	}
	start("", "", "--metrics "+metrics+" is remembered from an earlier start, but doesn't work",
		"the web app is ignoring its remembered flags", "url=http://127.0.0.1")
	s.Kill(0)
	occupy(listen)
	says(t, cli.ExitConfig, "--listen "+listen+" is remembered", "serve", "--data", s.Dirs[0])
	start("", "--listen default --metrics off --web-cert off --web-url off --web default", "address="+s.Addresses[0])
	if r, err := setup.Recall(s.Dirs[0]); len(r) != 1 || r["metrics"] != setup.Off {
		t.Errorf("remembered is %v, %v; want only --metrics off", r, err)
	}
	if log := s.Servers[0].Log.String(); strings.Contains(log, "--web-proxy") {
		t.Errorf("a server without flags for its page warns of a proxy:\n%s", log)
	}
}

// init names each flag of serve that would be lost, and no other.
func TestInitNamesFlagsThatAreNotRemembered(t *testing.T) {
	t.Parallel()
	code, _, said := outcome(t, "init", "--data", t.TempDir(), "--no-search", "--insecure", "--metrics", "off",
		"--team", "--min-password", "12", "--backups", "off")
	if code != cli.ExitOK || strings.Count(said, "is never remembered") != 2 ||
		!strings.Contains(said, "--no-search is never") {
		t.Errorf("init ends with %d:\n%s", code, said)
	}
}
