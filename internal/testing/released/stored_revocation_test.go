package released

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/pushtest"
	"parley/internal/testing/tier"
)

// peopleOf09 checks the team of 0.8 as stored by 0.9, and the features that 0.9 added.
func peopleOf09(t *testing.T, s *servers, dir string, who func(home string) person) {
	sameObjects(t, who("home-cleo").parley("unread", "--json"), textOf(t, dir, "expected", "unread.json"))
	storedOversight(t, s, dir, who, time.Date(2027, 1, 10, 2, 25, 0, 0, time.UTC))
	storedKeywords(t, who)
	storedAdmissions(t, dir, who)
	storedPauses(t, s.page, dir, who)

	// eli's own device confirmed her address, so changing her password there keeps the address.
	eli := who("home-eli")
	eli.parley("passwd", "--password-file", newFile(t, "passwords", lineOf(t, dir, "pw")+"\nbattery staple\n"))
	sameObjects(t, eli.parley("email", "--json"), `{"address":"eli@example.com"}`)
	sameObjects(t, who("home-cal2").parley("whoami", "--json"), `{"name":"cal"}`)
}

// storedKeywords checks that a stored keyword counts as a mention, and that a removed one doesn't.
func storedKeywords(t *testing.T, who func(home string) person) {
	const text = "who is on call for the rocket"
	who("home-dee").parley("send", "#launch", text)
	contains(t, who("home-abe").parley("mentions"), text)
	if mentions := who("home-cal").parley("mentions"); strings.Contains(mentions, text) {
		t.Errorf("a removed keyword mentions cal:\n%s", mentions)
	}
	if unread := who("home-abe").parley("unread", "#vault"); !strings.Contains(unread, "you were added") {
		t.Errorf("#vault is not new to abe:\n%s", unread)
	}
}

// storedAdmissions checks shared and single invites, released and reserved names, and a guest's inviter.
func storedAdmissions(t *testing.T, dir string, who func(home string) person) {
	join := func(name, invite string, code int) string {
		return who("new-"+name).ends(code, "join", lineOf(t, dir, invite), "--name", name, "--json",
			"--password-file", filepath.Join(dir, "pw")).Stdout
	}
	sameObjects(t, join("ned", "invite-shared.txt", 73), `{"code":"E_NAME_TAKEN"}`)
	join("mo", "invite-shared.txt", 0)
	who("home-bea").parley("user", "suspend", "mo")
	sameObjects(t, join("outsider", "invite-shared.txt", 77), `{"code":"E_NO_SUCH_INVITE"}`)
	join("invitee", "invite-rooms.txt", 0)
	contains(t, who("new-invitee").parley("room", "list", "--mine"), "#launch", "#vault")

	hank := who("home-hank")
	hank.parley("send", "bea", "hello")
	hank.ends(67, "send", "abe", "hello")
}

// storedPauses checks that paused webhooks and bots stay paused, and continue with their old tokens when resumed.
func storedPauses(t *testing.T, page, dir string, who func(home string) person) {
	post := func(status int, name string) {
		t.Helper()
		newVisitor(t, page).request(status, "POST", lineOf(t, dir, "hook-"+name+".txt"), `{"text":"a post"}`)
	}
	works := func(name string, want bool) {
		t.Helper()
		post(map[bool]int{true: 200, false: 403}[want], name)
		sameObjects(t, newBot(t, page, lineOf(t, dir, "bot-"+name+".txt")).call("auth.test", `{}`),
			fmt.Sprintf(`{"ok":%t}`, want))
	}
	abe := who("home-abe")
	bea := who("home-bea")
	works("resumed", true)
	works("fay", false)
	bea.parley("user", "resume", "fay")
	works("fay", true)
	works("eda", false)
	abe.parley("hook", "resume", "launch", "by-eda")
	bea.parley("bot", "resume", "bot-of-eda")
	works("eda", true)
	post(404, "replaced")

	gitHub := visitor{t: t, header: http.Header{"X-Github-Event": {"ping"}, "X-Github-Delivery": {"first"}}}
	gitHub.request(200, "POST", lineOf(t, dir, "hook-taken.txt"), textOf(t, dir, "github-ping.json"))
	if history := abe.parley("history", "#launch", "--limit", "0"); strings.Count(history, "GitHub is connected") != 1 {
		t.Errorf("want the delivery once in\n%s", history)
	}
	post(200, "taken")
	long := strings.TrimSuffix(textOf(t, dir, "sent", "message.txt"), "\n") // the archive has the post without it
	check(t, os.WriteFile(filepath.Join(dir, "sent", "message.txt"), []byte(long), 0o600))
	if n := abe.downloadsAll(filepath.Join(dir, "sent"), "#launch"); n != 2 {
		t.Errorf("#launch has %d files, want the long post and the minutes", n)
	}
}

// The clicks and the slash command that were open when a release was killed never reach the bot, and each user is told
// once. The bot gets the reaction that it missed, and new clicks with their stored values.
func TestReleasedInteractions(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level13, func(t *testing.T, r release) {
		dir := r.unpack(t)
		s := r.storedServers(t, dir)
		r.promisedData(t)
		s.startAll(today)
		s.level(today, 3)
		deploy := newBot(t, s.page, lineOf(t, dir, "bot-deploy.txt"))
		layout := objectsOf(t, textOf(t, dir, "expected", "blocks.json"))[0]
		sameObjects(t,
			deploy.call("conversations.history", `{"channel":"launch","latest":%q,"inclusive":true,"limit":1}`, layout["ts"]),
			fmt.Sprintf(`{"messages":[{"ts":%q,"blocks":%s}]}`, layout["ts"], layout["blocks"]))

		today.operate(t, "bot", "set", "deploy", "backlog", "all", "--data", s.Dirs[0])
		ws := dialSocketMode(t, deploy)
		frames := readUntil(t, ws, `"reaction":"rocket"`)
		s.storedPerson(dir, "home-cal").parley("click", "#launch", "15", "Deny", "--yes")
		frames += readUntil(t, ws, `"block_actions"`)
		if strings.Contains(frames, "slash_commands") {
			t.Errorf("the stored slash command has reached the bot:\n%s", frames)
		}
		sameObjects(t, frames[strings.LastIndex(frames, "\n"):], `{"payload":{"actions":[{"value":"deny v2"}]}}`)

		for name, notice := range map[string]string{
			"abe": "Your click in #launch did not reach deploy",
			"cal": "Your command /deploy in #launch did not reach deploy",
			"dee": "deploy did not answer your click in #launch",
		} {
			notices := s.storedPerson(dir, "home-"+name).awaitText(notice, "history", name)
			if strings.Count(notices, notice) != 1 {
				t.Errorf("want %q once in\n%s", notice, notices)
			}
		}
	})
}

// The notifications that were waiting in a release's main archive are sent with the cluster's key.
func TestReleasedWaitingNotifications(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level13, func(t *testing.T, r release) {
		dir := r.unpack(t)
		s := r.storedServers(t, dir)
		r.promisedData(t)
		service := pushtest.StartAt(t, r.address(19))
		var devices []*pushtest.Device
		for _, name := range []string{"abe", "cal"} {
			device := saved[pushtest.SavedDevice](site{t: t, dir: dir}, "push-"+name)
			device.Path = "/push/" + name
			devices = append(devices, service.Restore(device))
		}
		s.startAll(today)
		s.level(today, 3)
		today.operate(t, "set", "push-delay", "1s", "--data", s.Dirs[0])
		for _, device := range devices {
			contains(t, device.Next(t).Payload, `"navigate":"`+s.page)
		}
	})
}

// A room is told once about a guest who signed up just before a release's backup.
func TestReleasedArrivalAfterRestore(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level13, func(t *testing.T, r release) {
		b := continuousBackups{t, r.unpack(t)}
		r.takePorts(t) // the backup names the stored provider's and relay's addresses
		r.promisedData(t)
		const notice = "added gwen"
		history := b.restore("arrival.parley", "bea").awaitText(notice, "history", "#vault")
		if strings.Count(history, notice) != 1 {
			t.Errorf("want %q once in\n%s", notice, history)
		}
	})
}
