//go:build slow || nightly

package browser

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"parley/internal/testing/oidctest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// With each of two real providers, a person signs in, stays signed in while the refresh token rotates, and is signed
// out after a removal. Both providers give the address only through UserInfo, and take each token once.
func TestRealProviders(t *testing.T) {
	tier.Nightly(t, "signin")
	for _, provider := range []struct {
		tool, nameField string
		buttons         []string
		issues          string // is in its log for each request for tokens
	}{
		{"oidc-provider", "login", []string{"Sign-in", "Continue"}, "issued tokens"},
		{"zitadel-oidc", "username", []string{"Login"}, "path=/oauth/token"},
	} {
		t.Run(provider.tool, func(t *testing.T) {
			const name = "test-user2"
			tool := tier.Tool(t, provider.tool)
			c := startCluster(t, 1)
			c.awaitLevel()
			page := strings.TrimSuffix(c.pageOf(1), "/")
			server := proctest.Start(t, exec.Command(tool, oidctest.ClientID, oidctest.ClientSecret, page+"/signin"))
			log := server.Log
			issuer := server.AwaitMatch(`issuer (http://\S+)\n`)
			set := exec.Command(program(t, "parleyd"), "sso", "set", "--data", c.dir(1), "--issuer", issuer,
				"--client-id", oidctest.ClientID,
				"--client-secret-file", "-", "--name", "Acme", "--allow-domain", "example.com,zitadel.ch",
				"--refresh-every", "1s")
			set.Stdin = strings.NewReader(oidctest.ClientSecret)
			proctest.Output(t, set)

			p := open(t, page)
			signIn := func() {
				p.follow("button", "Continue with Acme")
				p.until("(all(`[name=${$[0]}]`)[0].value = $[1]) && (all('[name=password]')[0].value = 'verysecure')",
					provider.nameField, name)
				for _, label := range provider.buttons {
					p.follow("button", label)
				}
			}
			signIn()
			p.click("Start chatting")
			p.sees("#account", name)

			p.forgetProof()
			p.openWays("Create a single-use password")
			signIn() // the provider asks again, and its auth_time makes the proof fresh
			p.sees(".secret", "-")
			p.click("Done")

			before := strings.Count(log.String(), provider.issues)
			realnettest.Until(t, "three refreshes", func() bool {
				return strings.Count(log.String(), provider.issues) >= before+3
			})
			p.say("still here")
			p.shows("still here")

			answer, err := http.Post(strings.TrimSuffix(issuer, "/")+"/remove?name="+name, "", nil)
			check(t, err)
			answer.Body.Close()
			p.sees("#signin", "signed out by")
		})
	}
}
