package e2e

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A restored cluster revokes nothing until confirm-restore. Neither a new name nor its ancestor's confirmation counts.
func TestRenamedDrillDoesNotRevoke(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	ca := httptest.NewTLSServer(http.NotFoundHandler())
	defer ca.Close()
	s := found(t, 1, "--domain", "chat.example.test", "--acme-directory", ca.URL)
	serve := func(i int) { s.Launch(i, parleyd("serve", "--data", s.Dirs[i], "--web", "off", "--ballast", "0")) }
	serve(0)
	realnettest.Until(t, "the cluster to take the domain", func() bool {
		return !cli.Exists(s.Dirs[0], "domain-request.json")
	})
	o := operatorCLI{t: t, dir: s.Dirs[0]}
	for _, name := range []string{"first.test", "second.test"} {
		file := filepath.Join(t.TempDir(), "backup")
		next := s.machine()
		o.sees("backup create "+file, cli.ExitOK, "")
		o.sees("domain off --revoke", cli.ExitOK, "The domain is off")

		o.dir = s.Dirs[next]
		o.sees("backup restore "+file+" --name n1 --peers n1="+s.Addresses[next], cli.ExitOK, "")
		serve(next)
		s.AwaitText(next, "server started")
		o.sees("domain off --revoke", cli.ExitNo, "never revoke certificates during a test restore")
		o.sees("domain set "+name, cli.ExitOK, "")
		o.sees("confirm-restore", cli.ExitUsage, "add --yes")
		o.sees("domain off --revoke", cli.ExitNo, "never revoke certificates during a test restore")
		o.sees("confirm-restore --yes", cli.ExitOK, "Confirmed")
		o.sees("confirm-restore --yes", cli.ExitOK, "no restore to confirm")
		o.sees("domain set later."+name, cli.ExitOK, "")
	}
	o.sees("domain off --revoke", cli.ExitOK, "The domain is off")
}
