package passkey

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/passkeytest"
)

const (
	origin = "https://n2.chat.test"
	host   = "chat.test"
)

var (
	party = RelyingParty{[]byte("secret"), []byte("cluster")}
	noon  = time.Unix(1_800_000_000, 0)
)

func registered(t testing.TB) (*passkeytest.Browser, chat.Passkey, []byte) {
	b := passkeytest.New(origin, host)
	challenge, _ := party.Challenge(origin, host, 77, noon)
	proof, err := party.Register(b.Create(challenge), noon)
	if err != nil || proof.Challenge != 77 || proof.Factor.Passkey.Credential != Credential(b.Get(challenge)) {
		t.Fatalf("%+v, %v", proof, err)
	}
	return b, proof.Factor.Passkey, challenge
}

// Both ceremonies refuse an answer that is wrong in one respect, and name the cause.
func TestAnswers(t *testing.T) {
	type attempt struct {
		*passkeytest.Browser
		challenge []byte
		party     RelyingParty
		now       time.Time
	}
	for name, c := range map[string]struct {
		change      func(*attempt)
		want        string
		canRegister bool
	}{
		"as registered":    {func(*attempt) {}, "<nil>", true},
		"backed up since":  {func(a *attempt) { a.Flags |= passkeytest.BackedUp }, "<nil>", true},
		"unsorted CBOR":    {func(a *attempt) { a.IsUnsorted = true }, "<nil>", true},
		"a clock behind":   {func(a *attempt) { a.now = noon.Add(-time.Minute) }, "<nil>", true},
		"too late":         {func(a *attempt) { a.now = noon.Add(11 * time.Minute) }, "expired", false},
		"nobody verified":  {func(a *attempt) { a.Flags = passkeytest.Present }, "verification", false},
		"another origin":   {func(a *attempt) { a.Origin = "https://wiki.chat.test" }, "not issued", false},
		"another RP ID":    {func(a *attempt) { a.Host = "n2.chat.test" }, "RP Hash", false},
		"restored cluster": {func(a *attempt) { a.party.Cluster = []byte("another") }, "not issued", false},
		"later position":   {func(a *attempt) { a.challenge[39]++ }, "not issued", false},
		"no challenge":     {func(a *attempt) { a.challenge = nil }, "not issued", false},
		"another key":      {func(a *attempt) { a.Key = passkeytest.New("", "").Key }, "signature", true},
		"unknown passkey":  {func(a *attempt) { a.ID[0]++ }, "no account", true},
		"another domain": {func(a *attempt) {
			a.Origin = "https://new.test"
			a.Host = "new.test"
			a.challenge, _ = party.Challenge(a.Origin, a.Host, 77, noon)
		}, "is for", true},
	} {
		b, key, challenge := registered(t)
		a := attempt{b, challenge, party, noon}
		c.change(&a)
		if _, err := a.party.Verify(a.Get(a.challenge), key, a.now); !strings.Contains(fmt.Sprint(err), c.want) ||
			(err == nil) != (c.want == "<nil>") {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
		if _, err := a.party.Register(a.Create(a.challenge), a.now); (err == nil) != c.canRegister {
			t.Errorf("%s: registering gives %v", name, err)
		}
	}
}

// A challenge is only for a page at a name, or below it.
func TestChallengeNeedsAName(t *testing.T) {
	for page, want := range map[[2]string]bool{
		{"http://localhost:8080", "localhost"}: true, {"http://127.0.0.1", "127.0.0.1"}: false,
		{"http://[::1]", "[::1]"}:     false,
		{"https://mychat.test", host}: false, {"", ""}: false,
	} {
		if _, err := party.Challenge(page[0], page[1], 1, noon); (err == nil) != want {
			t.Errorf("%q: %v", page, err)
		}
	}
}

// No answer passes for a key that has not signed it.
func FuzzAnswer(f *testing.F) {
	b, key, challenge := registered(f)
	b.Key = passkeytest.New("", "").Key
	f.Add(b.Get(challenge))
	f.Add(b.Create(challenge))
	f.Fuzz(func(t *testing.T, answer []byte) {
		_, _ = party.Register(answer, noon)
		key.Credential = Credential(answer)
		if _, err := party.Verify(answer, key, noon); err == nil {
			t.Fatal("accepted")
		}
	})
}
