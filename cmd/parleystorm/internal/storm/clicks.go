//go:build linux && (slow || nightly)

package storm

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"parley/cmd/parleystorm/internal/socketbot"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// The approver clicks the Socket Mode bot's buttons, and socketbot.ClickLedger checks what becomes of each click. Bots
// can't click, so the approver is a guest, whom the recorded history doesn't show either.

const (
	approverName  = "approver"
	approvalsRoom = "#robot-approvals"

	maxApproverThinking = 80 * time.Millisecond
	maxDoubleClickGap   = 300 * time.Millisecond
)

var approvals = chat.Where{Name: approvalsRoom}

// signUpApprover also has the boss create the room for the buttons.
func (b *bots) signUpApprover() error {
	invite, err := b.c.operate(b.c.members()[0], "", "invite", "--guest")
	if err != nil {
		return err
	}
	code, err := codeOf(invite)
	if err != nil {
		return err
	}
	if b.approver, err = b.c.team.newPerson(approverName, *b.c.team.keys.Load(), nil); err != nil {
		return err
	}
	b.approver.random = rand.New(rand.NewPCG(b.c.Seed, 'a'))
	secret := secretOf(approverName)
	signup := chat.Signup{Name: approverName, Token: sha256.Sum256(secret[:])}
	if r := b.approver.request(client.Request{Command: signup, Invite: code}); r.Code != "" {
		return fmt.Errorf("%s: the signup is rejected with %s", approverName, r.Code)
	}
	return b.bossDoes(
		client.Request{Command: chat.ChangeRoom{Op: chat.CreateRoom, Room: approvals, Private: true}},
		client.Request{Command: chat.ChangeRoom{Op: chat.InviteMember, Room: approvals, User: approverName}},
		client.Request{Command: chat.ChangeRoom{Op: chat.InviteMember, Room: approvals, User: botName}},
	)
}

// approve is the approver's workload. It clicks each button of a message, and then has the bot post another.
func (b *bots) approve() {
	var m *chat.Message
	var err error
	for clicks := 0; err == nil && b.think(b.approver.random, maxApproverThinking); clicks++ {
		button := clicks % socketbot.ButtonsPerMessage
		if button == 0 {
			m, err = b.postButtons(clicks + 1)
		}
		if err == nil {
			err = b.click(chat.Interact{In: approvals, Seq: m.Seq, Version: m.Version(), Button: uint64(button)})
		}
	}
	b.fail(err)
}

func (b *bots) postButtons(first int) (*chat.Message, error) {
	if err := b.bot.PostButtons(approvalsRoom, first); err != nil {
		return nil, err
	}
	r := b.approver.request(client.Request{Query: replica.History{With: approvalsRoom, Latest: true, Limit: 1}})
	if r.Thread == nil || len(r.Thread.Messages) != 1 || len(r.Thread.Messages[0].Buttons()) != socketbot.ButtonsPerMessage {
		return nil, fmt.Errorf("the newest message in %s lacks its buttons: %s %+v", approvalsRoom, r.Code, r.Thread)
	}
	return &r.Thread.Messages[0], nil
}

// click sends a click, and one time in three a second one. The client retries both through any failover.
func (b *bots) click(cmd chat.Interact) error {
	cmd.Date = time.Now().UnixMilli()
	var number int
	b.note(func(l *socketbot.Ledger) { number = l.Clicks.Clicked(time.Now()) })
	waits := []func() replica.Reply{b.approver.start(client.Request{Command: cmd})}
	if random := b.approver.random; random.IntN(3) == 0 {
		gap := between(random, time.Millisecond, maxDoubleClickGap)
		if b.approver.sleep(gap) {
			cmd.Date += gap.Milliseconds() // not the current time, because a restore may have held back the first click
			waits = append(waits, b.approver.start(client.Request{Command: cmd}))
		}
	}
	var err error
	for _, wait := range waits {
		switch r := wait(); {
		case r.Code == "" && r.Result.Sent:
			err = errors.Join(err, b.bot.Note(func(l *socketbot.Ledger) error { return l.Clicks.Accepted(number) }))
		case r.Code == "":
			b.count("double-click")
		case r.Code == string(chat.InteractionExpired): // by a long outage or a wrong clock
			b.count("click-expired")
		case r.Code != string(chat.TooManyInteractions):
			b.approver.failf("click %d is rejected with %s", number, r.Code)
		}
	}
	return err
}

func (b *bots) arrivedClicks() (n int) {
	b.note(func(l *socketbot.Ledger) { n = l.Clicks.Arrivals() })
	return n
}

// compareNotices waits until the approver must have been told of every failed click, and checks the notices. No click
// or fault may have happened after the time since.
func (b *bots) compareNotices(since time.Time) error {
	b.approver.sleep(time.Until(since.Add(socketbot.ToldWithin)))
	notices, err := b.approver.wholeHistory(approverName)
	if err != nil {
		return err
	}
	var dropped, unanswered int
	for _, m := range notices {
		dropped += strings.Count(m.Body, "will not run")
		unanswered += strings.Count(m.Body, "did not answer")
		unanswered += strings.Count(m.Body, "won't get it again") // it was pending in a restored backup
	}
	if dropped > 0 {
		b.count("click-dropped")
	}
	b.c.printStat("clicks", "%d reached the bot; the user was told of %d dropped and %d unanswered",
		b.arrivedClicks(), dropped, unanswered)
	return b.bot.Note(func(l *socketbot.Ledger) error { return l.Clicks.Compare(dropped, unanswered) })
}
