package released

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// peopleOf06 checks the team of 0.5 as stored by 0.6, and the features that 0.6 added.
func peopleOf06(t *testing.T, s *servers, dir string, who func(home string) person) {
	storedEveryday(t, s, dir, who, time.Date(2027, 1, 2, 21, 0, 0, 0, time.UTC))
}

// storedEveryday checks what releases have stored since 0.6.
func storedEveryday(t *testing.T, s *servers, dir string, who func(home string) person, codesUsedUntil time.Time) {
	storedContinuity(t, s, dir, who, codesUsedUntil)
	s.hasSettings(map[string]string{"add-emoji": "admins", "max-scheduled": "500", "cluster-scheduled": "150000"})
	wim := who("home-wim")
	ugo := who("home-ugo")
	relay := newBot(t, s.page, lineOf(t, dir, "bot-relay.txt"))
	storedSchedule(t, dir, who("home-tia"), ugo, relay)
	if s.storedLevel >= chat.Level13 { // its backlog of 15 minutes follows the real date
		today.operate(t, "bot", "set", "deaf", "backlog", "all", "--data", s.Dirs[0])
	}
	storedEnvelopes(t, newBot(t, s.page, lineOf(t, dir, "bot-deaf.txt")), ugo)

	// Commands are applied in order, so the withdrawn message would arrive before this one.
	wim.parley("send", "tia", "after the withdrawal")
	if history := wim.parley("history", "tia"); strings.Contains(history, "regretted") {
		t.Errorf("the withdrawn message was delivered:\n%s", history)
	}

	relay.succeeds("chat.postMessage", `{"channel":"duty","text":"<!subteam^%s> wake up"}`,
		lineOf(t, dir, "id-of-oncall.txt"))
	contains(t, wim.parley("mentions"), "@oncall wake up")
	emoji := relay.succeeds("emoji.list", `{}`)["emoji"].(map[string]any)
	if relay.request(200, "GET", emoji["shipit"].(string), "") != textOf(t, dir, "sent", "shipit.png") {
		t.Error("the emoji differs from the uploaded image")
	}

	v := newVisitor(t, s.page)
	v.signsIn("yan", s.company.signInCall(v, "yan"))
	realnettest.Until(t, "the lost domain warning to clear", func() bool { return s.status(today).Health == "ok" })
}

// storedSchedule checks scheduled messages and reminders. They follow the real date, so tia's items are either still
// waiting, in which case the test sends them, or are sent automatically.
func storedSchedule(t *testing.T, dir string, tia, ugo person, relay *visitor) {
	due, err := time.Parse(time.RFC3339, lineOf(t, dir, "far.txt"))
	check(t, err)
	list := func(repeating bool) string {
		lines := slices.Collect(strings.Lines(tia.parley("later", "--json")))
		slices.Sort(lines) // by ID
		return strings.Join(slices.DeleteFunc(lines, func(l string) bool {
			return strings.Contains(l, `"repeat":`) != repeating
		}), "")
	}
	tia.awaitText("was sent late", "history", "tia")
	sameObjects(t, list(true), strings.ReplaceAll(textOf(t, dir, "expected", "repeating.json"), `"conv":null,`, ""))
	if time.Until(due) > realnettest.Patience/2 {
		waiting := textOf(t, dir, "expected", "waiting.json")
		sameObjects(t, list(false), waiting)
		post := objectsOf(t, textOf(t, dir, "api-scheduled.json"))[0]
		sameObjects(t, relay.call("chat.scheduledMessages.list", `{}`), fmt.Sprintf(
			`{"scheduled_messages":[{"id":%q,"post_at":%d,"text":"renew the licence"}]}`,
			post["scheduled_message_id"], due.Unix()))
		for _, item := range objectsOf(t, waiting)[:2] { // the third item clears her status
			tia.parley("later", "send", fmt.Sprint(item["id"]))
		}
	} else {
		tia.awaitText(`"status":""`, "me", "--json")
		tia.awaitText("renew the licence", "history", "#later")
	}
	ugo.parley("room", "join", "later")
	ugo.parley("later", "send", fmt.Sprint(objectsOf(t, textOf(t, dir, "expected", "later-of-ugo.json"))[0]["id"]))
	for text, in := range map[string]string{
		"due in the outage": "#later", "here is the agenda": "#later", "written before leaving": "#later",
		"book the room": "tia",
	} {
		if history := tia.awaitText(text, "history", in, "--json"); strings.Count(history, text) != 1 {
			t.Errorf("want %q once in\n%s", text, history)
		}
	}
	if n := tia.downloadsAll(filepath.Join(dir, "sent"), "#later"); n != 3 {
		t.Errorf("#later has %d files, want 3", n)
	}
}

// awaitText repeats a command until its output contains text, and returns that output.
func (p person) awaitText(text string, args ...string) (out string) {
	p.t.Helper()
	realnettest.Until(p.t, fmt.Sprintf("%q in parley %s", text, strings.Join(args, " ")), func() bool {
		out = p.parley(args...)
		return strings.Contains(out, text)
	})
	return out
}

// storedEnvelopes checks that Socket Mode redelivers the open envelope, but neither the abandoned nor the
// acknowledged one.
func storedEnvelopes(t *testing.T, bot *visitor, sender person) {
	ws := dialSocketMode(t, bot)
	sender.parley("send", "deaf", "a new command")
	frames := readUntil(t, ws, "ignore this for now", "a new command")
	if strings.Contains(frames, "ignore this for good") || strings.Contains(frames, "take this") {
		t.Errorf("a settled envelope was redelivered:\n%s", frames)
	}
}

// Scheduled items that a release held after a restore stay held.
func TestReleasedHeldItems(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level10, func(t *testing.T, r release) {
		dir := r.unpack(t)
		r.takePorts(t)
		r.promisedData(t)
		ugo := newServers(t, []string{filepath.Join(dir, "drill")}, []string{r.address(10)}).serve(today).person(today,
			"ugo")
		ugo.parley("login", "ugo", "--password-file", filepath.Join(dir, "pw"))
		ugo.awaitScheduler("wim")
		sameObjects(t, ugo.parley("later", "--json"), strings.Repeat(`{"state":"held"}`, 3))
		sameObjects(t, ugo.parley("history", "wim", "--json"), `{"body":"scheduler check"}`)
	})
}

// awaitScheduler schedules a message and waits for it. By then the scheduler has handled the user's earlier items.
func (p person) awaitScheduler(to string) {
	p.t.Helper()
	p.scheduleSoon(to, "scheduler check")
	p.awaitText("scheduler check", "history", to)
}

// scheduleSoon schedules a message a few seconds ahead, and retries if that time passes before the server sees it.
func (p person) scheduleSoon(to, text string) {
	p.t.Helper()
	realnettest.Until(p.t, "a message to be scheduled", func() bool {
		return p.try("send", to, "--at", time.Now().Add(3*time.Second).Format(time.RFC3339), text).Code == 0
	})
}
