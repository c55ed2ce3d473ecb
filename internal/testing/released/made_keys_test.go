package released

import (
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
	"parley/core/row"
	"parley/core/store"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A bot has posted without idempotency keys at a released server. Today's server derives the same keys from the same
// posts, before and after the feature level rises, so a retry within the bot's repeat window is recognised.
func TestReleasedKeysInARepeatWindow(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level9, func(t *testing.T, r release) {
		s := r.made(t, "derived-keys", 26350, createDerivedKeys)
		stored := s.derivedKeySums()
		if len(stored) != 5 { // conversations.join has a key too
			t.Fatalf("the release has stored the keys %q, want five", stored)
		}
		bot := newBot(t, s.servePage(today), saved[string](s, "token"))
		for _, level := range []string{"the release's level", "today's level"} {
			postWithoutKeys(bot, saved[string](s, "root"))
			if got := s.derivedKeySums(); !slices.Equal(got, stored) {
				t.Fatalf("at %s, the same posts have the keys %q, want %q", level, got, stored)
			}
			s.operate(today, "upgrade")
		}
		bot.succeeds("chat.postMessage", `{"channel":"ops","text":"the build is done"}`)
		if added := without(s.derivedKeySums(), stored); len(added) != 1 {
			t.Errorf("a new post has added the keys %q, want one", added)
		}
	})
}

func createDerivedKeys(t *testing.T, s site, old binaries) {
	s.create(old, "--auth", "open", "--send-rate", "0")
	page := s.servePage(old)
	ada := s.user(old, "ada")
	ada.parley("signup", "ada")
	ada.parley("room", "create", "ops")
	token := strings.TrimSpace(s.operate(old, "bot", "create", "echo"))
	s.operate(old, "bot", "set", "echo", "repeat-window", "1h")
	bot := newBot(t, page, token)
	bot.succeeds("conversations.join", `{"channel":"ops"}`)
	root := bot.succeeds("chat.postMessage", `{"channel":"ops","text":"the build runs"}`)["ts"].(string)
	postWithoutKeys(bot, root)
	sameObjects(t, ada.parley("history", "#ops", "--json"), `{"t":"notice"} {"t":"notice"} {"body":"the build runs"}
		{"body":"it took a minute"} {"body":"alert\ndisk"} {"body":"by webhook"}`)
	s.save("token", token)
	s.save("root", root)
}

func postWithoutKeys(bot *visitor, root string) {
	bot.succeeds("chat.postMessage", `{"channel":"ops","text":"the build runs"}`)
	bot.succeeds("chat.postMessage", `{"channel":"ops","thread_ts":%q,"text":"it took a minute"}`, root)
	bot.succeeds("chat.postMessage", `{"channel":"ops","text":"alert","attachments":[{"text":"disk"}]}`)
	token := strings.TrimPrefix(bot.header.Get("Authorization"), "Bearer ")
	bot.request(200, "POST", bot.page+"/hooks/"+token, `{"channel":"#ops","text":"by webhook"}`)
}

// derivedKeySums returns the distinct parts of the stored keys that depend on the message, as chat.DeriveIdempotencyKey
// describes. The repeat window follows the real date, so the test can't observe it on archived posts.
func (s site) derivedKeySums() (sums []string) {
	dir := s.t.TempDir()
	s.operate(today, "backup", "create", filepath.Join(dir, "backup.parley"))
	b := readBackup(s.t, dir)
	check(s.t, store.ReadSnapshot(b.Snapshot, b.Load, store.Catalogue(), func(r row.Row) error {
		if r.Table.Name == "post" {
			sums = append(sums, fmt.Sprintf("%.6x", r.Values[len(r.Values)-1].Str))
		}
		return nil
	}))
	slices.Sort(sums)
	return slices.Compact(sums)
}

// A refresh token from below level 9 stays in provider_link until its next use, also after a release has raised the
// level. Today's server renews it, moves it to provider_token, and continues to ask the provider about its user.
func TestReleasedRefreshTokensFromBelowLevel9(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level9, func(t *testing.T, r release) {
		s := r.made(t, "old-refresh-tokens", 26360, createOldRefreshTokens)
		provider := s.startTokenRecorder()
		stored := provider.unspent()
		s.serveUpgraded()
		s.operate(today, "sso", "set", "--refresh-every", "2s")
		for _, what := range []string{"the stored tokens", "their replacements"} {
			realnettest.Until(t, "the renewal of "+what, func() bool {
				return len(without(stored, provider.unspent())) == 2
			})
			stored = provider.unspent()
		}
		contains(t, s.rowCounts(today), " provider_token 2")
		if !s.isSignedIn("sam") || !s.isSignedIn("uma") {
			t.Fatal("the renewals have signed somebody out")
		}
		provider.Remove("sam")
		realnettest.Until(t, "sam to be signed out", func() bool { return !s.isSignedIn("sam") })
		if !s.isSignedIn("uma") {
			t.Error("uma is signed out with sam")
		}
	})
}

// createOldRefreshTokens starts from the archive of 0.8, because later releases don't serve below level 9. The provider
// is not running, so the release can't renew the tokens.
func createOldRefreshTokens(t *testing.T, s site, old binaries) {
	named("0.8").ExtractMade(t, "old-refresh-tokens", s.dir)
	s.serve(old)
	s.operate(old, "upgrade")
	s.Stop(0, syscall.SIGKILL)
	contains(t, s.rowCounts(old), " provider_link 2,", " provider_token 0,")
}

func (s site) isSignedIn(name string) bool {
	return strings.Contains(s.operate(today, "user", "devices", name, "--json"), `"label":"browser"`)
}

// tokenRecorder is a provider that knows which of its refresh tokens have not been used yet.
type tokenRecorder struct {
	*oidctest.Provider
	mu     sync.Mutex
	tokens []string
}

// startTokenRecorder runs a provider that accepts the archived tokens.
func (s site) startTokenRecorder() *tokenRecorder {
	p := &tokenRecorder{Provider: oidctest.Start()}
	s.t.Cleanup(p.Close)
	for name, token := range saved[map[string]string](s, "tokens") {
		p.Add(name, nil)
		p.Adopt(token, name, name)
		p.tokens = append(p.tokens, token)
	}
	p.Issuer = s.serveService(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == oidctest.TokenPath {
			p.answerAndRecord(w, r)
		} else {
			p.ServeDefault(w, r)
		}
	}))
	return p
}

func (p *tokenRecorder) answerAndRecord(w http.ResponseWriter, r *http.Request) {
	answer := httptest.NewRecorder()
	p.ServeDefault(answer, r)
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
