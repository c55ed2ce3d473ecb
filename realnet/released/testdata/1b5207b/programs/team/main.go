// Team uses threads, files, photos, a webhook, a bot, search, choices, offboarding, erasure, reminders, sidebar
// sections, email and withdrawals at the server that runs in DIR: team DIR BOT-DIR.
package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"image"
	"image/png"
	"log"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
	"parley/realnet/bot"
	"parley/realnet/client"
	"parley/realnet/emoji"
	"parley/realnet/photo"
	"parley/realnet/slack"
	"parley/realnet/trust"
)

var (
	ctx, cancel = context.WithTimeout(context.Background(), time.Minute)
	ops         = chat.Where{Name: "#ops"}
)

func main() {
	defer cancel()
	dir := os.Args[1]
	until(func() bool { return realnet.Runs(dir) })
	must(realnet.UpgradeCluster(ctx, dir))
	invite := must(trust.ParseInvitation(must(realnet.ReadKeys(dir)).Invitation(nil).String()))
	cfg := client.Config{Servers: invite.Servers, Keys: trust.NewKeyring(invite.ClusterKeys(), nil), Timeout: time.Minute}
	rand.Read(cfg.Device[:])
	rand.Read(cfg.Secret[:])
	ada := must(client.New(cfg))
	defer ada.Close()
	must(ada.Do(ctx, chat.Signup{Name: "ada"}, "right"))
	must(realnet.Operate(ctx, dir, chat.SetRole{Name: "ada", Admin: true}))
	do(ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: ops})

	root := askBot(ada, invite)
	react(ada, root)
	post(ada)
	for _, m := range ask(ada, replica.History{With: "#ops", Limit: 10}).Thread.Messages {
		fmt.Printf("history: %d %q, reply to %d, program %t\n", m.Seq, m.Text(), m.ReplyTo, m.Program)
		if m.Files != nil {
			must(ada.Download(ctx, client.Download{File: m.Files.List[0].Key(), To: os.Stdout}))
		}
	}
	fmt.Println("thread:", len(ask(ada, replica.History{With: "#ops", Root: root, Limit: 10}).Thread.Messages))

	var picture bytes.Buffer
	must(0, png.Encode(&picture, image.NewGray(image.Rect(0, 0, 40, 40))))
	drawn, name, err := photo.Draw(picture.Bytes())
	do(ada, chat.SetPhoto{File: upload(ada, name, string(must(drawn, err))).ID})
	do(ada, chat.SetNotifyLevel{In: ops, Level: chat.NotifyEverything})
	fmt.Println("notifications:", ask(ada, replica.ShowNotify{}).Notify.Levels[0].Level == chat.NotifyEverything)

	fmt.Println("server:", ada.Server() == invite.Servers[0])
	markUnread(ada, root)
	search(ada, "loud is:thread -here")
	setBot(ada)
	choose(ada)
	offboard(ada, cfg, dir)

	preview := ask(ada, replica.PreviewErasure{Kind: replica.PreviewRoom, Name: "#ops"}).Preview
	do(ada, chat.DeleteRoom{Room: preview.Room, Name: "#ops"})
	fmt.Println("erased:", preview.Messages, len(ask(ada, replica.ListErased{}).Erased.Rooms))
	fmt.Println("slack:", slack.Content{Body: "<@U1> &amp; <https://example.com|this>"}.Text(slack.Names{User: strings.ToLower}, false))

	schedule(ada)
	do(ada, chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall", People: "ada"})
	fmt.Println("user group:", ask(ada, replica.ListUserGroups{}).UserGroups.List[0].Name)
	fmt.Println("emoji:", chat.ValidEmojiName("shipit"), len(ask(ada, replica.ListEmoji{}).Emoji.List))
	fmt.Println("origin:", must(ada.OriginID(ctx)) != "")

	remindAndHold(ada)
	arrangeSidebar(ada)
	do(ada, chat.SetEmail{Address: "ada@example.com", Link: chat.MailLink{Seed: [32]byte{1}, Hash: chat.InviteHash{1}}})
	email := ask(ada, replica.ShowEmail{}).Email
	fmt.Printf("email: %q, relay %t, resets %t\n", email.Pending, email.Available, email.Resets)
	withdraw(ada, cfg)
}

// remindAndHold sets a reminder for every other week, and holds it for review.
func remindAndHold(ada *client.Client) {
	repeat := chat.Repeat{Zone: "UTC", Minute: 9 * 60, Days: chat.WorkDays, Interval: 2, Phase: 1}
	due := repeat.Next(time.Now().Add(time.Hour).UnixMilli(), func(int64) int { return 0 })
	do(ada, chat.Schedule{Kind: chat.Reminder, Due: due, Repeat: repeat, Body: "retro"})
	fmt.Println("newly held:", do(ada, chat.HoldScheduled{}).Discarded)
	item := ask(ada, replica.ListScheduled{}).Scheduled.List[0]
	fmt.Println("reminder:", item.Repeat.Interval, item.State == chat.Held, item.Label == chat.ReviewLabel, item.LastDue == due)
}

func arrangeSidebar(ada *client.Client) {
	do(ada, chat.ChangeSidebar{Op: chat.CreateSection, Name: "Projects", Before: chat.RoomsSection})
	do(ada, chat.ChangeSidebar{Op: chat.CollapseSection, Section: chat.DirectSection})
	for _, section := range ask(ada, replica.ListChoices{}).Choices.Sections {
		fmt.Printf("section: %q, collapsed %t\n", section.Name, section.Collapsed)
	}
}

// withdraw has kim queue two messages while offline, and withdraw the first before connecting.
func withdraw(ada *client.Client, cfg client.Config) {
	rand.Read(cfg.Device[:])
	open := func() *client.Client {
		cfg.Store = must(client.OpenOutbox(os.Args[2]+".outbox", os.Args[2]+".lock", cfg.Device))
		return must(client.New(cfg))
	}
	kim := open()
	must(kim.Do(ctx, chat.Signup{Name: "kim"}, "right"))
	kim.Close()

	network := gatedNetwork{open: make(chan struct{})}
	cfg.Network = network
	kim = open()
	defer kim.Close()
	regretted := kim.Submit(chat.Send{To: "ada", Body: "regretted"})
	kept := kim.Submit(chat.Send{To: "ada", Body: "kept"})
	kim.Start(client.Request{Void: kim.Pending()[0].DSeq, Withdraw: true})
	fmt.Println("pending:", kim.Pending()[0].Withdrawn, kim.Pending()[1].Withdrawn)
	close(network.open)
	fmt.Println("withdrawn:", (<-regretted).Withdrawn, (<-kept).Withdrawn)
	for _, m := range ask(ada, replica.History{With: "kim", Limit: 10}).Thread.Messages {
		fmt.Println("from kim:", m.Text())
	}
}

// gatedNetwork makes no connection until open is closed.
type gatedNetwork struct {
	client.Network
	open chan struct{}
}

func (gatedNetwork) Lookup(ctx context.Context, name string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", name)
}

func (g gatedNetwork) Dial(ctx context.Context, network, address string, _ time.Duration) (net.Conn, error) {
	select {
	case <-g.open:
		return new(net.Dialer).DialContext(ctx, network, address)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// schedule creates a scheduled message, edits it and sends it early.
func schedule(ada *client.Client) {
	do(ada, chat.Schedule{Kind: chat.ScheduledMessage, Due: time.Now().Add(time.Hour).UnixMilli(), To: "echo", Body: "draft"})
	id := ask(ada, replica.ListScheduled{}).Scheduled.List[0].ID
	do(ada, chat.ChangeScheduled{ID: id, Parts: chat.ScheduledText, Body: "final"})
	do(ada, chat.ManageScheduled{ID: id, Op: chat.SendScheduledNow})
	fmt.Println("scheduled:", ask(ada, replica.History{With: "echo", Limit: 1}).Thread.Messages[0].Text())
}

// askBot sends a file to a bot, which answers in a thread with a file. It returns the thread's root.
func askBot(ada *client.Client, invite trust.Invitation) uint64 {
	token, _, err := ada.CreateBot(ctx, "echo")
	must(0, err)
	_, err = bot.Open(ctx, os.Args[2], bot.Config{Server: invite.String()})
	fmt.Println("without a token:", errors.Is(err, bot.ErrLoggedOut))
	echo := must(bot.Open(ctx, os.Args[2], bot.Config{Server: invite.String(), Name: "echo", Token: token}))
	defer echo.Close()
	refused, _ := errors.AsType[*bot.RefusedError](echo.Send(ctx, "nobody", "hello"))
	fmt.Println("refused:", refused.Code)
	do(ada, chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "echo"})
	root := do(ada, client.Attach(chat.Send{To: "#ops", Body: "@echo louder"}, upload(ada, "build.log", "it broke\n"))).Seq
	for m := range echo.Messages(ctx) {
		fmt.Println("the bot hears:", m.From, m.Conversation, m.Text, m.ToMe, m.Files[0].Name)
		var text strings.Builder
		must(0, echo.Download(ctx, m.Files[0], &text))
		m.ReplyInThread("here", must(echo.Upload(ctx, "loud.log", strings.NewReader(strings.ToUpper(text.String())))))
		m.React("eyes")
		must(0, m.Flush())
		break
	}
	return must(root, echo.Err())
}

// react waits for its own reaction on a live feed.
func react(ada *client.Client, root uint64) {
	feed := must(ada.Watch(ctx, client.WatchFrom{Cursor: true, Level: chat.Everyday, Live: true}))
	defer feed.Close()
	do(ada, chat.React{In: ops, Seq: root, Emoji: emoji.Typed(":tada:")})
	for {
		if a := must(feed.Next(ctx)).Activity; a != nil && len(a.Activity.Reactions) == 2 {
			fmt.Println("live:", a.Seq, emoji.Code(a.Activity.Reactions[0].Emoji), emoji.Code(a.Activity.Reactions[1].Emoji))
			return
		}
	}
}

// markUnread moves the mark of a thread forward and back.
func markUnread(ada *client.Client, root uint64) {
	for _, mark := range []chat.MarkThread{{In: ops, Root: root, Seq: root + 1}, {In: ops, Root: root, Seq: root, Back: true}} {
		do(ada, mark)
		threads := ask(ada, replica.ListMessages{Kind: replica.FollowedThreads, Limit: 10}).Found.Hits
		fmt.Println("unread replies:", threads[0].Message.Activity.Unread)
	}
}

// search asks until the index has all of the log.
func search(ada *client.Client, text string) {
	q := must(client.ParseForgivingSearch(text, "ada", time.Now()))
	q.Limit = 10
	q.Partial = true
	var r replica.Reply
	until(func() bool {
		r = ask(ada, q)
		return r.Found.Indexed >= r.Pos.Index && !r.Found.Stopped
	})
	for _, hit := range r.Found.Hits {
		fmt.Printf("found: %s %q, forgiving %t\n", hit.In, hit.Message.Text(), q.Forgiving)
	}
}

func setBot(ada *client.Client) {
	do(ada, chat.SetBotOption{Name: "echo", Option: chat.BotRepeatWindow, Value: chat.BotRepeatWindow.Max()})
	do(ada, chat.SetBotOption{Name: "echo", Option: chat.BotBacklog, Value: 300})
	do(ada, chat.SetBotOption{Name: "echo", Option: chat.BotEditEvents, Value: 1})
	do(ada, chat.SetBotOption{Name: "nobody", Option: chat.BotEditEvents, Value: 1})
	for _, account := range ask(ada, replica.ListAccounts{}).Accounts.Accounts {
		if o := account.Options; account.Name == "echo" {
			fmt.Println("the bot's settings:", o.RepeatSec, o.BacklogSec, o.EditEvents)
		}
	}
}

// receive acknowledges an event by its epoch and number. The next feed then begins behind it.
func receive(ada, lea *client.Client) {
	for _, text := range []string{"first", "second"} {
		do(lea, chat.Send{To: "ada", Body: text})
		feed := must(ada.Watch(ctx, client.WatchFrom{Cursor: true, Level: chat.Everyday}))
		p := must(feed.Next(ctx))
		for p.Message == nil || p.Room != "" {
			feed.AckIn(p.Pos.Epoch, p.Event.N)
			p = must(feed.Next(ctx))
		}
		fmt.Println("received:", p.Message.Text())
		must(0, feed.SettleIn(ctx, p.Pos.Epoch, p.Event.N))
		feed.Close()
	}
}

func choose(ada *client.Client) {
	before := ada.Pos()
	do(ada, chat.SetRoomOption{Room: ops, Option: chat.OwnersOnly, On: true})
	do(ada, chat.SetRoomOption{Room: ops, Option: chat.AutoJoin, On: true})
	do(ada, chat.SetChoice{Key: "only-unread", Value: "1"})
	fmt.Println("choice:", ask(ada, replica.ListChoices{}).Choices.List[0].Key, ada.Pos() != before)
	fmt.Println("factors:", len(ask(ada, replica.ListFactors{}).Factors.List))
}

// offboard has lea make a room and a webhook, which ada then gets.
func offboard(ada *client.Client, cfg client.Config, dir string) {
	rand.Read(cfg.Device[:])
	lea := must(client.New(cfg))
	defer lea.Close()
	must(lea.Do(ctx, chat.Signup{Name: "lea"}, "right"))
	receive(ada, lea)
	do(lea, chat.Send{To: "#ops", Body: "only owners may"})
	builds := chat.Where{Name: "#builds"}
	do(lea, chat.ChangeRoom{Op: chat.CreateRoom, Room: builds})
	do(lea, chat.ChangeRoom{Op: chat.InviteMember, Room: builds, User: "ada"})
	_, _, err := lea.CreateHook(ctx, builds, "ci")
	must(0, err)
	has := must(realnet.ReadBelongings(ctx, dir, "lea"))
	fmt.Println("lea has:", len(has.Rooms), len(has.Hooks), has.Suspended)
	handover := must(realnet.ReadHandover(ctx, dir, "lea", "ada"))
	fmt.Println("ada is in:", handover.WithTo, handover.WithoutTo)
	do(ada, chat.Offboard{Name: "lea", UID: has.UID, To: "ada", Refuse: "lea@example.com"})
	has = ask(ada, replica.ListBelongings{Name: "lea"}).Belongings
	fmt.Println("lea keeps:", len(has.Hooks), has.Suspended)
}

func post(ada *client.Client) {
	token, _, err := ada.CreateHook(ctx, ops, "alerts")
	url := must(ada.AnyStatus(ctx)).Page + "/hooks/" + must(token, err)
	answer := must(http.Post(url, "application/json", strings.NewReader(`{"text":"disk full"}`)))
	defer answer.Body.Close()
	fmt.Println("webhook:", answer.Status)
}

func upload(c *client.Client, name, content string) chat.File {
	return must(c.Upload(ctx, client.Upload{Name: name, Size: int64(len(content)), Content: strings.NewReader(content)}))
}

func do(c *client.Client, cmd chat.Command) chat.Result {
	r := must(c.Do(ctx, cmd))
	fmt.Printf("%T %q\n", cmd, r.Code)
	return r.Result
}

func ask(c *client.Client, q replica.Query) replica.Reply { return must(c.Ask(ctx, q, false)) }

func until(fact func() bool) {
	for tick := time.Tick(10 * time.Millisecond); !fact(); <-tick {
		must(0, ctx.Err())
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return v
}
