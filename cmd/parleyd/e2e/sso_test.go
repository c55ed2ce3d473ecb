package e2e

import (
	"bufio"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/auth/openid"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// company is a cluster of processes, and a provider that knows ada and bob.
type company struct {
	*servers
	test     *testing.T
	provider *oidctest.Provider
}

// startCompany leaves company sign-in off. At the end of the test no log may have a secret.
func startCompany(t *testing.T, size int) *company {
	c := &company{found(t, size, "--login-policy", "multi"), t, oidctest.Start()}
	t.Cleanup(c.provider.Close)
	c.provider.Add("ada", nil)
	c.provider.Add("bob", nil)
	c.startAll()
	realnettest.Until(t, "all servers, at the newest level", func() bool {
		v := status.Ask(t.Context(), c.Addresses)
		return v.Level == uint32(chat.NewestLevel) && len(v.Pages) == size
	})
	t.Cleanup(func() {
		for i, p := range c.Servers {
			if strings.Contains(p.Log.String(), oidctest.SecretPrefix) {
				t.Errorf("the log of %s has a secret", name(i))
			}
		}
	})
	return c
}

// operator has the client secret on standard input, as an editor on Windows would save it.
func (c *company) operator(i int) operatorCLI {
	return operatorCLI{t: c.test, dir: c.Dirs[i], stdin: "\ufeff" + oidctest.ClientSecret + "\r\n"}
}

func (c *company) setCommand() string {
	return "sso set --issuer " + c.provider.Issuer +
		" --client-id parley --client-secret-file - --allow-domain @Example.com "
}

// redirect gets an address from server i, and signs in there. It returns the proof that a browser would bring back.
func (c *company) redirect(i int, name string) string {
	c.t.Helper()
	proof := openid.NewProof()
	reply, err := operator.QuerySSO(patient(c.t), c.Dirs[i], &wire.ProviderRequest{Challenge: proof.Challenge()})
	if reply.GetAddress() == "" {
		c.t.Fatalf("no address: %v, %s", err, reply.GetProblem())
	}
	proof.Code = c.provider.Code(reply.GetAddress(), name)
	return proof.JSON()
}

// open gives the first command of a new device.
func (c *company) open(cmd chat.Command, secrets wire.Secrets, want chat.Code) *realnettest.Person {
	c.t.Helper()
	p := realnettest.NewPerson("", "", c.Addresses)
	c.t.Cleanup(p.Close)
	secrets.Device = p.Secrets.Device
	p.Secrets = secrets
	if r, err := p.Command(patient(c.t), cmd); err != nil || r.Code != string(want) {
		c.t.Fatalf("%T: %q, %v; want %q", cmd, r.Code, err, want)
	}
	p.Secrets = wire.Secrets{Device: secrets.Device}
	return p
}

func (c *company) signIn(proof string, want chat.Code) *realnettest.Person {
	c.t.Helper()
	return c.open(chat.SignIn{}, wire.Secrets{Way: chat.ByProvider, Proof: proof}, want)
}

func (c *company) isSignedOut(p *realnettest.Person) bool {
	r, _ := p.Query(patient(c.t), replica.Whoami{})
	return r.Code == string(session.NoSession)
}

func (c *company) warns(i int, text string) bool {
	keys, _ := realnet.ReadKeys(c.Dirs[i])
	return slices.ContainsFunc(status.AskWithKeys(c.t.Context(), c.Addresses, keys).Wrong, func(wrong string) bool {
		return strings.Contains(wrong, text)
	})
}

func (c *company) awaitWarning(i int, text string) {
	c.t.Helper()
	realnettest.Until(c.t, "status to say "+text, func() bool { return c.warns(i, text) })
}

func (c *company) awaitRefreshes(n int) {
	c.t.Helper()
	n += c.provider.Requests(oidctest.TokenPath)
	realnettest.Until(c.t, "refreshes", func() bool { return c.provider.Requests(oidctest.TokenPath) >= n })
}

func (c *company) fail(path string, answer http.HandlerFunc) {
	c.provider.SetBehavior(oidctest.Behavior{Handlers: map[string]http.HandlerFunc{path: answer}})
}

// codeOfLink reads the last link that a command has printed.
func (c *company) codeOfLink(printed string) string {
	c.t.Helper()
	words := strings.Fields(strings.Replace(printed, "/rescue#", "/reset#", 1))
	link, err := trust.ResolveResetLink(patient(c.t), words[len(words)-1])
	if err != nil {
		c.t.Fatalf("%s: %v", printed, err)
	}
	return string(link.Invitation.Code)
}

// A sign-in that begins under one leader ends under the next, and its code works once. Somebody who is removed at the
// provider loses all devices, while the others stay. Status names the servers that lack the client secret.
func TestCompanySignInOutlivesTheLeader(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := startCompany(t, 3)
	c.operator(0).sees(c.setCommand(), cli.ExitOK, "the domain example.com")
	for _, i := range []int{1, 2} {
		c.awaitWarning(0, name(i)+" doesn't have the SSO client secret")
		c.operator(i).sees("sso set --client-secret-file -", cli.ExitOK, "the domain example.com")
	}
	if c.warns(0, "client secret") {
		t.Error("status still warns of the secret")
	}

	leader := c.leader()
	proof := c.redirect(leader, "ada")
	other := (leader + 1) % 3
	c.Kill(leader)
	c.leader()
	ada := c.signIn(proof, chat.OK)
	c.signIn(proof, chat.ProofSpent)

	laptop := c.signIn(c.redirect(other, "bob"), chat.OK)
	phone := c.signIn(c.redirect(other, "bob"), chat.OK)
	c.provider.Remove("bob")
	c.operator(other).sees("sso set --refresh-every 1s", cli.ExitOK, "checked every: 1s")
	realnettest.Until(t, "bob's devices to end", func() bool { return c.isSignedOut(laptop) && c.isSignedOut(phone) })
	ada.Say(t, "bob", "goodbye")
}

// While the provider is away or refuses the secret, a server starts, people go on talking, status warns, and a rescue
// link works once. Afterwards the tokens still rotate, and somebody whose address has left the domain is signed out.
func TestProviderIsAway(t *testing.T) {
	tier.Nightly(t, "signin")
	t.Parallel()
	c := startCompany(t, 1)
	c.operator(0).sees(c.setCommand(), cli.ExitOK, "")
	ada := c.signIn(c.redirect(0, "ada"), chat.OK)
	bob := c.signIn(c.redirect(0, "bob"), chat.OK)
	proof := c.redirect(0, "bob")

	c.fail("", oidctest.Hang)
	c.Kill(0)
	c.start(0)
	ada.Say(t, "bob", "after a restart")
	c.signIn(proof, chat.ProviderAway)
	c.AwaitText(0, "timed out")
	rescue := wire.Secrets{Way: chat.ByRescue, Invite: c.codeOfLink(c.on(0, "user", "rescue", "ada"))}
	c.open(chat.SignIn{Name: "ada"}, rescue, chat.OK).Say(t, "bob", "rescued")
	c.open(chat.SignIn{Name: "ada"}, rescue, chat.NoSuchReset)

	c.fail("", oidctest.Refuse(http.StatusBadGateway, "", ""))
	c.operator(0).sees("sso set --refresh-every 1s", cli.ExitOK, "")
	c.awaitWarning(0, "status 502")
	c.fail(oidctest.TokenPath,
		oidctest.Refuse(http.StatusUnauthorized, "invalid_client", oidctest.ClientSecret+" has expired"))
	c.awaitWarning(0, "[hidden] has expired")
	c.provider.SetBehavior(oidctest.Behavior{IDToken: oidctest.Claims{"aud": "other"}})
	c.awaitWarning(0, "without checking the user's domain")

	c.provider.SetBehavior(oidctest.Behavior{})
	c.awaitRefreshes(6)
	realnettest.Until(t, "the warning to end", func() bool { return !c.warns(0, "provider") })
	bob.Say(t, "ada", "still here")
	c.provider.Add("bob", oidctest.Claims{"email": "bob@alumni.example.com"})
	realnettest.Until(t, "bob's device to end", func() bool { return c.isSignedOut(bob) })
	ada.Say(t, "bob", "still here")
}

// Each bad sign-in is refused, makes no account, and has its cause in the log.
func TestBadSignInsAreLogged(t *testing.T) {
	tier.Nightly(t, "signin")
	t.Parallel()
	c := startCompany(t, 1)
	c.operator(0).sees(c.setCommand(), cli.ExitOK, "")
	refused := func(proof string, code chat.Code, cause string) {
		t.Helper()
		c.signIn(proof, code)
		c.AwaitText(0, cause)
	}
	for cause, claims := range map[string]oidctest.Claims{
		"different provider": {"iss": "https://other.test"}, "audience": {"aud": "other"}, "nonce": {"nonce": "other"},
		"it expired":          {"exp": 1},
		"subject is too long": {"sub": strings.Repeat("x", 300)},
	} {
		c.provider.SetBehavior(oidctest.Behavior{IDToken: claims})
		refused(c.redirect(0, "ada"), chat.BadProof, cause)
	}
	c.provider.SetBehavior(oidctest.Behavior{IDToken: oidctest.Claims{"email_verified": false}})
	proof := c.redirect(0, "ada")
	refused(proof, chat.NotAdmitted, "the address is not verified")
	refused(proof, chat.ProofSpent, "invalid_grant")
	refused("{", chat.BadProof, "did not send a code")
	c.fail(oidctest.TokenPath, oidctest.Endless)
	refused(proof, chat.ProviderAway, "longer than 256 KiB")
	os.Remove(filepath.Join(c.Dirs[0], openid.SecretFile))
	refused(proof, chat.ProviderAway, `reason="n1 doesn't have the SSO client secret`)
	c.operator(0).sees("user list --json", cli.ExitOK, `"accounts":[]`)
}

// A follower takes a logout token, and answers once the devices have ended. It refuses bad and replayed ones.
func TestBackChannelLogout(t *testing.T) {
	tier.Nightly(t, "signin")
	t.Parallel()
	c := startCompany(t, 3)
	follower := (c.leader() + 1) % 3
	page := status.Ask(t.Context(), c.Addresses).Pages[follower].URL
	post := func(token string, want int) {
		t.Helper()
		answer, err := http.PostForm(page+openid.LogoutPath, url.Values{"logout_token": {token}})
		if err != nil || answer.StatusCode != want {
			t.Fatalf("got %v, %v; want %d", answer, err, want)
		}
		answer.Body.Close()
	}
	post(c.provider.LogoutToken("ada", nil), http.StatusBadRequest)
	for i := range c.Dirs {
		c.operator(i).sees(c.setCommand(), cli.ExitOK, "")
	}
	ada := c.signIn(c.redirect(0, "ada"), chat.OK)
	bob := c.signIn(c.redirect(0, "bob"), chat.OK)
	post(c.provider.LogoutToken("ada", oidctest.Claims{"aud": "other"}), http.StatusBadRequest)
	post(strings.Repeat("x", 20<<10), http.StatusBadRequest)
	post(c.provider.LogoutToken("ada", oidctest.Claims{"sid": "another"}), http.StatusOK)

	token := c.provider.LogoutToken("bob", oidctest.Claims{"sub": nil, "sid": "sid-bob"})
	post(token, http.StatusOK)
	if !c.isSignedOut(bob) {
		t.Error("bob is still signed in")
	}
	bob = c.signIn(c.redirect(0, "bob"), chat.OK)
	post(token, http.StatusBadRequest)
	c.AwaitText(follower, "it is a replay")
	bob.Say(t, "ada", "back")
	ada.Say(t, "bob", "never gone")
}

// trial runs parleyd sso test, and pastes the address to which the provider sends a person back.
func (c *company) trial(name string, code int, wants ...string) {
	c.t.Helper()
	c.trialWith(nil, name, code, wants...)
}

// trialWith adds --removal unless remove is nil, and calls it when the command asks. Standard input stays open.
func (c *company) trialWith(remove func(), name string, code int, wants ...string) {
	c.t.Helper()
	cmd := parleyd("sso", "test", "--data", c.Dirs[0])
	if remove != nil {
		cmd.Args = append(cmd.Args, "--removal")
	}
	in, _ := cmd.StdinPipe()
	pipe, _ := cmd.StdoutPipe()
	var stderr proctest.Log
	cmd.Stderr = &stderr
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	out := bufio.NewReader(pipe)
	address, _ := out.ReadString('\n')
	_, _ = io.WriteString(in, c.provider.Authorize(strings.TrimSpace(address), name).String()+"\r\n")
	if remove != nil {
		realnettest.Until(c.t, "the request to remove", func() bool {
			return strings.Contains(stderr.String(), "press Enter")
		})
		remove()
		_, _ = io.WriteString(in, "\n")
	}
	rest, _ := io.ReadAll(out)
	_ = cmd.Wait()
	said := string(rest) + stderr.String()
	lacks := func(want string) bool { return !strings.Contains(said, want) }
	if cmd.ProcessState.ExitCode() != code || slices.ContainsFunc(wants, lacks) || !lacks(oidctest.SecretPrefix) ||
		strings.ContainsAny(said, "\x1b\u009b") {
		c.t.Errorf("%v, want %d and %q:\n%s", cmd.ProcessState, code, wants, said)
	}
}

// A mistake in sso set changes nothing. sso test explains its verdict. sso off first names who would be locked out, and
// its links work.
func TestSSOCommands(t *testing.T) {
	tier.Nightly(t, "signin")
	t.Parallel()
	c := startCompany(t, 1)
	o := c.operator(0)
	second := oidctest.Start()
	defer second.Close()
	for flags, want := range map[string]string{
		"--issuer 127.0.0.1": "must be https",
		"--issuer " + c.provider.Issuer + oidctest.DiscoveryPath: "try " + c.provider.Issuer,
		"--client-id=": "requires --issuer", "--client-secret-file " + filepath.Join(o.dir, "none"): "no such file",
		"--client-secret-file " + o.dir: "directory",
		"--url https://chat.test/chat":  "without a path", "--allow-domain *.test": "full domain",
		"--allow-everybody": "have no effect",
		"--scopes email":    "openid", "--refresh-every 0s": "1s and 24h",
	} {
		o.sees(c.setCommand()+flags, cli.ExitUsage, want)
	}
	o.sees(c.setCommand()+"--issuer "+c.provider.Issuer+"/", cli.ExitNo, "slash")
	o.sees("sso test", cli.ExitNo, "SSO is off")
	o.sees(c.setCommand(), cli.ExitOK, "/signin")
	operatorCLI{t: t, dir: o.dir, stdin: "mistyped"}.sees("sso set --client-secret-file -",
		cli.ExitNo, "rejected the client ID or secret")
	o.sees("set company-sign-in required", cli.ExitNo, "after an administrator has linked")

	c.trial("ada", cli.ExitOK, `email: "ada@example.com"`, "this user would get a new account named ada", "run parleyd sso test --removal")
	o.sees("user list --json", cli.ExitOK, `"accounts":[]`)
	c.trial("nobody", cli.ExitNo, "access_denied")
	c.provider.Add("eve", oidctest.Claims{"email_verified": false, "name": "\x1b[2J\u009b"})
	c.trial("eve", cli.ExitNo, "not verified", "verdict: refused")
	c.provider.SetBehavior(oidctest.Behavior{Tokens: oidctest.Claims{"refresh_token": nil}})
	ada := c.signIn(c.redirect(0, "ada"), chat.OK)
	c.trial("ada", cli.ExitOK, "signs in as ada", "no refresh token", "up to a day")

	o.sees("sso set --allow-domain example.com,example.org", cli.ExitOK, "example.com or example.org")
	o.sees("sso set --allow-domain example.org", cli.ExitUsage, "may allow fewer")
	o.sees("sso set --yes --allow-domain= --allow-group cn=staff,dc=test",
		cli.ExitOK, "admits: people with an invite; cn=staff,dc=test in the claim groups")
	c.provider.Add("bob", oidctest.Claims{"groups": []string{"cn=staff,dc=test"}})
	bob := c.signIn(c.redirect(0, "bob"), chat.OK)
	c.fail(oidctest.TokenPath, func(w http.ResponseWriter, r *http.Request) {
		c.provider.ServeDefault(w, r)
		c.provider.Add("bob", nil)
	})
	c.trial("bob", cli.ExitNo, "returns different claims when it refreshes")
	_ = os.WriteFile(filepath.Join(o.dir, openid.SecretFile), []byte("another"), 0o600)
	c.awaitWarning(0, "out of date")

	o.sees("user reset ada", cli.ExitNo, "parleyd user rescue")
	o.sees(c.setCommand()+"--issuer "+second.Issuer, cli.ExitUsage, "cannot sign in again: ada, bob")
	o.sees("sso off", cli.ExitUsage, "cannot sign in again: ada, bob")
	o.sees("sso --json", cli.ExitOK, c.provider.Issuer)
	o.sees("user unlink bob", cli.ExitOK, "parleyd user reset bob")
	if !c.isSignedOut(bob) {
		t.Error("bob is still signed in")
	}
	o.sees("sso off --yes", cli.ExitOK, "Each link works once")
	o.sees("sso off --yes", cli.ExitOK, "--reset-links")
	ada.Say(t, "bob", "still signed in")
	ofAda, _, _ := strings.Cut(c.on(0, "sso", "off", "--reset-links"), "\n")
	c.open(chat.UseReset{Name: "ada"}, wire.Secrets{Password: "a new password", Invite: c.codeOfLink(ofAda)}, chat.OK)
}

// A backup lacks the client secret. A restored cluster spends no refresh token until it is confirmed,
// even after sso set.
func TestRestoreRefreshesNothingUntilConfirmed(t *testing.T) {
	tier.Nightly(t, "signin")
	t.Parallel()
	c := startCompany(t, 1)
	c.operator(0).sees(c.setCommand(), cli.ExitOK, "")
	c.signIn(c.redirect(0, "ada"), chat.OK)
	file := filepath.Join(t.TempDir(), "backup")
	next := c.machine()
	c.on(0, "backup", "create", file)
	c.Kill(0)
	if strings.Contains(c.on(0, "log", "inspect"), oidctest.SecretPrefix) {
		t.Error("log inspect shows a token")
	}
	o := c.operator(next)
	before := c.provider.Requests(oidctest.TokenPath)
	o.sees("backup restore "+file+" --name n2 --peers n2="+c.Addresses[next], cli.ExitOK, "renews no SSO sessions")
	c.start(next)
	c.awaitWarning(next, "n2 doesn't have the SSO client secret")
	o.sees("sso set --client-secret-file - --refresh-every 1s", cli.ExitOK, "")
	c.awaitWarning(next, "confirm-restore")
	o.sees("confirm-restore", cli.ExitUsage, "refreshes SSO sessions")
	if n := c.provider.Requests(oidctest.TokenPath) - before; n != 0 {
		t.Errorf("a drill has made %d requests", n)
	}
	o.sees("confirm-restore --yes", cli.ExitOK, "Confirmed")
	c.awaitRefreshes(2)
}

// Turning company sign-in off also names those whom the provider has signed out.
func TestSSOOffNamesRemovedPeople(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := startCompany(t, 1)
	o := c.operator(0)
	o.sees(c.setCommand()+"--refresh-every 1s", cli.ExitOK, "")
	ada := c.signIn(c.redirect(0, "ada"), "")
	c.provider.Remove("ada")
	realnettest.Until(t, "the removal", func() bool { return c.isSignedOut(ada) })
	o.sees("sso off", cli.ExitOK, "they get no reset link: ada")
}

// A new domain says what company sign-in needs, unless that returns to this name already.
func TestDomainWarnsOfTheRedirectURI(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	// it serves no page, and so orders no certificate
	c := realnettest.Start(t, realnettest.Options{Size: 1}).Upgraded()
	provider := oidctest.Start()
	defer provider.Close()
	o := operatorCLI{t: t, dir: c.Dir(0), stdin: oidctest.ClientSecret}
	ca := " --acme-directory https://" + realnettest.FreeAddresses(t, 1)[0]
	isSilent := func() {
		t.Helper()
		var said strings.Builder
		code := run(append(strings.Fields("domain set chat.test"+ca), "--data", o.dir),
			cli.Stdio{Out: &said, Err: &said})
		if code != cli.ExitOK || strings.Contains(said.String(), "company sign-in") {
			t.Errorf("exit %d\n%s", code, &said)
		}
	}
	isSilent()
	o.sees("sso set --client-id parley --client-secret-file - --url https://chat.test --issuer "+provider.Issuer,
		cli.ExitOK, "/signin")
	isSilent()
	o.sees("domain set next.test"+ca, cli.ExitOK, "redirect URI to https://next.test/signin")
	o.sees("domain off", cli.ExitOK, "SSO still redirects to https://chat.test")
}

// The trial and the log name the suspended account for which somebody is refused.
func TestSuspendedNameIsExplained(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := startCompany(t, 1)
	o := c.operator(0)
	o.sees(c.setCommand(), cli.ExitOK, "/signin")
	ada := realnettest.NewPerson("ada", "a password", c.Addresses)
	defer ada.Close()
	ada.Signup(t)
	o.sees("user offboard ada --yes", cli.ExitOK, "at the identity provider")
	c.signIn(c.redirect(0, "ada"), chat.NotAdmitted)
	c.AwaitText(0, "has the name or the blocked address of a suspended account")
	c.trial("ada", cli.ExitNo, "the suspended account ada", "invite")
}

// A server takes the client secret from a mounted file.
func TestClientSecretFromOutside(t *testing.T) {
	tier.Nightly(t, "signin")
	t.Parallel()
	c := startCompany(t, 1)
	c.operator(0).sees(c.setCommand(), cli.ExitOK, "")
	c.Kill(0)
	os.Remove(filepath.Join(c.Dirs[0], openid.SecretFile))
	c.Launch(0, parleyd("serve", "--data", c.Dirs[0], "--client-secret-file", mountedSecret(t, oidctest.ClientSecret)))
	c.leader()
	c.signIn(c.redirect(0, "ada"), chat.OK)
}
