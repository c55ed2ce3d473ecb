package released

import (
	"regexp"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/oidctest"
	"parley/internal/onetime"
	"parley/internal/openid"
	"parley/internal/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// wrongPassword is what a client says of one. If the hash took so long that it asked again, it cannot know what became
// of its first attempt.
const wrongPassword = "wrong password|may or may not have been applied"

// A released client stays signed in when its account begins to demand more. Its password is then refused, and it
// signs in with a single-use password, once.
func TestReleasedClientsAreNoWeakerWayIn(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
		r.promised(t, programsWork)
		old := r.commands(t)
		s := found(t, today, 1, "init", "--login-policy", "multi").serve(today)
		today.operate(t, "upgrade", "--data", s.Dirs[0])
		signsIn := func(password, refusal string) person {
			t.Helper()
			p := s.person(old, "ada")
			got := p.try("login", "ada", "--password-file", newFile(t, "password", password+"\n"))
			if !regexp.MustCompile(refusal).MatchString(got.Stderr) || (got.Code == 0) != (refusal == "") {
				t.Fatalf("login: exit code %d\n%s", got.Code, got.Stderr)
			}
			return p
		}
		page := realnettest.NewPerson("ada", "correct horse", s.Addresses)
		defer page.Close()
		gives := func(cmd chat.Command, way chat.Way, proof string) {
			t.Helper()
			page.Secrets.Way = way
			page.Secrets.Proof = proof
			if reply, err := page.Command(t.Context(), cmd); err != nil || reply.Code != "" {
				t.Fatalf("%T: %q, %v", cmd, reply.Code, err)
			}
		}
		page.Signup(t)
		earlier := signsIn("correct horse", "")
		needsSinglePassword := func(refusal string) {
			t.Helper()
			password, hash := trust.NewToken()
			gives(chat.CreateSinglePassword{Hash: hash}, chat.ByPassword, "")
			signsIn("correct horse", refusal)
			signsIn(password, "").parley("send", "ada", "from a new device")
			signsIn(password, wrongPassword)
			earlier.parley("send", "ada", "still here")
		}

		app := onetime.New("Parley", "ada")
		gives(chat.Prove{}, chat.ByPassword, "")
		gives(chat.AddFactor{}, chat.ByNewFactor, app.Proof(onetime.Code(app.Seed, time.Now())))
		needsSinglePassword("E_CODE_NEEDED|has a second factor") // clients before 0.4 have no words for the code

		gives(chat.LinkProvider{}, chat.ByProvider, companyProof(t, s.Dirs[0], "ada"))
		needsSinglePassword(wrongPassword)
		if reply, err := page.Query(t.Context(), replica.ListDevices{}); err != nil || len(reply.Devices.Devices) != 4 {
			t.Errorf("the devices are %+v, %v; want two from before, and one for each single-use password",
				reply.Devices, err)
		}
	})
}

// companyProof turns company sign-in on, and gives what a browser brings back from the provider.
func companyProof(t *testing.T, dir, name string) string {
	provider := oidctest.Start()
	t.Cleanup(provider.Close)
	provider.Add(name, nil)
	today.operate(t, "sso", "set", "--data", dir, "--issuer", provider.Issuer, "--client-id", oidctest.ClientID,
		"--client-secret-file", newFile(t, "secret", oidctest.ClientSecret), "--url", "http://localhost")
	return proofFrom(t, provider, dir, name)
}

// proofFrom signs in at the provider that the server in dir uses.
func proofFrom(t *testing.T, provider *oidctest.Provider, dir, name string) string {
	proof := openid.NewProof()
	reply, err := realnet.AskProvider(t.Context(), dir, &wire.ProviderRequest{Challenge: proof.Challenge()})
	check(t, err)
	proof.Code = provider.Code(reply.GetAddress(), name)
	return proof.JSON()
}
