package chat

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"parley/core/row"
)

var approval = Blocks{JSON: "[]", Buttons: []Button{
	{ActionID: "yes", Label: "Approve", Value: "release-7"}, {Label: "Menu", Style: UnavailableControl},
}}

// approver is a team whose bot has the command /deploy, and has posted buttons in a private room with lea and bob.
type approver struct {
	*leaver
	bot   UID
	click Interact
}

func withApprover(t *testing.T) *approver {
	w := &approver{leaver: withLeaver(t, NewestLevel)}
	w.bot = w.uid("digest")
	w.must(dev("lea"), ChangeRoom{Op: InviteMember, Room: w.board, User: "digest"})
	w.operated(SetSlashCommand{Command: SlashCommand{Name: "/deploy", Bot: "digest"}}, OK)
	seq := w.must(dev("digest"), Send{To: "#board", Body: "Deploy?", Blocks: approval.Encode()}).Seq
	w.click = Interact{In: w.board, Seq: seq, Version: w.at.Index}
	return w
}

// interact applies a command with the evidence that the leader would read. A zero Date means now.
func (w *approver) interact(name string, c Interact) Result {
	w.t.Helper()
	c.Date += w.at.Date
	ev := w.evidence(dev(name), c)
	if blocks, _, err := BlocksOf(w.store.rows(blocksTable)); err == nil && ev.Message != nil {
		ev.Text = blocks.EncodeClickedButton(ev.Message.Index, c)
	}
	return w.try(dev(name), c, ev)
}

func (w *approver) handle(id uint64, step InteractionStep) Code {
	return w.do(dev("digest"), HandleInteraction{id, step}).Code
}

// expire lets all interactions expire, and returns the notice for a user.
func (w *approver) expire(name string) string {
	w.at.Time += interactionRetentionNs
	w.internal(ExpireInteractions{})
	for _, item := range w.s.privateItems.For(w.uid(name)) {
		if item.Kind == PrivateNotice {
			return item.Text
		}
	}
	w.internal(TellWriter{w.uid(name)})
	if w.out.Message == nil {
		return ""
	}
	return w.out.Message.Body
}

// A double click is one interaction with the stored value. It can be claimed once, also after a restart.
func TestClickIsClaimedOnce(t *testing.T) {
	w := withApprover(t)
	first := w.interact("bob", w.click)
	again := w.interact("bob", w.click)
	equal(t, "results", [...]any{first.Sent, again.Sent, again.Cursor, len(w.out.Events)}, [...]any{true, false, first.Cursor, 0})
	equal(t, "button", w.s.interactions.Waiting(first.Cursor).Button, approval.Buttons[0])
	equal(t, "a person's claim", w.do(dev("bob"), HandleInteraction{first.Cursor, ClaimInteraction}).Code, InteractionExpired)
	equal(t, "first claim", w.handle(first.Cursor, ClaimInteraction), OK)
	w.s = w.reload()
	equal(t, "second claim", w.handle(first.Cursor, ClaimInteraction), InteractionExpired)
	equal(t, "acknowledgement", w.handle(first.Cursor, AcknowledgeInteraction), OK)
	equal(t, "notice", w.expire("bob"), "")
}

// A claim fails after a minute of cluster time, and also after an outage during which cluster time stood still. The
// user is told.
func TestLateClickNeverRuns(t *testing.T) {
	for _, wait := range []Stamp{{Time: 61 * second}, {Date: 61_000}} {
		w := withApprover(t)
		id := w.interact("bob", w.click).Cursor
		w.at.Time += wait.Time
		w.at.Date += wait.Date
		equal(t, "claim", w.handle(id, ClaimInteraction), InteractionExpired)
		equal(t, "notice", w.expire("bob"),
			"Your click in #board did not reach digest within a minute, so it was dropped and will not run.")
	}
}

// The user learns that a bot may have acted on a command that it has claimed but not acknowledged.
func TestUnansweredCommandIsReported(t *testing.T) {
	w := withApprover(t)
	id := w.interact("bob", Interact{In: w.board, Command: "/deploy", Text: "secret"}).Cursor
	equal(t, "text", w.s.interactions.Waiting(id).Text, "secret")
	equal(t, "claim", w.handle(id, ClaimInteraction), OK)
	equal(t, "the text is stored", w.stores(interactionTable, "payload", row.S("secret")), false)
	equal(t, "notice", w.expire("bob"),
		"digest did not answer your command /deploy in #board. It may have acted on it, so check before you try again.")
}

func TestRejectedInteractions(t *testing.T) {
	for _, test := range []struct {
		name, by string
		change   func(*approver)
		want     Code
	}{
		{"outsider", "cy", func(*approver) {}, NoSuchRoom},
		{"bot", "digest", func(*approver) {}, NotAllowed},
		{"menu", "bob", func(w *approver) { w.click.Button = 1 }, NoSuchButton},
		{"missing button", "bob", func(w *approver) { w.click.Button = 2 }, NoSuchButton},
		{"from an old outbox", "bob", func(w *approver) { w.click.Date = -61_000 }, InteractionExpired},
		{"from a fast clock", "bob", func(w *approver) { w.click.Date = 60_000 }, InteractionExpired},
		{"edited", "bob", func(w *approver) {
			w.must(dev("digest"), Edit{w.board, w.click.Seq, "Deploy 8?", approval.Encode()})
		}, MessageChanged},
		{"deleted", "bob", func(w *approver) { w.must(dev("digest"), Unsend{w.board, w.click.Seq}) }, Unsent},
		{"bot left", "bob", func(w *approver) { w.must(dev("digest"), ChangeRoom{Op: LeaveRoom, Room: w.board}) }, BotUnavailable},
		{"token revoked", "bob", func(w *approver) { w.operated(SetBotToken{Name: "digest"}, OK) }, BotUnavailable},
		{"bot paused", "bob", func(w *approver) { w.operated(Suspend{Name: "lea"}, OK) }, BotUnavailable},
		{"unknown command", "bob", func(w *approver) { w.click = Interact{In: w.board, Command: "/undo"} }, NoSuchCommand},
		{"long text", "bob", func(w *approver) {
			w.click = Interact{In: w.board, Command: "/deploy", Text: strings.Repeat("x", MaxSlashText+1)}
		}, TooLarge},
	} {
		w := withApprover(t)
		test.change(w)
		equal(t, test.name, w.interact(test.by, w.click).Code, test.want)
	}
}

// A click is not delivered once its user has lost access or its message is gone.
func TestClickEndsWithAccess(t *testing.T) {
	for name, change := range map[string]func(*approver){
		"suspended":       func(w *approver) { w.operated(Suspend{Name: "bob"}, OK) },
		"deleted":         func(w *approver) { w.must(dev("bob"), DeleteAccount{}) },
		"removed":         func(w *approver) { w.must(dev("lea"), ChangeRoom{Op: RemoveMember, Room: w.board, User: "bob"}) },
		"message deleted": func(w *approver) { w.must(dev("digest"), Unsend{w.board, w.click.Seq}) },
	} {
		w := withApprover(t)
		id := w.interact("bob", w.click).Cursor
		change(w)
		w.s = w.reload()
		equal(t, name, w.handle(id, ClaimInteraction), InteractionExpired)
	}
}

// Blocks go with their message, and commands and backlog records with their bot.
func TestBlocksAreErased(t *testing.T) {
	for name, erase := range map[string]func(*approver){
		"edited a year later": func(w *approver) {
			w.at.Time += 365 * dayNs
			w.must(dev("digest"), Edit{In: w.board, Seq: w.click.Seq, Body: "Expired"})
		},
		"removed":      func(w *approver) { w.must(dev("lea"), RemoveMessage{w.board, w.click.Seq}) },
		"room deleted": func(w *approver) { w.operated(DeleteRoom{w.board.ID, "#board"}, OK) },
		"bot erased": func(w *approver) {
			w.operated(EraseUser{"digest", w.bot}, OK)
			equal(t, "the bot's rows", len(w.store.rows(slashCommandTable))+len(w.store.rows(backlogTable)), 0)
		},
	} {
		w := withApprover(t)
		equal(t, "rows before", len(w.store.rows(blocksTable))+len(w.store.rows(blocksKeyTable)), 2)
		erase(w)
		(&testLeader{w: w.world, draw: seeded(1)}).finish(func() {})
		equal(t, name, len(w.store.rows(blocksTable))+len(w.store.rows(blocksKeyTable)), 0)
	}
}

// A reader notices a lost row of blocks, and salvage then drops its key.
func TestLostBlocksAreNoticed(t *testing.T) {
	w := withApprover(t)
	if _, _, err := BlocksOf(w.store.rows(blocksKeyTable)); err == nil {
		t.Error("a key without its blocks is accepted")
	}
	for _, lost := range []*row.Table{blocksTable, nil} {
		rows, _ := Salvage(SurvivingRows{Rows: slices.DeleteFunc(w.store.all(), func(r row.Row) bool { return r.Table == lost })})
		equal(t, "the key is kept", slices.ContainsFunc(rows, func(r row.Row) bool { return r.Table == blocksKeyTable }), lost == nil)
	}
}

func TestInvalidBlocksAreRejected(t *testing.T) {
	w := withApprover(t)
	for want, blocks := range map[string]Blocks{
		"the limit is 32768":     {JSON: strings.Repeat("x", MaxBlocksBytes)},
		"101 buttons":            {Buttons: slices.Repeat(approval.Buttons[:1], MaxButtons+1)},
		"the value has 8001":     {Buttons: []Button{{Label: "a", Value: strings.Repeat("x", 8001)}}},
		"must be one line":       {Buttons: []Button{{Label: "a\x1b[2J"}}},
		"must start with https:": {Buttons: []Button{{Label: "a", URL: "javascript:alert(1)"}}},
	} {
		if err := blocks.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		w.refused(dev("digest"), Send{To: "bob", Body: "a", Blocks: blocks.Encode()}, BadBlocks)
	}
	w.refused(dev("bob"), Send{To: "lea", Body: "a", Blocks: approval.Encode()}, NotBot)
}

// Any bytes either fail to decode or are the only encoding of their blocks.
func TestBlocksEncodingIsCanonical(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		bytes := []byte(approval.Encode())
		bytes[rapid.IntRange(0, len(bytes)-1).Draw(t, "offset")] = rapid.Byte().Draw(t, "byte")
		encoded := EncodedBlocks(bytes[:len(bytes)-rapid.IntRange(0, 1).Draw(t, "cut")])
		if blocks, ok := encoded.Decode(); ok && blocks.Encode() != encoded {
			t.Fatalf("%q decodes to %+v", encoded, blocks)
		}
	})
}

// A bot that is created at level 13 starts at its first socket, and an older one keeps its whole backlog.
func TestNewBotStartsAtItsFirstSocket(t *testing.T) {
	for level, backlogSec := range map[uint8]uint64{Level12: 0, Level13: 900} {
		w := withLeaver(t, level)
		bot := w.uid("digest")
		w.at.Level = Level13
		w.internal(Raise{Level: Level13})
		connect := Login{Name: "digest", Label: SocketModeLabel, Takeover: true}
		w.must(dev("socket"), connect)
		first := w.at.Index
		w.must(dev("socket"), connect)
		equal(t, "backlog", w.s.bots.Options(bot).BacklogSec, backlogSec)
		equal(t, "start", w.reload().bots.SocketStartIndex(bot), first*min(backlogSec, 1))
		w.operated(SetBotOption{Name: "digest", Option: BotBacklog}, OK)
		equal(t, "start with an unlimited backlog", w.s.bots.SocketStartIndex(bot), 0)
	}
}

// A webhook's last error is listed, and a flood of different errors is logged at most every ten seconds.
func TestWebhookKeepsItsLastRefusal(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	note := NoteRefusal{hookHash, BotRefusal{Error: "no_text", Method: "webhook", Date: 1000}}
	w.operated(note, OK)
	hooks, _ := w.reload().bots.Hooks(w.lea, w.board)
	equal(t, "refusal", hooks[0].Refusal, note.Refusal)
	for date, want := range map[int64]bool{10_999: false, 11_000: true} {
		equal(t, "recorded",
			w.s.bots.ShouldRecordRefusal(NoteRefusal{hookHash, BotRefusal{Error: "other", Date: date}}), want)
	}
	w.must(dev("lea"), RevokeHook{w.hook})
	equal(t, "the row remains", w.stores(botTable, "account", row.I(int64(w.hook))), false)
}

// A click that repeats a late one fails, unless the bot has claimed that one.
func TestClickAfterALateClickFails(t *testing.T) {
	for claimed, want := range map[bool]Code{false: InteractionExpired, true: OK} {
		w := withApprover(t)
		if id := w.interact("bob", w.click).Cursor; claimed {
			w.handle(id, ClaimInteraction)
		}
		w.at.Time += 61 * second
		equal(t, "second click", w.interact("bob", w.click).Code, want)
	}
}

// Creating another webhook gains no file quota, and webhooks don't use up that of their creator.
func TestWebhooksShareAFileQuota(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	w.must(dev("lea"), CreateHook{Room: w.board, Name: "second", Hash: InviteHash{77}})
	other, _ := w.s.bots.AuthenticateUploader(InviteHash{77})
	w.operated(Set{"file-quota", "1000"}, OK)
	w.internal(ReserveFile{Upload: Upload{Owner: w.hook, Key: 1, Size: 600, Name: "a.txt"}, LifeNs: 3600 * second})
	w.must(dev("lea"), RevokeHook{w.hook})
	equal(t, "the rest of the quota", w.s.files.CheckUpload(other, 1, 400).Code, OK)
	equal(t, "more", w.s.files.CheckUpload(other, 1, 401).Code, Quota)
	equal(t, "the creator", w.s.files.CheckUpload(w.lea, 1, 600).Code, OK)
}

// Reads expect blocks wherever a bot can store them.
func TestReadsExpectBlocks(t *testing.T) {
	w := withApprover(t)
	fetched, _, _ := BlocksOf(w.store.rows(blocksTable))
	equal(t, "sizes", [...]int{w.s.bots.MaxBlocksSize(), fetched.TotalBytes()},
		[...]int{MaxBlocksBytes, len(approval.Encode())})
}

// A stored feed keeps the date of an edit.
func TestEditEventKeepsItsDate(t *testing.T) {
	for _, e := range []Event{{}, {Date: 7}, {Date: 7, NewMention: true}} {
		e.Kind = EditEvent
		e.N = 1
		list, err := decodeEvents(0, 0, 1, string(appendEvent(nil, &e)))
		if err != nil || list[0] != e {
			t.Errorf("%+v decodes to %+v, %v", e, list, err)
		}
	}
}
