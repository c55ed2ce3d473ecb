package sample

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"errors"

	"parley/core/chat"
	"parley/realnet/client"
)

// postRecentActivity posts recent activity of every kind for the visitor to find. No user exceeds send-burst, so
// nothing is rate-limited.
func (t *team) postRecentActivity() {
	ada := t.signIn(visitor)
	nora := t.signIn("nora")
	kwame := t.signIn("kwame")
	maxi := t.signIn("maximiliane")
	for _, mark := range t.readMarks {
		ada.do(mark)
	}
	nora.do(chat.SetRoomOption{Room: chat.Where{Name: "#announcements"}, Option: chat.OwnersOnly, On: true})
	nora.do(chat.SetProfile{Parts: chat.ProfileStatus, Status: "🚆 On the train until 10"})

	t.operate(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall", Description: "This week's on-call engineers",
		People: "ada,ben,priya"})
	t.operate(chat.ChangeUserGroup{Op: chat.SetUserGroupManagers, Name: "oncall", MembersManage: true})
	kwame.say("#alerts", "@oncall tiles-2 has filled up three nights in a row. OK if I order a bigger disk?")
	discussRelease(ada, nora, kwame, maxi)
	planWeek(nora, kwame, maxi)

	sketch := maxi.share("#design", "New trail style for the hiking map. @ada is the route easy enough to spot?",
		"trail-map.png", trailMap())
	nora.react("#design", sketch, "😍")

	nora.say(visitor, "Morning! Got ten minutes before planning?")
	nora.share(visitor, "We're a bit over budget on map data.",
		"budget.csv", []byte("item,planned,spent\nservers,12000,9400\nmap data,30000,33100\n"))
	kwame.say(visitor, "Any chance you could cover my on-call shift on Friday? I'll take yours next week.")
	maxi.say("ada,kwame,maximiliane,nora", "Coffee after standup?")
	nora.say("ada,kwame,maximiliane,nora", "Yes please! Save me a seat, my train's running late.")
	for _, p := range []person{ada, nora, kwame, maxi} {
		p.do(chat.Logout{})
		if p.client != nil {
			t.recordError("sign out", p.client.Close())
		}
	}
}

// discussRelease posts a thread, a log file and a code block in #engineering.
func discussRelease(ada, nora, kwame, maxi person) {
	const room = "#engineering"
	kwame.share(room, "Finally caught a download getting stuck at 99%. Here's the log.", "download.log",
		[]byte(downloadLog))
	fix := kwame.say(room, downloadFix)
	nora.react(room, fix, "🙌")
	maxi.react(room, fix, "🙌")
	question := ada.say(room, "Nice catch! Are we still good to ship offline maps on Thursday?")
	kwame.reply(room, question, "I think so. That was the last blocker, and the fix is in review.")
	nora.reply(room, question, "Support is ready, and the help articles go live on Wednesday.")
	maxi.reply(room, question, "Translations came in last night. @ada want to give the German a quick read?")
}

// planWeek posts a pinned plan and a poll in #general.
func planWeek(nora, kwame, maxi person) {
	plan := nora.say(chat.General, weekPlan)
	nora.do(chat.Pin{In: chat.Where{Name: chat.General}, Seq: plan})
	kwame.react(chat.General, plan, "🎉")
	maxi.react(chat.General, plan, "🎉")
	kwame.reply(chat.General, plan, "I'll bring cake on Thursday :cake:")
	maxi.say(chat.General, "Welcome back, @ada! We passed *100,000* downloads while you were away :tada:")
	poll := nora.say(chat.General, lunchPoll)
	nora.react(chat.General, poll, "1️⃣")
	maxi.react(chat.General, poll, "1️⃣")
	kwame.react(chat.General, poll, "3️⃣")
}

// person is a sample user who has signed in.
type person struct {
	*team
	client *client.Client
}

func (t *team) signIn(name string) person {
	var cfg client.Config
	for _, m := range t.home.Members {
		cfg.Servers = append(cfg.Servers, m.Address)
	}
	rand.Read(cfg.Device[:])
	rand.Read(cfg.Secret[:])
	c, err := client.New(cfg)
	t.recordError("connect", err)
	p := person{t, c}
	p.do(chat.Login{Name: name, Token: sha256.Sum256(cfg.Secret[:]), Label: "sample"}, t.password)
	return p
}

// do submits a command and returns the sequence number of the message that it created.
func (p person) do(cmd chat.Command, passwords ...string) uint64 {
	if p.err != nil {
		return 0
	}
	reply, err := p.client.Do(p.ctx, cmd, passwords...)
	if reply.Code != "" {
		err = cmp.Or(err, errors.New(reply.Code))
	}
	p.recordError(chat.InfoOf(cmd).Name, err)
	return reply.Result.Seq
}

func (p person) say(to, text string) uint64 { return p.do(chat.Send{To: to, Body: text}) }

func (p person) reply(to string, root uint64, text string) {
	p.do(chat.Send{To: to, Body: text, ReplyTo: root, Placement: chat.InThread})
}

func (p person) react(in string, seq uint64, emoji string) {
	p.do(chat.React{In: chat.Where{Name: in}, Seq: seq, Emoji: emoji})
}

func (p person) share(to, text, name string, content []byte) uint64 {
	if p.err != nil {
		return 0
	}
	file, err := p.client.Upload(p.ctx,
		client.Upload{Name: name, Size: int64(len(content)), Content: bytes.NewReader(content)})
	p.recordError("upload "+name, err)
	return p.do(client.Attach(chat.Send{To: to, Body: text}, file))
}
