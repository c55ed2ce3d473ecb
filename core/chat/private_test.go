package chat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"parley/core/row"
)

func inputButton(id string, in Input) Button {
	return Button{BlockID: id, ActionID: id, Label: id, Style: UnavailableControl, Input: in.Encode()}
}

var (
	severity = inputButton("severity", Input{Kind: SelectInput,
		Options: []InputOption{{Label: "Low", Value: "low"}, {Label: "High", Value: "high"}}})
	incidentForm = Form{Title: "Incident", Submit: "Declare", JSON: `{"private_metadata":"hidden"}`, NotifyOnClose: true,
		Fields: []FormField{
			{Button: inputButton("title", Input{Kind: TextInput}), Required: true},
			{Button: inputButton("room", Input{Kind: RoomInput})},
			{Button: inputButton("lead", Input{Kind: UserInput})},
			{Button: Button{Label: "More"}, Sends: true},
		}}
)

// post applies a command with the bot's token.
func (w *approver) post(cmd Command) Result {
	w.t.Helper()
	w.internal(Post{Hash: botHash, Key: PostKey{byte(w.at.Index), byte(w.at.Index >> 8)}, Since: w.at.Index, Date: w.at.Date,
		Command: string(EncodeCommand(cmd))})
	return w.out.Result
}

func (w *approver) want(what string, got, want Code) {
	w.t.Helper()
	if got != want {
		w.t.Fatalf("%s: got %q, want %q", what, got, want)
	}
}

// claimed returns the ID of an interaction of bob's that the bot has claimed.
func (w *approver) claimed(c Interact) uint64 {
	w.t.Helper()
	r := w.interact("bob", c)
	w.want("interaction and claim", r.Code+w.handle(r.Cursor, ClaimInteraction), OK)
	return r.Cursor
}

// item returns one of bob's items after a restart, or the zero value.
func (w *approver) item(id uint64) PrivateItem {
	w.s = w.reload()
	list := append(w.s.privateItems.For(w.uid("bob")), PrivateItem{})
	return list[slices.IndexFunc(list, func(p PrivateItem) bool { return p.ID == id || p.ID == 0 })]
}

// openForm opens the incident form after a click, and returns a valid submission.
func (w *approver) openForm() Interact {
	w.t.Helper()
	id := w.claimed(w.click)
	w.handle(id, AcknowledgeInteraction)
	w.want("open", w.post(ChangeForm{Op: OpenForm, Trigger: id, Form: incidentForm.Encode()}).Code, OK)
	return Interact{Item: w.at.Index, Version: w.at.Index, Submit: true, Values: Values{{"disk full"}}.Encode()}
}

func (w *approver) replyToBob(body string) uint64 {
	w.t.Helper()
	w.want("reply", w.post(Respond{User: w.uid("bob"), In: w.board.ID, Body: body, Blocks: approval.Encode()}).Code, OK)
	return w.at.Index
}

// Only its recipient can list, click or dismiss a private reply, and a click belongs to its room.
func TestPrivateReplyIsOnlyForItsRecipient(t *testing.T) {
	w := withApprover(t)
	id := w.replyToBob("Preview")
	equal(t, "messages and events", w.out.Message != nil || len(w.out.Events) > 0, false)
	equal(t, "signal", fmt.Sprint(w.out.NotifyChanged), fmt.Sprint([]UID{w.uid("bob")}))
	equal(t, "lea's items", len(w.s.privateItems.For(w.lea)), 0)
	click := Interact{Item: id, Version: id}
	equal(t, "lea's click", w.interact("lea", click).Code, ItemGone)
	w.must(dev("lea"), MarkPrivate{ID: id, Dismiss: true})
	item := w.item(id)
	equal(t, "item", [...]any{item.Text, item.After, item.Blocks}, [...]any{"Preview", w.click.Seq, Blocks{Buttons: approval.Buttons}.Encode()})
	first := w.interact("bob", click).Cursor
	equal(t, "room", w.s.interactions.Waiting(first).Room, "#board")
	equal(t, "replace", w.post(Respond{Item: id, Body: "Published"}).Code, OK)
	equal(t, "a click on the old version", w.handle(first, ClaimInteraction), InteractionExpired)
	equal(t, "a non-member", w.post(Respond{User: w.uid("cy"), In: w.board.ID, Body: "a"}).Code, NotMember)
	w.do(dev("digest"), Respond{Item: id, Body: "from a device"})
	equal(t, "text", w.item(id).Text, "Published")
}

// A private reply disappears with the access that it needs, and its row with its user, bot or room.
func TestPrivateItemsEnd(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*approver)
		rows   int
	}{
		"removed":       {func(w *approver) { w.must(dev("lea"), ChangeRoom{Op: RemoveMember, Room: w.board, User: "bob"}) }, 1},
		"bot suspended": {func(w *approver) { w.operated(Suspend{Name: "digest"}, OK) }, 1},
		"bot blocked":   {func(w *approver) { w.must(dev("bob"), Block{"digest"}) }, 1},
		"user deleted":  {func(w *approver) { w.must(dev("bob"), DeleteAccount{}) }, 0},
		"bot erased":    {func(w *approver) { w.operated(EraseUser{"digest", w.bot}, OK) }, 0},
		"room deleted":  {func(w *approver) { w.operated(DeleteRoom{w.board.ID, "#board"}, OK) }, 0},
		"restored":      {func(w *approver) { w.repeat(nil, everyKind) }, 0},
		"expired": {func(w *approver) {
			w.at.Time += dayNs
			w.internal(ExpireInteractions{})
		}, 0},
	} {
		w := withApprover(t)
		bob := w.uid("bob")
		w.replyToBob("Preview")
		test.change(w)
		equal(t, name+": shown", len(w.reload().privateItems.For(bob)), 0)
		equal(t, name+": rows", len(w.store.rows(privateItemTable)), test.rows)
	}
}

// A user keeps their newest replies, up to a number and a size, and replies never displace a form.
func TestOldestPrivateRepliesAreDropped(t *testing.T) {
	for bytes, want := range map[int]int{1: maxPrivateItems, 16_000: MaxPrivateBytes / 16_100} {
		w := withApprover(t)
		form := w.openForm().Item
		for range maxPrivateItems + 1 {
			w.replyToBob(strings.Repeat("x", bytes))
		}
		list := w.s.privateItems.For(w.uid("bob"))
		equal(t, "items", [...]any{len(list) - 1, list[0].ID, list[len(list)-1].ID}, [...]any{want, form, w.at.Index})
	}
}

// A failure notice appears under the button. Unless it is seen, it becomes a direct message, as it always is at level 13.
func TestFailureNoticeIsNeverLost(t *testing.T) {
	for _, isSeen := range []bool{false, true} {
		w := withApprover(t)
		w.send("lea", "#board", "later")
		id := w.interact("bob", w.click).Cursor
		w.expire("bob")
		equal(t, "below", w.item(id).After, w.click.Seq)
		if isSeen {
			w.must(dev("bob"), MarkPrivate{ID: id})
		}
		w.at.Time += dayNs
		equal(t, "direct message", strings.Contains(w.expire("bob"), "will not run"), !isSeen)
	}
	w := withLeaver(t, Level13)
	w.operateAll(SetSlashCommand{Command: SlashCommand{Name: "/deploy", Bot: "digest"}})
	w.must(dev("bob"), Interact{In: Where{Name: General}, Command: "/deploy", Date: w.at.Date})
	w.at.Time += interactionRetentionNs
	w.internal(ExpireInteractions{})
	equal(t, "level 13", w.s.privateItems.IsEmpty() && strings.Contains(w.deliverNotices(), "will not run"), true)
}

// A submission is claimed once and its values are then erased. The form stays until the bot accepts it.
func TestSubmissionCountsOnce(t *testing.T) {
	w := withApprover(t)
	submit := w.openForm()
	equal(t, "metadata", strings.Contains(string(w.item(submit.Item).Form), "hidden"), false)
	submit.Values = Values{{"disk full"}, {"#board"}, {"@LEA"}}.Encode()
	id := w.interact("bob", submit).Cursor
	equal(t, "values", w.reload().interactions.Waiting(id).Values,
		Values{{"disk full"}, {fmt.Sprint(w.board.ID)}, {fmt.Sprint(w.lea)}}.Encode())
	equal(t, "second press", w.interact("bob", submit).Code, FormBusy)
	w.refused(dev("bob"), MarkPrivate{ID: submit.Item, Dismiss: true}, FormBusy)
	equal(t, "claims", [...]Code{w.handle(id, ClaimInteraction), w.handle(id, ClaimInteraction)}, [...]Code{OK, InteractionExpired})
	w.flush()
	equal(t, "values are stored", slices.ContainsFunc(w.store.all(), func(r row.Row) bool {
		return strings.Contains(fmt.Sprint(r.Values), "disk full")
	}), false)

	reject := ChangeForm{Op: AnswerWithErrors, Trigger: id, Errors: Values{{"title", "Too\x1b vague"}, {"x", "No"}}.Encode()}
	equal(t, "answers", [...]Code{w.post(reject).Code, w.post(reject).Code}, [...]Code{OK, ItemGone})
	w.handle(id, AcknowledgeInteraction)
	item := w.item(submit.Item)
	equal(t, "rejected", [...]any{item.State, item.Form.Decode().Fields[0].Error, item.Text}, [...]any{FormOpen, "Too vague", "No"})

	w.claimed(submit)
	equal(t, "notice", w.expire("bob"),
		"digest did not answer your form in #board. It may have acted on it, so check before you try again.")
	equal(t, "unanswered", w.item(submit.Item).State, FormOpen)

	w.handle(w.claimed(submit), AcknowledgeInteraction)
	equal(t, "accepted", w.item(submit.Item).State, FormAccepted)
	equal(t, "after that", w.interact("bob", submit).Code, ItemGone)
}

// A form rejects the users and rooms that its user can't see.
func TestSubmissionHidesNames(t *testing.T) {
	w := withApprover(t)
	w.must(dev("lea"), ChangeRoom{Op: CreateRoom, Room: Where{Name: "#secret"}, Private: true})
	submit := w.openForm()
	w.operated(SetRole{Name: "bob", Guest: true, Rooms: "#board"}, OK)
	w.signup("stranger")
	for field, values := range []Values{{{" "}}, {{"a"}, {"#secret"}}, {{"a"}, nil, {"stranger"}}} {
		submit.Values = values.Encode()
		r := w.interact("bob", submit)
		equal(t, r.Label, [...]any{r.Code, r.Seq}, [...]any{BadValue, uint64(field)})
	}
}

func TestCheckValue(t *testing.T) {
	options := severity.Input.Decode().Options
	for _, test := range []struct {
		in             Input
		valid, invalid string // items are separated by commas, and values by bars
	}{
		{Input{Kind: SelectInput, Options: options}, "low|", "Low|low,high"},
		{Input{Kind: CheckboxesInput, Multiple: true, Options: options}, "low,high|low,low", "low,x"},
		{Input{Kind: UserInput, Multiple: true, MaxLength: 2}, "ada,bob", "a,b,c"},
		{Input{Kind: TextInput, MinLength: 2, MaxLength: 3}, "äöü|", "ä|abcd|a\nb|a\x00|a\xff"},
		{Input{Kind: MultilineInput, MaxLength: 3}, "a\r\nb", "a\n\nb"},
		{Input{Kind: MultilineInput}, strings.Repeat("ä", 3000), strings.Repeat("a", 3001)},
		{Input{Kind: DateInput}, "2028-02-29", "2027-02-29|2027-1-1"},
		{Input{Kind: TimeInput}, "09:30", "9:30|24:00"},
		{Input{Kind: EmailInput}, "a@b", "a|a@|a b@c"},
		{Input{Kind: URLInput}, "https://a", "javascript:a"},
		{Input{Kind: IntegerInput, Min: "-1", Max: "5"}, "-1|5", "6|-2|1.5|NaN|1e0"},
		{Input{Kind: DecimalInput, Min: "-1.5", Max: "10.25"}, "-1.50|-0|9.9|010.250|.5", "-1.51|-10|10.3|100|1.2.3|-|.|1-2"},
		{Input{Kind: DecimalInput}, "1.5", "1.5.|Inf|0x1"},
	} {
		for list, want := range map[string]bool{test.valid: true, test.invalid: false} {
			for value := range strings.SplitSeq(list, "|") {
				equal(t, fmt.Sprintf("%.20q for kind %d", value, test.in.Kind), test.in.CheckValue(strings.Split(value, ",")) == nil, want)
			}
		}
	}
}

// A trigger opens one form, a stack has three, and closing the lowest closes all and tells the bot.
func TestFormStack(t *testing.T) {
	w := withApprover(t)
	root := w.openForm()
	again := w.interact("bob", w.click)
	equal(t, "a double click", again.Sent, false)
	equal(t, "reused trigger", w.post(ChangeForm{Op: OpenForm, Trigger: again.Cursor, Form: incidentForm.Encode()}).Label, TriggerUsedLabel)
	top := root.Item
	for _, want := range []string{"", "", StackFullLabel} {
		id := w.claimed(Interact{Item: top, Version: top, Button: 3})
		w.handle(id, AcknowledgeInteraction)
		equal(t, "push", w.post(ChangeForm{Op: PushForm, Trigger: id, Form: incidentForm.Encode()}).Label, want)
		top = w.at.Index
	}
	equal(t, "a covered form", w.interact("bob", root).Code, MessageChanged)
	w.must(dev("bob"), MarkPrivate{ID: root.Item, Dismiss: true})
	closed := w.reload().interactions.Waiting(w.at.Index)
	equal(t, "closed", [...]any{closed.Action, closed.Item.ID, w.s.privateItems.IsEmpty()}, [...]any{FormsCleared, root.Item, true})
	w.handle(w.claimed(w.click), AcknowledgeInteraction) // the button works again
	equal(t, "notice", w.expire("bob"), "")
}

// The same choice twice in a row counts once, but returning to an earlier one counts again.
func TestMenuChoices(t *testing.T) {
	w := withApprover(t)
	send := Send{To: "#board", Body: "Severity?", Blocks: Blocks{Buttons: []Button{approval.Buttons[0], severity}}.Encode()}
	equal(t, "level", LevelOf(send), Level14)
	choose := Interact{In: w.board, Seq: w.must(dev("digest"), send).Seq, Version: w.at.Index, Button: 1}
	var got []string
	for _, value := range []string{"low", "low", "high", "low", "forged"} {
		choose.Values = Values{nil, {value}}.Encode()
		r := w.interact("bob", choose)
		got = append(got, fmt.Sprint(r.Sent, r.Code))
	}
	equal(t, "results", strings.Join(got, " "), "true false true true falseE_BAD_VALUE")
}

// A bot outside a room can respond only where its user can post, and can echo only a command that it has claimed.
func TestPublicResponseNeedsItsUser(t *testing.T) {
	w := withApprover(t)
	w.must(dev("digest"), ChangeRoom{Op: LeaveRoom, Room: w.board})
	response := RespondPublicly{User: w.uid("bob"), In: w.board.ID, Body: "/deploy v2", EchoOf: 1}
	equal(t, "forged echo", w.post(response).Code, InteractionExpired)
	response.EchoOf = w.claimed(Interact{In: w.board, Command: "/deploy", Text: "v2"})
	w.post(response)
	equal(t, "author of the echo", w.out.Message.Author, w.uid("bob"))
	response.EchoOf = 0
	w.post(response)
	equal(t, "author of the response", w.out.Message.Author, w.bot)
	w.must(dev("lea"), SetRoomOption{Room: w.board, Option: OwnersOnly, On: true})
	equal(t, "owners only", w.post(response).Code, NotAllowed)
	response.User = w.uid("cy")
	equal(t, "for a non-member", w.post(response).Code, NotMember)
}

// Any bytes either fail to decode or are the only encoding of their menus, form or values.
func TestFormEncodingIsCanonical(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		mutate := func(encoded string) string {
			bytes := []byte(encoded)
			bytes[rapid.IntRange(0, len(bytes)-1).Draw(t, "offset")] = rapid.Byte().Draw(t, "byte")
			return string(bytes[:len(bytes)-rapid.IntRange(0, 1).Draw(t, "cut")])
		}
		menus := EncodedBlocks(mutate(string(Blocks{Buttons: []Button{severity}}.Encode())))
		if blocks, ok := menus.Decode(); ok && blocks.Check() == nil && blocks.Encode() != menus {
			t.Fatalf("%q decodes to %+v", menus, blocks)
		}
		if form := EncodedForm(mutate(string(incidentForm.Encode()))); form.Decode().Check() == nil && form.Decode().Encode() != form {
			t.Fatalf("%q decodes to %+v", form, form.Decode())
		}
		values := EncodedValues(mutate(string(Values{{"a"}, nil, {"b", "c"}}.Encode())))
		if again := values.Decode().Encode(); again.Decode().Encode() != again {
			t.Fatalf("%q decodes to %q", values, values.Decode())
		}
	})
}
