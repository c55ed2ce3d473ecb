package released

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/oidctest"
	"parley/internal/proctest"
	"parley/internal/tier"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// The tests of the files made_*_test.go have a release's programs make what its archive lacks. Here that
// is keys and tokens.

// A bot posts without keys at a released server, and repeats its posts at today's, within its repeat window. Today's
// server must derive the keys that the release has stored, both before and after the feature level rises.
func TestReleasedKeysInARepeatWindow(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Continuity, func(t *testing.T, r release) {
		old := r.commands(t)
		r.promised(t, programsWork, dataOpens)
		s := found(t, old, 1, "init", "--auth", "open", "--send-rate", "0")
		page := s.servePage(old)
		ada := s.person(old, "ada")
		ada.parley("signup", "ada")
		ada.parley("room", "create", "ops")
		token := strings.TrimSpace(old.operate(t, "bot", "create", "echo", "--data", s.Dirs[0]))
		old.operate(t, "bot", "set", "echo", "repeat-window", "1h", "--data", s.Dirs[0])
		bot := newBot(t, page, token)
		bot.succeeds("conversations.join", `{"channel":"ops"}`)

		postAll := func() []any {
			root := bot.succeeds("chat.postMessage", `{"channel":"ops","text":"the build runs"}`)["ts"]
			reply := bot.succeeds("chat.postMessage", `{"channel":"ops","thread_ts":%q,"text":"it took a minute"}`,
				root)["ts"]
			alert := bot.succeeds("chat.postMessage",
				`{"channel":"ops","text":"alert","attachments":[{"text":"disk"}]}`)["ts"]
			bot.request(200, "POST", bot.page+"/hooks/"+token, `{"channel":"#ops","text":"by webhook"}`)
			return []any{root, reply, alert}
		}
		first := postAll()
		history := ada.parley("history", "#ops", "--json")
		sameObjects(t, history, `{"t":"notice"} {"body":"the build runs"} {"body":"it took a minute"}
			{"body":"alert\ndisk"} {"body":"by webhook"}`)
		repeats := func(where string) {
			t.Helper()
			if again := postAll(); !slices.Equal(again, first) {
				t.Fatalf("%s, the repeats of %v are %v", where, first, again)
			}
			sameObjects(t, ada.parley("history", "#ops", "--json"), history)
		}
		repeats("at the release")

		s.Stop(0, syscall.SIGKILL)
		bot.page = s.servePage(today)
		repeats("at the release's level")
		today.operate(t, "upgrade", "--data", s.Dirs[0])
		repeats("at today's level")
		bot.succeeds("chat.postMessage", `{"channel":"ops","text":"the build is done"}`)
		sameObjects(t, ada.parley("history", "#ops", "--limit", "1", "--json"), `{"seq":6,"body":"the build is done"}`)
	})
}

// A refresh token from below level 9 stays in provider_link until its next use, also after a release has raised the
// level. Today's server renews it, moves it to provider_token, and goes on asking the provider whether its person may
// stay.
func TestReleasedRefreshTokensFromBelowLevel9(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Continuity, func(t *testing.T, r release) {
		old := r.commands(t)
		r.promised(t, dataOpens)
		earlier := named("0.4").commands(t) // it founds a cluster at level 8
		provider := startTokenRecorder(t)
		s := found(t, earlier, 1, "init").serve(earlier)
		earlier.operate(t, "sso", "set", "--data", s.Dirs[0], "--issuer", provider.Issuer,
			"--client-id", oidctest.ClientID,
			"--client-secret-file", newFile(t, "secret", oidctest.ClientSecret), "--url", "http://localhost",
			"--allow-everybody")
		sam := provider.signIn(t, s, "sam")
		s.Stop(0, syscall.SIGTERM)
		s.serve(old)
		uma := provider.signIn(t, s, "uma")
		old.operate(t, "upgrade", "--data", s.Dirs[0])
		status := proctest.Run(t, old.command(t, "parleyd", "status", "--json", "--data", s.Dirs[0]))
		sameObjects(t, status.Stdout, fmt.Sprintf(`{"feature_level":%d}`, r.Level))
		s.Stop(0, syscall.SIGKILL)

		rowsIn := func(version binaries) string {
			return version.operate(t, "backup", "create", filepath.Join(t.TempDir(), "backup"), "--data", s.Dirs[0])
		}
		rows := rowsIn(old)
		contains(t, rows, " provider_link 2")
		stored := provider.unspent()
		if len(stored) != 2 || strings.Contains(rows, "provider_token") {
			t.Fatalf("the release has %d tokens, want two that have not moved:\n%s", len(stored), rows)
		}

		s.serve(today)
		today.operate(t, "upgrade", "--data", s.Dirs[0])
		today.operate(t, "sso", "set", "--refresh-every", "2s", "--data", s.Dirs[0])
		for _, what := range []string{"the stored tokens", "their replacements"} {
			realnettest.Until(t, "the renewal of "+what, func() bool {
				return len(without(stored, provider.unspent())) == 2
			})
			stored = provider.unspent()
		}
		contains(t, rowsIn(today), " provider_token 2")
		if isSignedOut(t, sam) || isSignedOut(t, uma) {
			t.Fatal("the renewals have signed somebody out")
		}
		provider.Remove("sam")
		realnettest.Until(t, "the end of sam's device", func() bool { return isSignedOut(t, sam) })
		if isSignedOut(t, uma) {
			t.Error("uma is signed out with sam")
		}
	})
}

func isSignedOut(t *testing.T, p *realnettest.Person) bool {
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	reply, err := p.Query(ctx, replica.Whoami{})
	check(t, err)
	return reply.Code == string(session.NoSession)
}

// tokenRecorder is a provider that tells which of its refresh tokens have not been used yet.
type tokenRecorder struct {
	*oidctest.Provider
	mu     sync.Mutex
	tokens []string
}

func startTokenRecorder(t *testing.T) *tokenRecorder {
	p := &tokenRecorder{Provider: oidctest.Start()}
	t.Cleanup(p.Close)
	p.Behave(oidctest.Behavior{Instead: map[string]http.HandlerFunc{oidctest.TokenPath: p.answerAndRecord}})
	return p
}

func (p *tokenRecorder) answerAndRecord(w http.ResponseWriter, r *http.Request) {
	answer := httptest.NewRecorder()
	p.Answer(answer, r)
	var issued struct {
		Token string `json:"refresh_token"`
	}
	_ = json.Unmarshal(answer.Body.Bytes(), &issued) // a refusal has none
	if issued.Token != "" {
		p.mu.Lock()
		p.tokens = append(without(p.tokens, r.Form["refresh_token"]), issued.Token)
		p.mu.Unlock()
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(answer.Code)
	_, _ = answer.Body.WriteTo(w) // the server may have been killed
}

func (p *tokenRecorder) unspent() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.tokens)
}

// signIn adds somebody to the provider, and opens a new account for them at the only server.
func (p *tokenRecorder) signIn(t *testing.T, s *servers, name string) *realnettest.Person {
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	p.Add(name, nil)
	device := realnettest.NewPerson(name, "", s.Addresses)
	t.Cleanup(device.Close)
	device.Secrets.Way = chat.ByProvider
	device.Secrets.Proof = proofFrom(t, p.Provider, s.Dirs[0], name)
	if reply, err := device.Command(ctx, chat.SignIn{}); err != nil || reply.Code != "" {
		t.Fatalf("sign %s in: %q, %v", name, reply.Code, err)
	}
	device.Secrets = wire.Secrets{Device: device.Secrets.Device}
	return device
}
