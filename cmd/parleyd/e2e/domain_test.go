package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A server with a page would look the domain up, so these tests run none. .ci/nightly domain has the rest.

// A bad domain or CA is refused before anything is made.
func TestBadDomainFlags(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "n1")
	text := filepath.Join(t.TempDir(), "text")
	if err := os.WriteFile(text, []byte("no certificate"), 0o600); err != nil {
		t.Fatal(err)
	}
	for flags, want := range map[string]string{
		"--domain 10.0.0.1":                                                    "want a DNS name",
		"--domain a.test:8443":                                                 "without a port",
		"--acme-directory https://ca.test":                                     "specify a domain",
		"--domain a.test --acme-directory http://ca.test":                      "must be a URL such as https://",
		"--domain a.test --acme-root " + text:                                  "requires --acme-directory",
		"--domain a.test --acme-directory https://ca.test --acme-root " + text: "neither a certificate nor a key",
		"--domain a.test --domain-listen 443":                                  "must be HOST:PORT",
		"--domain a.test --web :443":                                           "use --domain-listen instead",
	} {
		says(t, cli.ExitUsage, want, append([]string{"init", "--data", dir}, strings.Fields(flags)...)...)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("the directory was made")
	}
}

// The domain of init reaches the cluster once: what an operator sets later outlasts a restart.
func TestDomainOfInit(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 1, "--domain", "https://Chat.Example.Test/", "--acme-directory", "https://127.0.0.1:1/dir")
	serve := func(want string, flags ...string) {
		s.Launch(0, parleyd(append([]string{"serve", "--data", s.Dirs[0], "--web", "off"}, flags...)...))
		s.leader()
		realnettest.Until(t, want, func() bool {
			_, out, problem := outcome(t, "domain", "--data", s.Dirs[0])
			_, waits := os.Stat(filepath.Join(s.Dirs[0], "domain-request.json"))
			return strings.Contains(out+problem, want) && waits != nil
		})
	}
	serve("Domain: chat.example.test, with certificates from https://127.0.0.1:1/dir")
	says(t, cli.ExitOK, "n1.next.test", "domain", "set", "next.test", "--data", s.Dirs[0])
	s.Kill(0)
	serve("Domain: next.test, with certificates from https://127.0.0.1:1/dir")
	s.Kill(0)
	serve("has no domain", "--domain", "off")
	says(t, cli.ExitNo, "parleyd domain set NAME", "domain", "renew", "--data", s.Dirs[0])
}

// Status names a server that cannot serve the domain for want of a page. A drill on a copy stays away from the domain,
// and restore says how one does.
func TestDomainInADrill(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 1, "--domain", "chat.example.test", "--acme-directory", "https://127.0.0.1:1/dir")
	file := filepath.Join(t.TempDir(), "backup")
	s.Launch(0, parleyd("serve", "--data", s.Dirs[0], "--web", "off", "--ballast", "0"))
	realnettest.Until(t, "the cluster to take the domain", func() bool {
		return !cli.Exists(s.Dirs[0], "domain-request.json")
	})
	o := operatorCLI{t: t, dir: s.Dirs[0]}
	o.sees("domain", cli.ExitOK, "n1 doesn't serve the domain")
	s.Kill(0)
	o.sees("backup create "+file, cli.ExitOK, "")
	operatorCLI{t: t, dir: t.TempDir()}.sees("backup restore "+file+" --name n1", cli.ExitOK,
		"For a test restore, start it with --web off")

	if err := setup.Remember(o.dir, setup.Remembered{"web": "127.0.0.1:7", "metrics": "127.0.0.1:8"}); err != nil {
		t.Fatal(err)
	}
	o.sees("recover --trial --advertise "+realnettest.FreeAddresses(t, 1)[0], cli.ExitOK, "The web app is off")
	if r, err := setup.Recall(o.dir); r["web"] != setup.Off || r["metrics"] != "" {
		t.Errorf("the drill remembers %v, %v", r, err)
	}
}
