package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// schedules runs a command of Ada's that must print something scheduled, and gives its ID.
func (p *inProcess) schedules(line, want string) string {
	p.Helper()
	out, _ := p.as("ada", 0, line)
	if !regexp.MustCompile(`^\d+  scheduled  ` + want).MatchString(out) {
		p.Fatalf("parley %s prints\n%swant %s", line, out, want)
	}
	return strings.Fields(out)[0]
}

func (p *inProcess) await(who, line, want string) {
	p.Helper()
	realnettest.Until(p, "parley "+line+" prints "+want, func() bool {
		out, _ := p.as(who, 0, line)
		return strings.Contains(out, want)
	})
}

const anyTime = `\w{3} \d+ \w{3} \d{4} \d\d:\d\d \(.+\)`

// A scheduled message is private until it is sent, and its writer can change it, send it now or cancel it.
func TestSendLater(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	file := filepath.Join(p.dir, "plan.txt")
	ok(t, os.WriteFile(file, []byte("a plan"), 0o600))
	p.as("bob", 0, "send #ops root")
	p.as("bob", 0, "send #ops --thread 2 reply")
	first := p.schedules("send bob --at tomorrow --zone Asia/Kolkata hello",
		`.* 09:00 \(Asia/Kolkata\)  message to bob: hello`)
	p.stdin = "two\nlines\n"
	second := p.schedules("send #ops --thread 3 --at 2h --file "+file+" -",
		anyTime+`  reply to #ops in thread 2: two\n    lines`)
	p.play([]step{
		{"bob", 0, "later", "You have no scheduled messages or reminders."},
		{"bob", exit.NoSuch, "later cancel " + first, "no scheduled item"},
		{"bob", 0, "history ada", "!hello"},
		{"ada", 0, "later --json",
			`\A{"v":1,"t":"scheduled","id":` + second + `,"kind":"message","state":"scheduled","due":"[^"]+",` +
				`"conv":"#ops","reply":2,"thread":2,"body":.*"files":.*\n.*"due":"[^"]+T03:30:00.000Z","conv":"@bob","body":"hello"}\n\z`},
		{"ada", 0, "later edit " + second + " one line", `one line\n.*plan.txt`},
		{"ada", 0, "later move " + second + " mon 2pm --zone UTC", `Mon .* 14:00 \(UTC\)`},
		{"ada", exit.Data, "later move " + second + " every day", "only reminders can repeat"},
		{"ada", exit.Data, "later put-off " + second, "only on your own reminders"},
		{"ada", 0, "later send " + second + " --json", `"state":"sent".*"seq":4`},
		{"bob", 0, "history #ops --thread 2 --json", `"body":"one line\\n\[file: plan.txt\]"`},
		{"ada", exit.NoSuch, "later cancel " + second, "already have been sent"},
		{"ada", 0, "later cancel " + first, "cancelled .*: hello"},
		{"ada", 0, "later", "You have no scheduled messages or reminders."},
	})
}

// An edit adds and removes files, and keeps what it does not name.
func TestEditScheduledFiles(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	a := filepath.Join(p.dir, "a.txt")
	b := filepath.Join(p.dir, "b.txt")
	ok(t, os.WriteFile(a, []byte("one"), 0o600))
	ok(t, os.WriteFile(b, []byte("two"), 0o600))
	id := p.schedules("send bob --at 1h my text", "")
	reminder := p.schedules("remind 1h tea", "")
	p.play([]step{
		{"ada", 0, "later edit " + id + " --file " + a + " --file " + b, `my text\n.*a.txt.*\n.*b.txt`},
		{"ada", exit.NoSuch, "later edit " + id + " --remove-file c.txt", `no attachment "c.txt"`},
		{"ada", exit.Data, "later edit " + reminder + " --file " + a, "only scheduled messages"},
		{"ada", 0, "later edit " + id + " --remove-file a.txt --file " + a + " new", `: new\n.*b.txt.*\n.*a.txt`},
	})
	p.stdin = "\\later edit " + id + " --remove-file b.txt\n\\later edit " + id + " -- --file is text\n"
	p.play([]step{
		{"ada", 0, "", "--file is text"},
		{"ada", 0, "later send " + id, ""},
		{"bob", 0, "history ada --json", `"body":"--file is text\\n\[file: a.txt\]"`},
	})
}

// What people guess from other commands works, and a repeat does not end by a slip.
func TestGuessesAtLater(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	id := p.schedules("remind tomorrow -- may be late", anyTime+"  reminder: may be late")
	p.schedules("send bob --at 1h 1.2.3 is out", anyTime+"  message to bob: 1.2.3 is out")
	p.schedules("remind @ada --at tomorrow 3 eggs", anyTime+"  reminder: 3 eggs")
	daily := p.schedules("remind every day 9:00 pills --zone UTC", "")
	p.play([]step{
		{"ada", 0, "later list", "3 eggs"},
		{"ada", exit.Data, "later move " + daily + " tomorrow 10:00", `"every day at 09:00"`},
		{"ada", 0, "later move " + daily + " every day 10:00 --zone UTC", "every day at 10:00"},
		{"ada", 0, "later send " + id, ""},
		{"ada", exit.NoSuch, "later edit " + id + " new", "already been delivered"},
		{"ada", 0, "later snooze last 20m", "scheduled"},
		{"ada", 0, "later delete " + id, "cancelled"},
	})
}

// A wrong time schedules nothing and sends nothing, and says why.
func TestWrongTimes(t *testing.T) {
	tier.Slow(t)
	newInProcess(t).play([]step{
		{"ada", exit.Data, "send bob --at= hello", "is not a recognised time"},
		{"ada", exit.Data, "send bob --at yesterday hello --json", `"code":"E_BAD_TIME".*is in the past`},
		{"ada", exit.Data, "send bob --at 3/4 hello", `ambiguous(.|\n)*"4 March"`},
		{"ada", exit.Data, "send bob --at 400d hello", "the limit is 366 days"},
		{"ada", exit.Usage, "send bob --at noon --zone Mars/Base hello", "unknown time zone"},
		{"ada", exit.Usage, "send bob --zone UTC hello", "requires --at"},
		{"ada", exit.Usage, "send bob --at 1h --lines", "cannot be combined"},
		{"ada", exit.NoSuch, "send nobody --at 1h hello", "no such user"},
		{"ada", exit.Data, "remind tomorrow 3 eggs", "TIME -- TEXT"},
		{"ada", exit.Data, "remind me to make tea by friday", "TIME -- TEXT"},
		{"ada", exit.Data, "remind in 1h 2 days left", "may belong to the text"},
		{"ada", exit.Data, "remind friday 9:00 IST call", "several time zones"},
		{"ada", exit.Usage, "send bob --at tomorrow 14:00 hello", `use --at "tomorrow 14:00"`},
		{"ada", exit.Usage, "remind --at in 20 minutes tea", `use --at "in 20 minutes"`},
		{"ada", exit.Usage, "remind bob in 20 minutes tea", "write @bob"},
		{"ada", exit.Usage, "later edit 5 --at noon", "parley later move ID TIME"},
		{"ada", exit.Usage, "remind tomorrow", "needs a time and a text"},
		{"ada", exit.Usage, "remind --about bob 1h", "used together"},
		{"ada", exit.Data, "remind --about #ops --message 9 1h", "there is no message 9"},
		{"ada", exit.Usage, "me --until 1h", "not set a status"},
		{"ada", exit.Data, "me --title new --status away --until soon", "is not a recognised time"},
		{"ada", exit.Usage, "later cancel one", "is not a scheduled item's ID"},
		{"ada", exit.Usage, "later move 5", "missing argument"},
		{"ada", 0, "me", "!new|away"},
		{"ada", 0, "later", "You have no scheduled messages or reminders."},
		{"bob", 0, "history ada", "!hello"},
	})
}

// A reminder comes as a message from parley, and can be put off or marked as done. The list quotes only
// what its reader may read.
func TestReminders(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("bob", 0, "send ada the key")
	weekly := p.schedules("remind --room ops every mon and thu 10:00 the stand-up --zone Europe/Berlin",
		`every mon, thu at 10:00, next on .* 10:00 \(Europe/Berlin\)  reminder for #ops: the stand-up`)
	p.schedules("remind --about bob --message last tomorrow", anyTime+`  reminder about message 1 in @bob\n`)
	tea := p.schedules("remind me in 20 minutes tea", anyTime+`  reminder: tea`)
	p.play([]step{
		{"ada", 0, "later --json", `"repeat":{"time":"10:00","zone":"Europe/Berlin","days":\["mon","thu"\]}`},
		{"ada", 0, "later", `in @bob \(bob: "the key"\)`},
		{"bob", 0, "unsend ada 1", ""},
		{"ada", 0, "later --json", "!the key"},
		{"ada", exit.NoSuch, "later done last", "no due reminders"},
		{"ada", 0, "later send " + weekly, ""},
		{"bob", 0, "read", `R\[#ops ada\] Reminder: the stand-up`},
		{"ada", 0, "later send " + tea, ""},
		{"ada", 0, "unread", `@ada`},
		{"ada", 0, "read", `^R\[parley\] Reminder: tea`},
		{"ada", 0, "history ada --json", `"from":"parley".*"body":"Reminder: tea"}`},
		{"ada", 0, "later", `\A` + tea + `  reminded`},
		{"ada", 0, "later put-off last", `^` + tea + `  scheduled`},
		{"ada", 0, "later send " + tea, ""},
		{"ada", 0, "later done last", `^` + tea + `  done`},
		{"ada", 0, "later", "!tea"},
	})
	p.await("ada", "search tea", "R[parley] Reminder: tea")
}

// What cannot be sent at its time keeps its text, and its writer is told. A status ends by itself.
func TestFailedMessageKeepsItsText(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("bob", 0, "room create plans")
	p.as("ada", 0, "room join plans")
	id := p.schedules("send #plans --at 1h my text", "")
	p.as("ada", 0, "room leave plans")
	status := p.schedules("me --status away --until 1h", anyTime+"  end of your status: away")
	p.play([]step{{"bob", 0, "people", "status: away"}})
	for _, id := range []string{id, status} {
		p.moveToNow(id)
	}
	p.await("ada", "history ada", "R[parley] Scheduled message "+id)
	p.play([]step{
		{"ada", 0, "later", `\A` + id + `  failed  .*\(not sent: you are not a member of #plans\): my text\n`},
		{"ada", 0, "later --json", `"state":"failed","last_due":.*"code":"E_NOT_MEMBER"`},
		{"ada", exit.Refused, "later send " + id, "not a member"},
		{"ada", 0, "room join plans", ""},
		{"ada", 0, "later send " + id, ""},
		{"bob", 0, "history #plans", "my text"},
	})
	p.await("ada", "me", "status:\n")
}

// moveToNow gives an item the nearest time that is not past when the cluster gets it, however slow this machine is.
func (p *inProcess) moveToNow(id string) {
	p.wrap = func(l app.Link) app.Link { return soonest{l} }
	p.as("ada", 0, "later move "+id+" 1h")
	p.wrap = func(l app.Link) app.Link { return l }
}

type soonest struct{ app.Link }

func (l soonest) Start(r client.Request) {
	c := r.Command.(chat.ChangeScheduled)
	for ahead := 20 * time.Millisecond; ; ahead *= 2 {
		c.Due = time.Now().Add(ahead).UnixMilli()
		if reply, err := l.Do(context.Background(), c); reply.Code != string(chat.BadTime) {
			r.Done(client.Outcome{Reply: reply, Err: err})
			return
		}
	}
}

// With a key, each run prints the first answer, although "in an hour" would mean another instant by then.
func TestScheduleWithKey(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	file := filepath.Join(p.dir, "plan.txt")
	ok(t, os.WriteFile(file, []byte("a plan"), 0o600))
	for i, line := range []string{"send bob --at %s hello", "send bob --at %s --file " + file, "remind %s tea"} {
		line += fmt.Sprint(" --json --id key", i)
		first, _ := p.as("ada", 0, fmt.Sprintf(line, "1h"))
		if again, _ := p.as("ada", 0, fmt.Sprintf(line, "1h")); again != first {
			t.Errorf("%s prints\n%sand then\n%s", line, first, again)
		}
		p.as("ada", exit.Data, fmt.Sprintf(line, "2h"))
	}
	if list, _ := p.as("ada", 0, "later --json"); strings.Count(list, "\n") != 3 {
		t.Errorf("the list is\n%s", list)
	}
}

// A time can pass while its command waits in the outbox. Then nothing is sent, and whichever command
// comes next shows the text.
func TestTimePassesInTheOutbox(t *testing.T) {
	tier.Slow(t)
	p := startProfiles(t)
	p.run("ada signup ada", 0)
	late := chat.Schedule{Kind: chat.ScheduledMessage, Due: 1, To: "ada", Body: "my text"}
	p.leaveInOutbox("ada", late)
	p.run("ada outbox", 0, "send ada --at 19", "my text")
	p.run("ada outbox retry", exit.Data, "in the past", "my text")
	p.leaveInOutbox("ada", late)
	p.run("ada remind 1h tea", 0, "in the past", "my text")
	late.Due = time.Now().Add(time.Hour).UnixMilli()
	p.leaveInOutbox("ada", late)
	p.run("ada outbox retry", 0, "  scheduled  ", "message to ada: my text")
}

// What was to be scheduled when a session ended is kept, and scheduled once if its writer says so. If its time has
// passed, it stays.
func TestResendScheduleOfEndedSession(t *testing.T) {
	tier.Slow(t)
	p := startProfiles(t)
	p.run("ada signup ada", 0)
	c := chat.Schedule{Kind: chat.ScheduledMessage, Due: time.Now().Add(time.Hour).UnixMilli(),
		To: "ada", Body: "in time"}
	p.leaveInOutbox("ada", chat.Schedule{Kind: chat.Reminder, Due: 1, Body: "too late"}, c)
	_, err := operator.Operate(t.Context(), p.servers.nodes[0].home, chat.EndDevices{Name: "ada", All: true})
	ok(t, err)
	p.run("ada login ada", 0, "unsent: send ada --at", "in time", "too late")
	for range 2 {
		p.run("ada outbox resend", exit.Data, "in the past")
	}
	p.run("ada outbox", 0, "too late")
	if list := p.run("ada later", 0, "in time"); strings.Count(list, "\n") != 1 {
		t.Errorf("the list is\n%s", list)
	}
}

// Line mode has verbs for all of it. \send stays as it is, and so does a line that only sounds like a request.
func TestLaterInLineMode(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("bob", 0, "send #ops root")
	p.stdin = `\send bob --at noon hello
#ops
remind me in 5 minutes tea
\schedule in 1 hour the  first
\schedule @bob in 2 hours -- 3 eggs
\remind me in 3 hours tea
\remind #ops in 4 hours lunch
\remind-about 2 in 5 hours answer
\status-until 6h busy
\thread 2
\schedule 7h a reply
`
	p.as("ada", 0, "")
	p.play([]step{
		{"ada", 0, "later",
			`\A.*message to #ops: the  first\n.*message to bob: 3 eggs\n.*reminder: tea\n.*reminder for #ops: lunch\n` +
				`.*message 2 in #ops \(bob: "root"\): answer\n.*end of your status: busy\n.*in thread 2: a reply\n\z`},
		{"bob", 0, "read", `R\[ada\] --at noon hello\n(.*\n)*.*remind me in 5 minutes tea`},
	})
	id := p.schedules("remind 1h old", "")
	p.stdin = fmt.Sprintf(
		"\\later edit %[1]s new\n\\later send %[1]s\n\\later put-off last 20m\n\\later cancel %[1]s\n", id,
	)
	p.play([]step{{"ada", 0, "", id + `  cancelled .*reminder: new`}})
	p.stdin = "@bob\n\\schedule 1h --file /etc/hostname\n"
	p.play([]step{{"ada", exit.Usage, "", "only at a terminal"}})
}
