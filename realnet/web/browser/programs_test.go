//go:build slow || nightly

package browser

import (
	"crypto/rand"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// shownSecret takes the URL or the token of the dialog, and leaves that with Done.
func (p *tab) shownSecret() string {
	p.t.Helper()
	p.sees("button", "Copy command")
	secret := value[string](p, "all('[name=secret]')[0].value")
	p.sees(".command", secret)
	p.click("Done")
	return secret
}

// postTo sends a payload as curl -d does, and again after a passing refusal.
func postTo(t *testing.T, url, payload string, want int) {
	t.Helper()
	key := rand.Text()
	status := 0
	realnettest.Until(t, "a webhook's answer", func() bool {
		request, err := http.NewRequestWithContext(t.Context(), "POST", url, strings.NewReader(payload))
		check(t, err)
		request.Header = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Idempotency-Key": {key}}
		answer, err := http.DefaultClient.Do(request)
		check(t, err)
		defer answer.Body.Close()
		_, _ = io.Copy(io.Discard, answer.Body)
		status = answer.StatusCode
		return status != http.StatusServiceUnavailable
	})
	if status != want {
		t.Fatalf("%s is answered with %d, want %d", payload, status, want)
	}
}

// hasAuthors waits until the headers of the conversation name these. A program's mark is written as [bot].
func (p *tab) hasAuthors(want string) {
	p.t.Helper()
	p.until(`all('article header .person').map((e) => [...e.children].map((c) => c.matches('.bot') ? '[bot]' : c.textContent.trim()).join(' ')).join() === $[0]`, want)
}

// An owner makes a webhook. Its messages have a mark that a person cannot get, and it is not taken for the account of
// its name. An administrator revokes it, and the owner another.
func TestWebhooks(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	namesake := c.named("alerts", "Alice Lerts")
	mimic := c.named("eve", "alerts bot")
	bob := open(t, c.url).signUp("bob")
	bob.clicks("Find or create a room", "Create a room")
	bob.submit("name", "ops")
	bob.sees("#title", "#ops")
	bob.clicks("Details", "Manage webhooks", "New webhook")
	bob.submit("name", "no spaces")
	bob.sees(".error", "not valid")
	bob.submit("name", "alerts")
	url := bob.shownSecret()
	if !regexp.MustCompile(`^http://[^/]+/hooks/[a-z2-7]{32}$`).MatchString(url) {
		t.Errorf("the URL is %s", url)
	}
	bob.sees(".hooks", "never used")
	bob.look("hook-list")
	bob.clicks("New webhook", "Create webhook")
	second := bob.shownSecret()
	bob.until("texts('.hooks b').join() === 'alerts,webhook'")
	bob.until("!JSON.stringify([localStorage, sessionStorage, document.body.innerHTML]).includes($[0])",
		url[len(url)-32:])
	bob.clicks("Revoke webhook", "Revoke")
	bob.until("texts('.hooks b').join() === 'alerts'")
	bob.click("Close")
	postTo(t, second, `{"text":"revoked"}`, http.StatusNotFound)

	postTo(t, url, `{}`, http.StatusBadRequest)
	postTo(t, url, `{"text":"one"}`, http.StatusOK)
	postTo(t, url, `{"text":"two"}`, http.StatusOK)
	for _, p := range []person{namesake, mimic} {
		p.do(chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{Name: "#ops"}})
		p.say("#ops", "a person")
	}
	bob.hasAuthors("alerts [bot],alerts [bot],Alice Lerts,alerts bot @eve")
	bob.until("all('header > button.author').length === 2")

	ada.clicks("Administration", "Webhooks")
	ada.lists("alerts in #ops")
	ada.sees(".entries small", "last used")
	ada.sees(".entries small", "no_text")
	ada.clicks("Revoke alerts", "Revoke")
	ada.sees(".hint", "0 webhooks")
	postTo(t, url, `{"text":"revoked"}`, http.StatusNotFound)
}

// An administrator makes a bot, replaces its token and revokes that. The bot is marked in lists, on its
// card and at its messages.
func TestBots(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	ada.clicks("Administration", "Create a bot")
	ada.submit("name", "deploy")
	hooks := strings.TrimSuffix(c.pageOf(1), "/") + "/hooks/"
	first := ada.shownSecret()
	ada.lists("ada", "deploy bot")
	ada.clicks("deploy bot", "New token", "Create token")
	second := ada.shownSecret()
	postTo(t, hooks+first, `{"channel":"@ada","text":"replaced"}`, http.StatusNotFound)
	postTo(t, hooks+second, `{"channel":"@ada","text":"deployed"}`, http.StatusOK)
	ada.sees("#people a", "deploy") // it has the same words as the row
	ada.clickAmong("button.row", "deploy bot")
	ada.clicks("Revoke token", "Revoke")
	ada.sees(".row .tag", "No token")
	postTo(t, hooks+second, `{"channel":"@ada","text":"revoked"}`, http.StatusNotFound)

	ada.clickAmong("#people a", "deploy (bot)")
	ada.shows("deployed")
	ada.hasAuthors("deploy [bot]")
	ada.clickAmong("button.author", "deploy")
	ada.sees(".profile", "Bot")
	ada.clicks("Close", "Directory")
	ada.write("[name=name]", "bots")
	ada.until("texts('.people .person').join() === 'deploy bot'")
}

// An administrator sees why a bot fails, and changes its settings.
func TestBotRefusalAndSettings(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	ada.clicks("Administration", "Create a bot")
	ada.submit("name", "deploy")
	hook := strings.TrimSuffix(c.pageOf(1), "/") + "/hooks/" + ada.shownSecret()
	postTo(t, hook, `{"channel":"#general","text":"lost"}`, http.StatusForbidden)
	ada.sees("button.row", "last error: not_in_channel")
	ada.clickAmong("button.row", "deploy bot")
	ada.sees("dialog p", "for webhook in #general")
	ada.clicks("Bot settings")
	ada.clickAmong("dialog label", "Mentions of the bot")
	ada.clickAmong("dialog label", "indefinitely")
	ada.look("bot-settings")
	ada.submit("repeat", "600")
	ada.until("!document.querySelector('dialog[open]')")
	for _, text := range []string{"one", "one", "two"} {
		payload := strings.NewReader(`{"channel":"@ada","text":"` + text + `"}`)
		answer, err := http.Post(hook, "application/json", payload) // postTo would give each its own key
		check(t, err)
		check(t, answer.Body.Close())
	}
	ada.clickAmong("#people a", "deploy (bot)")
	ada.shows("one", "two")
	ada.clicks("Administration")
	ada.clickAmong("button.row", "deploy bot")
	ada.clicks("Bot settings")
	ada.until("document.querySelector('dialog[open] [name=forever]')?.checked")
	ada.until("[...document.querySelectorAll('dialog [type=checkbox]:not(:checked)')].map((c) => c.name).join() === $[0]",
		"edits,app_mention,reaction_added,reaction_removed")
}

// Replacing a bot's token holds its scheduled messages by default, and shows that with the new token.
func TestNewTokenHoldsScheduledMessages(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	ada.clicks("Administration", "Create a bot")
	ada.submit("name", "deploy")
	deploy := c.signIn(chat.Login{Name: "deploy"}, ada.shownSecret())
	due := time.Now().Add(time.Hour).UnixMilli()
	deploy.do(chat.Schedule{Kind: chat.ScheduledMessage, Due: due, To: "ada", Body: "deployed"})

	ada.clickAmong("button.row", "deploy bot")
	ada.click("New token")
	ada.sees(".consequences", "1 scheduled item will be held for review")
	ada.sees("dialog label", "Keep these working")
	ada.look("hold-token")
	ada.click("Create token")
	ada.sees(".consequences", "1 scheduled item is held for review")
	ada.shownSecret()
}
