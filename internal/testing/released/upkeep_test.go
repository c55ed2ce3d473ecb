package released

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
)

// peopleOf04 looks at the team of 0.3, as 0.4 has stored it, and at all that 0.4 has added.
func peopleOf04(t *testing.T, s *servers, dir string, who func(home string) person) {
	storedUpkeep(t, s, dir, who)
	storedCodes(t, dir, who, time.Date(2026, 12, 31, 19, 45, 0, 0, time.UTC))
	s.knowsImport(dir, "slack-later.zip", 7, who("home-bob"))
}

// storedUpkeep is storedTeam, with the settings, rooms, ways to sign in and posts that releases have stored since 0.4.
func storedUpkeep(t *testing.T, s *servers, dir string, who func(home string) person) {
	storedTeam(t, s, dir, who)
	s.hasSettings(map[string]string{"team-name": "Müller & Co", "edit": "always", "hide-names": "on",
		"guest-daily-files": "20MiB", "session-max": "365d", "session-idle": "80d",
		"backup-recipient": regexp.MustCompile(`age1\w+`).FindString(textOf(t, dir, "backup.key"))})
	sameObjects(t, today.operate(t, "retention", "--json", "--data", s.Dirs[0]), `{"imported":{"by_date":true}}`)

	// The joiner has used the invite, and so is in #news. Only its owner begins messages there.
	joiner := who("home-joiner")
	sameObjects(t, joiner.parley("room", "info", "news", "--json"), `{"role":"member"}`)
	sameObjects(t, joiner.try("send", "#news", "hello", "--json").Stdout, `{"code":"E_NOT_ALLOWED"}`)
	who("home-ada").parley("send", "#news", "welcome")

	storedBrowser(t, s.page, dir)
	storedPasskey(t, s.page, dir)
	storedCompanyAccounts(t, s)
	storedOffboarding(t, s, dir, who)
	storedWebAPI(t, s.page, dir)
}

// storedOffboarding demands that nothing of lea's lets anybody in, and that her webhook posts for bob.
func storedOffboarding(t *testing.T, s *servers, dir string, who func(home string) person) {
	refused := func(home, code, passwordFile string, args ...string) {
		t.Helper()
		args = append(args, "--json", "--password-file", filepath.Join(dir, passwordFile))
		sameObjects(t, who(home).ends(77, args...).Stdout, fmt.Sprintf(`{"code":%q}`, code))
	}
	who("home-lea").ends(77, "whoami")
	refused("home-lea", "E_SUSPENDED", "pw", "login", "lea")
	refused("home-max", "E_NO_SUCH_INVITE", "pw", "join", lineOf(t, dir, "invite-lea.txt"), "--name", "max")
	bot := newBot(t, s.page, lineOf(t, dir, "bot-lea.txt"))
	sameObjects(t, bot.call("auth.test", `{}`), `{"error":"invalid_auth"}`)

	hook := visitor{t: t, header: http.Header{}}
	if s.storedLevel >= chat.Level13 { // offboarding has paused it
		hook.request(403, "POST", lineOf(t, dir, "hook-lea.txt"), `{"text":"paused"}`)
		who("home-bob").parley("hook", "resume", "builds", "ci")
	}
	hook.request(200, "POST", lineOf(t, dir, "hook-lea.txt"), `{"text":"still green"}`)
	sameObjects(t, who("home-bob").parley("history", "#builds", "--limit", "1", "--json"), `{"body":"still green"}`)
}

// storedWebAPI repeats two posts under their keys, and reads their thread by the ids that the release gave.
func storedWebAPI(t *testing.T, page, dir string) {
	bot := newBot(t, page, lineOf(t, dir, "bot.txt"))
	root := objectsOf(t, textOf(t, dir, "api-post.json"))[0]
	thread := linesOf(t, dir, "expected", "api.json")
	samePost := func(got, want string) {
		t.Helper()
		sameObjects(t, got, fmt.Sprintf(`{"ok":true,"channel":%q,"ts":%q}`,
			root["channel"], objectsOf(t, want)[0]["ts"]))
	}
	bot.header.Set("Idempotency-Key", "begun")
	samePost(bot.call("chat.postMessage", `{"channel":"ops","text":"the build runs"}`), thread[0])
	bot.header.Del("Idempotency-Key")
	const reply = `{"channel":"ops","thread_ts":%q,"client_msg_id":"took","text":"it took a minute"}`
	samePost(bot.call("chat.postMessage", reply, root["ts"]), thread[1])

	want := strings.ReplaceAll(strings.Join(thread, ","), `"body":`, `"text":`)
	got := bot.call("conversations.replies", `{"channel":%q,"ts":%q}`, root["channel"], root["ts"])
	sameObjects(t, got, `{"messages":[`+want+`]}`)
}
