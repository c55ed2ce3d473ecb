package sample

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"image"
	"image/color"
	"image/draw"
	"image/png"

	"parley/core/chat"
	"parley/realnet/client"
)

// writeMorning posts recent activity of every kind for the visitor to find. No user exceeds send-burst, so nothing is
// rate-limited.
func (t *team) writeMorning() {
	ada := t.signIn(visitor)
	nora := t.signIn("nora")
	kwame := t.signIn("kwame")
	maxi := t.signIn("maximiliane")
	for _, mark := range t.marks {
		ada.do(mark)
	}
	nora.do(chat.SetRoomOption{Room: chat.Where{Name: "#announcements"}, Option: chat.OwnersOnly, On: true})
	nora.do(chat.SetProfile{Parts: chat.ProfileStatus, Status: "🚆 On the train until ten"})

	question := ada.say("#engineering", "Can we ship offline maps on Thursday? What is still open?")
	kwame.reply("#engineering", question, "Only the download that stops at 99%. I have a fix in review.")
	maxi.reply("#engineering", question,
		"The translations came in last night. @ada do you want to read the German ones?")
	kwame.share("#engineering", "The log of the failed download, for the curious.", "download.log", []byte(downloadLog))
	t.operate(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall", Description: "Answers the pager",
		People: "ada,ben,priya"})
	t.operate(chat.ChangeUserGroup{Op: chat.SetUserGroupManagers, Name: "oncall", MembersManage: true})
	kwame.say("#alerts", "@oncall the disk of tiles-2 fills up every night. May I order a larger one?")
	maxi.share("#design", "Downloads per week, since the new button. @ada is this clear enough for the board?",
		"downloads.png", chart())

	plan := nora.say(chat.General, weekPlan)
	in := chat.Where{Name: chat.General}
	nora.do(chat.Pin{In: in, Seq: plan})
	kwame.do(chat.React{In: in, Seq: plan, Emoji: "🎉"})
	maxi.do(chat.React{In: in, Seq: plan, Emoji: "🎉"})
	kwame.reply(chat.General, plan, "I will bring cake on Thursday.")
	maxi.say(chat.General, "Welcome back, @ada! We passed *100,000* downloads while you were away :tada:")

	nora.say(visitor, "Good morning! Do you have ten minutes before the planning?")
	nora.share(visitor, "It is about these numbers.",
		"budget.csv", []byte("item,planned,spent\nservers,12000,9400\nmap data,30000,33100\n"))
	kwame.say(visitor, "Could you take my on-call shift on Friday? I would take yours next week.")
	maxi.say("ada,kwame,maximiliane,nora", "Lunch at half past twelve?")
	nora.say("ada,kwame,maximiliane,nora", "Yes. The noodle place has opened again.")
	for _, p := range []person{ada, nora, kwame, maxi} {
		p.do(chat.Logout{})
		if p.client != nil {
			t.check("sign out", p.client.Close())
		}
	}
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
	t.check("connect", err)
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
	p.check(chat.InfoOf(cmd).Name, err)
	return reply.Result.Seq
}

func (p person) say(to, text string) uint64 { return p.do(chat.Send{To: to, Body: text}) }

func (p person) reply(to string, root uint64, text string) {
	p.do(chat.Send{To: to, Body: text, ReplyTo: root, Placement: chat.InThread})
}

func (p person) share(to, text, name string, content []byte) {
	if p.err == nil {
		file, err := p.client.Upload(p.ctx,
			client.Upload{Name: name, Size: int64(len(content)), Content: bytes.NewReader(content)})
		p.check("upload "+name, err)
		p.do(client.Attach(chat.Send{To: to, Body: text}, file))
	}
}

// chart draws a bar chart as a PNG.
func chart() []byte {
	bar := color.RGBA{R: 0x3b, G: 0x6e, B: 0xc4, A: 0xff}
	picture := image.NewPaletted(image.Rect(0, 0, 520, 260), color.Palette{color.Gray{Y: 0xf4}, bar})
	for i, height := range []int{50, 62, 55, 70, 128, 160, 184, 210} {
		draw.Draw(picture, image.Rect(30+60*i, 236-height, 70+60*i, 236), image.NewUniform(bar),
			image.Point{}, draw.Src)
	}
	var b bytes.Buffer
	_ = png.Encode(&b, picture) // writing to a buffer cannot fail
	return b.Bytes()
}
