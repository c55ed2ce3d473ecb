//go:build slow || nightly

package browser

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"parley/internal/testing/oidctest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// lemonLDAP is a running tools/lemonldap-ng/serve.pl, and a cluster that signs in there.
type lemonLDAP struct {
	*cluster
	portal *proctest.Process
	issuer string
}

func startLemonLDAP(t *testing.T, names ...string) *lemonLDAP {
	tool := tier.Tool(t, "lemonldap-ng")
	l := &lemonLDAP{cluster: startCluster(t, 1)}
	l.awaitLevel()
	args := []string{t.TempDir(), oidctest.ClientID, oidctest.ClientSecret,
		strings.TrimSuffix(l.pageOf(1), "/") + "/signin"}
	l.portal = proctest.Start(t, exec.Command(tool, append(args, names...)...))
	l.issuer = l.portal.AwaitMatch(`issuer (http://\S+)\n`)
	set := l.command("sso", "set", "--issuer", l.issuer, "--client-id", oidctest.ClientID, "--client-secret-file", "-",
		"--name", "Acme", "--allow-group", "staff", "--scopes", "openid,email,profile,groups,offline_access")
	set.Stdin = strings.NewReader(oidctest.ClientSecret)
	proctest.Output(t, set)
	return l
}

func (l *lemonLDAP) command(args ...string) *exec.Cmd {
	return exec.Command(program(l.t, "parleyd"), append(args, "--data", l.dir(1))...)
}

func (l *lemonLDAP) control(path string) {
	answer, err := http.Post(l.issuer+path, "", nil)
	check(l.t, err)
	answer.Body.Close()
	if answer.StatusCode != http.StatusNoContent {
		l.t.Fatalf("%s: %s", path, answer.Status)
	}
}

func (l *lemonLDAP) awaitRefusals(n int) {
	count := func() int { return strings.Count(l.portal.Log.String(), "/oauth2/token 400") }
	n += count()
	realnettest.Until(l.t, "refused renewals", func() bool { return count() >= n })
}

func (l *lemonLDAP) statusSays(text string) bool {
	said, _ := l.command("status").CombinedOutput() // a warning makes it fail
	return strings.Contains(string(said), text)
}

func (p *tab) signInAtLemonLDAP(name string) {
	p.t.Helper()
	p.until("(all('#userfield')[0].value = $[0]) && (all('#passwordfield')[0].value = 'verysecure')", name)
	p.follow("button", "Connect")
}

func (l *lemonLDAP) join(name string) *tab {
	p := open(l.t, l.pageOf(1))
	p.follow("button", "Continue with Acme")
	p.signInAtLemonLDAP(name)
	p.click("Start chatting")
	p.sees("#account", name)
	return p
}

// LemonLDAP::NG answers invalid_grant to everybody while its directory is away, and invalid_request to a revoked token.
// The outage signs nobody out. A revoked and a deleted person are signed out, while a third one stays.
func TestLemonLDAP(t *testing.T) {
	tier.Nightly(t, "signin")
	l := startLemonLDAP(t, "ada", "lea", "leo")
	ada := l.join("ada")
	lea := l.join("lea")
	leo := l.join("leo")
	l.operate("sso", "set", "--refresh-every", "1s")
	talks := func(text string, people ...*tab) {
		for i, p := range people {
			p.say(fmt.Sprint(text, i))
			ada.sees(".body", fmt.Sprint(text, i))
		}
	}

	l.control("/directory/away")
	l.awaitRefusals(3 * 5) // more than the three intervals after which a refusal ends devices
	if !l.statusSays("Not checked: ada, lea, leo") {
		t.Error("status does not name who is in doubt")
	}
	talks("during the outage", ada, lea, leo)
	l.control("/directory/back")
	realnettest.Until(t, "the doubt to end", func() bool { return !l.statusSays("Not checked") })
	talks("after the outage", ada, lea, leo)

	l.control("/revoke?name=lea")
	lea.sees("#signin", "signed out by")
	l.control("/remove?name=leo")
	leo.sees("#signin", "signed out by")
	talks("after the removals", ada)
}

// sso test --removal shows how LemonLDAP::NG answers a dead token, and sees that a person was deleted.
func TestTrialRemovalAtLemonLDAP(t *testing.T) {
	tier.Nightly(t, "signin")
	l := startLemonLDAP(t, "lea")
	cmd := l.command("sso", "test", "--removal")
	typed, err := cmd.StdinPipe()
	check(t, err)
	trial := proctest.Start(t, cmd)
	p := open(t, trial.AwaitMatch(`(http://\S+)\n`))
	p.signInAtLemonLDAP("lea")
	p.sees("body", "This is a test sign-in")
	fmt.Fprintln(typed, value[string](p, "all('[name=address]')[0].value"))
	trial.AwaitMatch(`(?s)Invalid tokens: .*invalid_request.*press Enter`)
	l.control("/remove?name=lea")
	fmt.Fprintln(typed)
	if code := trial.Wait(); code != 0 || !strings.Contains(trial.Log.String(), "Removal: detected") {
		t.Errorf("exit code %d:\n%s", code, trial.Log)
	}
}
