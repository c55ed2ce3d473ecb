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

// The approver clicks the Socket Mode bot's buttons and submits its forms, and socketbot.ClickLedger checks what becomes
// of each. Bots can't click, so the approver is a guest, whom the recorded history doesn't show either.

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
	var lastForm uint64
	for clicks := 0; err == nil && b.think(b.approver.random, maxApproverThinking); clicks++ {
		button := clicks % socketbot.ButtonsPerMessage
		if button == 0 {
			m, err = b.postButtons(clicks + 1)
		}
		if err == nil {
			err = b.click(chat.Interact{In: approvals, Seq: m.Seq, Version: m.Version(), Button: uint64(button)})
		}
		if err == nil && socketbot.OpensForm(clicks) { // the bot has had a moment to open the previous click's form
			lastForm, err = b.submitForms(lastForm)
		}
	}
	b.fail(err)
}

// submitForms submits each open form whose ID is above last, and returns the highest ID.
func (b *bots) submitForms(last uint64) (uint64, error) {
	var err error
	for _, item := range b.privateItems() {
		if item.Kind == chat.PrivateForm && item.ID > last && err == nil {
			last = item.ID
			err = b.click(chat.Interact{Item: item.ID, Version: item.Version, Submit: true})
		}
	}
	return last, err
}

func (b *bots) privateItems() []chat.PrivateItem {
	if r := b.approver.request(client.Request{Query: replica.ListPrivate{}}); r.PrivateItems != nil {
		return r.PrivateItems.Items
	}
	return nil
}

// ledgerOf returns the ledger for a click or for a submission.
func ledgerOf(l *socketbot.Ledger, isSubmission bool) *socketbot.ClickLedger {
	if isSubmission {
		return &l.Submissions
	}
	return &l.Clicks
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

// click sends a click or submission, and one time in three a second one. The client retries both through any failover.
func (b *bots) click(cmd chat.Interact) error {
	cmd.Date = time.Now().UnixMilli()
	var number int
	b.note(func(l *socketbot.Ledger) { number = ledgerOf(l, cmd.Submit).Clicked(time.Now()) })
	if cmd.Submit {
		cmd.Values = chat.Values{{fmt.Sprint(number)}}.Encode()
	}
	// A restore closes forms, after which their buttons work again.
	mayRepeat := cmd.Submit || !socketbot.OpensForm(number)
	waits := []func() replica.Reply{b.approver.start(client.Request{Command: cmd})}
	if random := b.approver.random; random.IntN(3) == 0 && mayRepeat {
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
			err = errors.Join(err, b.bot.Note(func(l *socketbot.Ledger) error { return ledgerOf(l, cmd.Submit).Accepted(number) }))
		case r.Code == "":
			b.count("double-click")
		case cmd.Submit && (r.Code == string(chat.FormBusy) || r.Code == string(chat.ItemGone)):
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
	messages, err := b.approver.wholeHistory(approverName)
	if err != nil {
		return err
	}
	var texts []string
	for _, m := range messages {
		texts = append(texts, m.Body)
	}
	for _, item := range b.privateItems() {
		if item.Kind == chat.PrivateNotice {
			texts = append(texts, item.Text)
		}
	}
	notices := strings.Join(texts, "\n")
	return errors.Join(b.compareNoticesOf("click", notices), b.compareNoticesOf("form", notices))
}

// compareNoticesOf checks the notices about what, which is "click" or "form".
func (b *bots) compareNoticesOf(what, notices string) error {
	dropped := strings.Count(notices, "Your "+what)
	unanswered := strings.Count(notices, "your "+what) // including those that were pending in a restored backup
	if dropped > 0 {
		b.count("click-dropped")
	}
	return b.bot.Note(func(l *socketbot.Ledger) error {
		ledger := ledgerOf(l, what == "form")
		b.c.printStat(what+"s", "%d reached the bot; the user was told of %d dropped and %d unanswered",
			ledger.Arrivals(), dropped, unanswered)
		return ledger.Compare(dropped, unanswered)
	})
}
