//go:build slow || nightly

package browser

import (
	"syscall"
	"testing"
	"time"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// A server keeps the domain and the certificates that a release got, and serves them while the CA is
// away. It then renews them.
func TestReleasedDomain(t *testing.T) {
	tier.Nightly(t, "domain")
	n := startInternet(t)
	ca, _ := n.startCA(90 * 24 * time.Hour)
	upgrade := install(t, proctest.Latest())
	m := n.newMachine(1)
	own := "n1." + teamName
	n.setRecords(teamName, m.ip)
	n.setRecords(own, m.ip)
	m.parleyd(append([]string{"init", "--team", "--domain", teamName, "--advertise", m.ip + ":2056"},
		n.caFlags()...))
	m.serve("serve")
	shared := m.serves(teamName, nil)
	its := m.serves(own, nil)
	m.kill()

	upgrade()
	func() {
		ca.Signal(syscall.SIGSTOP)
		defer func() { ca.Signal(syscall.SIGCONT) }()
		m.serve("serve")
		if !m.serves(teamName, nil).Equal(shared) || !m.serves(own, nil).Equal(its) {
			t.Error("the server has other certificates than before the upgrade")
		}
	}()
	m.parleyd([]string{"invite"}, "https://"+teamName+"/join#")
	m.parleyd([]string{"domain", "renew"})
	n.until("new certificates", func() bool {
		return !m.serves(teamName, nil).Equal(shared) && !m.serves(own, nil).Equal(its)
	})
}
