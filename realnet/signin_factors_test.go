package realnet_test

import (
	"context"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/auth/totp"
	"parley/internal/testing/passkeytest"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// factorCluster is a cluster whose account ada may have several devices.
type factorCluster struct {
	*realnettest.Cluster
	t *testing.T
}

func startForFactors(t *testing.T, o realnettest.Options) factorCluster {
	t.Parallel()
	o.Settings = new(realnettest.Settings())
	o.Settings.MultiLogin = true
	return factorCluster{realnettest.Start(t, o).Upgraded(), t}
}

func (c factorCluster) device(way chat.Way, proof string) *realnettest.Person {
	p := realnettest.NewPerson("ada", "secret", c.Addresses())
	p.Secrets.Way = way
	p.Secrets.Proof = proof
	c.t.Cleanup(p.Close)
	return p
}

// begins gives a device's first command, or repeats it.
func (c factorCluster) begins(p *realnettest.Person, cmd chat.Command) chat.Code {
	ctx, stop := context.WithTimeout(c.t.Context(), realnettest.Patience)
	defer stop()
	p.DSeq = 1
	r, err := p.Repeat(ctx, cmd)
	if err != nil {
		c.t.Error(err)
	}
	return chat.Code(r.Code)
}

func (c factorCluster) want(p *realnettest.Person, cmd chat.Command, want chat.Code) {
	c.t.Helper()
	if got := c.begins(p, cmd); got != want {
		c.t.Fatalf("%T by way %d: got %q, want %q", cmd, p.Secrets.Way, got, want)
	}
}

// killLeader starts it again once another one leads.
func (c factorCluster) killLeader() {
	old := c.Leader()
	c.Abort(old)
	c.Leader()
	c.Restart(old)
}

var (
	signupAda = chat.Signup{Name: "ada"}
	loginAda  = chat.Login{Name: "ada"}
)

// Of several devices with one code, exactly one gets in, although the leader dies among them. Wrong codes
// add up across leaders.
func TestCodeWorksOnceWhicheverServerDies(t *testing.T) {
	tier.Slow(t)
	c := startForFactors(t, realnettest.Options{})
	app := totp.New("", "ada")
	c.want(c.device(chat.ByNewFactor, app.Proof("wrong")), signupAda, chat.BadCode)
	blank := c.device(chat.ByNewFactor, app.Proof(totp.Code(app.Seed, time.Now())))
	blank.Secrets.Password = ""
	c.want(blank, signupAda, chat.Code(replica.Short))
	c.want(c.device(chat.ByNewFactor, blank.Secrets.Proof), signupAda, chat.OK)
	c.want(c.device(chat.ByPassword, ""), loginAda, chat.CodeNeeded)

	for i, code := range []string{totp.Code(app.Seed, time.Now().Add(30*time.Second)), app.Recovery[0]} {
		thief := c.device(totp.MethodOf(code), code)
		thief.Secrets.Password = "guess"
		c.want(thief, loginAda, chat.Code(replica.BadPassword))
		var racing sync.WaitGroup
		devices := make([]*realnettest.Person, 4)
		got := make([]chat.Code, 4)
		for j := range devices {
			devices[j] = c.device(totp.MethodOf(code), code)
			racing.Go(func() { got[j] = c.begins(devices[j], loginAda) })
		}
		c.killLeader()
		racing.Wait()
		spent := []chat.Code{chat.CodeUsed, chat.BadCode}[i]
		if !slices.Equal(slices.Sorted(slices.Values(got)), []chat.Code{chat.OK, spent, spent, spent}) {
			t.Fatalf("four logins with one code: %q", got)
		}
		c.killLeader()
		c.want(c.device(totp.MethodOf(code), code), loginAda, spent)
		c.want(devices[slices.Index(got, chat.OK)], loginAda, chat.OK) // as after a lost answer
	}
	for i := range 5 {
		c.want(c.device(chat.ByCode, "wrong"), loginAda, chat.BadCode)
		if i == 2 {
			c.killLeader()
		}
	}
	c.want(c.device(chat.ByCode, "wrong"), loginAda, chat.CodesLocked)
}

// A challenge outlives the leader under which it was issued, and works once.
func TestPasskeyWhileTheLeaderDies(t *testing.T) {
	tier.Slow(t)
	gateways := make(chan *realnet.Gateway, 5)
	c := startForFactors(t, realnettest.Options{Web: func(ctx context.Context, g *realnet.Gateway) {
		gateways <- g
		<-ctx.Done()
	}})
	browser := passkeytest.New("http://localhost:8080", "localhost")
	challenge := func() []byte { // from another server each time
		b, err := (<-gateways).PasskeyChallenge(t.Context(), new(realnet.GatewayConn), browser.Origin, browser.Host)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	key := totp.Enrolment{Passkey: browser.Create(challenge()), Name: "phone", Recovery: totp.NewRecovery()}
	c.want(c.device(chat.ByNewFactor, key.Proof("")), signupAda, chat.OK)
	c.want(c.device(chat.ByPassword, ""), loginAda, chat.CodeNeeded)
	c.want(c.device(chat.ByPasskey, "{"), chat.SignIn{}, chat.BadProof)
	c.want(c.device(chat.ByPasskey, string(passkeytest.New(browser.Origin, browser.Host).Get(challenge()))),
		chat.SignIn{}, chat.BadProof)
	signature := string(browser.Get(challenge()))
	for _, want := range []chat.Code{chat.OK, chat.ProofSpent} {
		c.killLeader()
		c.want(c.device(chat.ByPasskey, signature), chat.SignIn{}, want)
	}
	if !c.Status(c.Leader()).GetPolicy().GetPasskeys() {
		t.Error("the policy does not tell of passkeys")
	}
}

// The codes of another implementation enrol an app and sign in, once, and only around their time.
func TestCodesOfOathtool(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startForFactors(t, realnettest.Options{Size: 1})
	app := totp.New("", "ada")
	oathtool := func(when string) string {
		code, err := exec.Command("oathtool", "--totp", "--base32", "--now", when, app.Seed).Output()
		if err != nil {
			t.Fatalf("oathtool: %v", err)
		}
		return strings.TrimSpace(string(code))
	}
	c.want(c.device(chat.ByNewFactor, app.Proof(oathtool("now"))), signupAda, chat.OK)
	next := oathtool("30 seconds")
	c.want(c.device(chat.ByCode, next), loginAda, chat.OK)
	c.want(c.device(chat.ByCode, next), loginAda, chat.CodeUsed)
	c.want(c.device(chat.ByCode, oathtool("5 minutes")), loginAda, chat.BadCode)
	c.want(c.device(chat.ByCode, oathtool("60 seconds ago")), loginAda, chat.BadCode)
}
