package web

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

const (
	severityMenu = `{"type": "static_select", "action_id": "severity", "options": [
		{"text": {"type": "plain_text", "text": "Low"}, "value": "low"},
		{"text": {"type": "plain_text", "text": "High"}, "value": "high"}]}`
	incidentView = `{"type": "modal", "callback_id": "incident", "private_metadata": "<kept>", "notify_on_close": true,
		"title": {"type": "plain_text", "text": "Incident"}, "submit": {"type": "plain_text", "text": "Declare"}, "blocks": [
		{"type": "input", "block_id": "title", "label": "Title", "element": {"type": "plain_text_input", "action_id": "text"}},
		{"type": "input", "block_id": "room", "label": "Room", "element": {"type": "conversations_select", "action_id": "in",
			"default_to_current_conversation": true, "response_url_enabled": true}},
		{"type": "input", "block_id": "team", "label": "Team", "optional": true,
			"element": {"type": "multi_users_select", "action_id": "users"}},
		{"type": "actions", "block_id": "more", "elements": [` + severityMenu + `]}]}`
)

func (r *hookedRoom) privateItems() []chat.PrivateItem {
	r.t.Helper()
	reply, err := r.owner.Query(r.patient(), replica.ListPrivate{})
	check(r.t, err)
	return reply.PrivateItems.Items
}

// awaitItem waits until the owner's newest private item meets a condition.
func (r *hookedRoom) awaitItem(what string, ok func(chat.PrivateItem) bool) (item chat.PrivateItem) {
	r.t.Helper()
	r.c.Until(what, func() bool {
		items := append([]chat.PrivateItem{{}}, r.privateItems()...)
		item = items[len(items)-1]
		return ok(item)
	})
	return item
}

func (r *hookedRoom) awaitReply(text string) chat.PrivateItem {
	r.t.Helper()
	return r.awaitItem("the private reply "+text, func(p chat.PrivateItem) bool { return p.Text == text })
}

func (r *hookedRoom) awaitForm(state chat.FormState) chat.PrivateItem {
	r.t.Helper()
	return r.awaitItem(fmt.Sprint("a form in state ", state),
		func(p chat.PrivateItem) bool { return p.Kind == chat.PrivateForm && p.State == state })
}

func useItem(item chat.PrivateItem, button uint64, values chat.Values) chat.Interact {
	return chat.Interact{Item: item.ID, Version: item.Version, Button: button, Values: values.Encode(), Date: time.Now().UnixMilli()}
}

// trigger runs /deploy in #ops, and returns its trigger_id.
func (r *hookedRoom) trigger(s apiSocket) string {
	r.do(client.SlashCommand(ops, "/deploy", ""))
	return s.ack(s.next()).get("payload.trigger_id")
}

// A form's submission has Slack's shape, and each response action does what it does in Slack.
func TestModal(t *testing.T) {
	room, b := botInOps(t, 1)
	room.registerDeploy()
	s := b.connect()
	trigger := room.trigger(s)
	view := b.ok("views.open", "trigger_id", trigger, "view", incidentView).has("warning", "", "view.callback_id", "incident")
	b.fails("exchanged_trigger_id", "views.open", "trigger_id", trigger, "view", incidentView)
	form := room.awaitForm(chat.FormOpen)
	if shown := form.Form.Decode(); shown.JSON != "" || fmt.Sprint(shown.Fields[1].Button.Input.Decode().Initial) != "[#ops]" {
		t.Errorf("the user gets %+v", shown)
	}
	answer := func(payload string) apiJSON {
		form = room.awaitForm(chat.FormOpen)
		room.do(client.Submit(&form, chat.Values{{"<b>"}, {"#ops"}, {"ada"}}))
		submission := s.next()
		s.ackWith(submission, payload)
		return submission
	}
	submission := answer(`{"response_action": "errors", "errors": {"title": "Too short"}}`)
	const values = "payload.view.state.values."
	submission.has("payload.type", "view_submission", "payload.view.id", view.get("view.id"),
		"payload.view.private_metadata", "<kept>", values+"title.text.value", "<b>",
		values+"room.in.selected_conversation", submission.get("payload.response_urls.0.channel_id"),
		values+"team.users.selected_users.*", submission.get("payload.user.id")+"|", values+"more.severity.type", "static_select")
	contains(t, room.awaitForm(chat.FormOpen).Form.Decode().Fields[0].Error, "Too short")
	contains(t, room.respondAt(0, submission.get("payload.response_urls.0.response_url"),
		`{"response_type": "in_channel", "text": "Declared"}`), "200 ok")
	room.has("#ops", "Declared")

	answer(`{"response_action": "update", "view": {"type": "home"}}`)
	contains(t, room.awaitForm(chat.FormOpen).Text, "The bot's answer was invalid")
	answer(`{"response_action": "update", "view": ` + strings.Replace(incidentView, "Incident", "Step 2", 1) + `}`)
	form = room.awaitForm(chat.FormOpen)
	contains(t, form.Form.Decode().Title, "Step 2")
	b.fails("hash_conflict", "views.update", "view_id", view.get("view.id"), "hash", view.get("view.hash"), "view", incidentView)

	room.do(useItem(form, 3, chat.Values{3: {"high"}}))
	choice := s.ack(s.next()).has("payload.type", "block_actions", "payload.container.view_id", view.get("view.id"),
		"payload.actions.0.selected_option.value", "high", "payload.response_url", "")
	b.ok("views.push", "trigger_id", choice.get("payload.trigger_id"), "view", incidentView).
		has("view.root_view_id", view.get("view.id"), "view.previous_view_id", view.get("view.id"))
	room.do(chat.MarkPrivate{ID: room.awaitForm(chat.FormOpen).ID, Dismiss: true})
	s.ack(s.next()).has("payload.type", "view_closed", "payload.is_cleared", "false")

	answer(`{"response_action": "push", "view": ` + incidentView + `}`)
	room.awaitItem("a pushed form", func(p chat.PrivateItem) bool { return p.ID != form.ID })
	answer(`{"response_action": "clear"}`)
	room.awaitForm(chat.FormAccepted)
	b.fails("not_found", "views.update", "view_id", view.get("view.id"), "view", incidentView)
}

// A view that can't work is rejected with a reason, and an unsupported element that isn't required is unavailable.
func TestInvalidViews(t *testing.T) {
	room, b := botInOps(t, 1)
	room.registerDeploy()
	trigger := room.trigger(b.connect())
	b.fails("invalid_trigger_id", "views.open", "trigger_id", "1.2", "view", incidentView)
	for change, why := range map[[2]string]string{
		{`"modal"`, `"home"`}:                                              "modal",
		{`"submit"`, `"other"`}:                                            "submit button",
		{`"block_id": "room"`, `"block_id": "title"`}:                      "not unique",
		{"plain_text_input", "file_input"}:                                 "file_input",
		{"<kept>", strings.Repeat("x", 3001)}:                              "private_metadata",
		{`"incident"`, `"` + strings.Repeat("x", chat.MaxFormBytes) + `"`}: "limit is 131072",
	} {
		answer := b.calls("views.open", "trigger_id", trigger, "view", strings.Replace(incidentView, change[0], change[1], 1))
		contains(t, answer.has("ok", "false").get("response_metadata.messages.0"), why)
	}
	b.ok("views.open", "trigger_id", trigger, "view", strings.Replace(incidentView, "multi_users", "external", 1)).
		has("warning", "parts_left_out")
}

// A submission that is waiting when the leader dies reaches the bot once, and one that the bot has got isn't repeated.
func TestSubmissionIsDeliveredOnceAcrossAFailover(t *testing.T) {
	room, b := botInOps(t, 3)
	room.registerDeploy()
	leader := room.c.Leader()
	s := b.at(room.c, leader).connect()
	var forms []chat.PrivateItem
	for range 2 {
		b.ok("views.open", "trigger_id", room.trigger(s), "view", incidentView)
		forms = append(forms, room.awaitForm(chat.FormOpen))
	}
	room.do(client.Submit(&forms[0], chat.Values{{"first"}, {"#ops"}}))
	s.next().has("payload.view.state.values.title.text.value", "first")
	_ = s.CloseNow()
	room.do(client.Submit(&forms[1], chat.Values{{"second"}, {"#ops"}}))
	room.c.Abort(leader)
	s = b.at(room.c, (leader+1)%3).connect()
	s.ack(s.next()).has("payload.view.state.values.title.text.value", "second")
	room.awaitForm(chat.FormAccepted)
	room.do(client.SlashCommand(ops, "/deploy", ""))
	s.next().has("type", "slash_commands")
	if first := room.privateItems()[0]; first.State != chat.FormSubmitted {
		t.Errorf("the unanswered form has state %d", first.State)
	}
}

// A choice in a menu carries the values of all menus, and a response replaces the message unless it says otherwise.
func TestMenuInAMessage(t *testing.T) {
	room, b := botInOps(t, 1)
	s := b.connect()
	b.ok("chat.postMessage", "channel", "ops", "blocks", `[{"type": "actions", "block_id": "b", "elements": [`+severityMenu+`,
		{"type": "datepicker", "action_id": "due"},
		{"type": "overflow", "action_id": "more", "options": [{"text": "Close", "value": "close"}]}]}]`).has("warning", "")
	choose := client.Click(ops, room.lastMessage("#ops"), 2)
	choose.Values = chat.Values{{"high"}, {"2027-01-31"}, {"close"}}.Encode()
	room.do(choose)
	choice := s.ack(s.next()).has("payload.actions.0.type", "overflow", "payload.actions.0.selected_option.value", "close",
		"payload.state.values.b.severity.selected_option.text.text", "High", "payload.state.values.b.due.selected_date", "2027-01-31")
	contains(t, room.respond(0, choice, `{"text": "one", "replace_original": false}`), "200 ok")
	room.awaitReply("one")
	contains(t, room.respond(0, choice, `{"text": "two", "response_type": "ephemeral"}`), "200 ok")
	room.awaitReply("two")
	contains(t, room.respond(0, choice, `{"text": "Closed"}`), "200 ok")
	room.has("#ops", "Closed")
}

// A private preview appears in its thread, stays private when it is replaced, and can be published there, even by a bot
// that is not in the room.
func TestPrivatePreviewIsPublishedInPlace(t *testing.T) {
	room, b := botInOps(t, 1)
	room.registerDeploy()
	s := b.connect()
	for _, name := range []string{"#ops", chat.General} {
		command := client.SlashCommand(chat.Where{Name: name}, "/deploy", "")
		command.Thread = room.do(chat.Send{To: name, Body: "root"}).Seq
		room.do(command)
		envelope := s.next()
		for ; envelope.get("type") != "slash_commands"; envelope = s.next() {
			s.ack(envelope)
		}
		s.ackWith(envelope, `{"text": "Working"}`)
		first := room.awaitReply("Working")
		contains(t, room.respond(0, envelope, `{"replace_original": true, "blocks": `+approvalBlocks+`}`), "200 ok")
		preview := room.awaitReply("Deploy *v2*?")
		room.do(useItem(preview, 0, nil))
		click := s.next()
		for ; click.get("type") != "interactive"; click = s.next() {
			s.ack(click)
		}
		s.ack(click).has("payload.channel.name", name[1:], "payload.container.is_ephemeral", "true")
		contains(t, room.respond(0, click, `{"response_type": "in_channel", "text": "Still private"}`), "200 ok")
		room.awaitReply("Still private")
		contains(t, room.respond(0, click, `{"response_type": "in_channel", "delete_original": true, "text": "Out"}`), "200 ok")
		m := room.lastMessage(name)
		if preview.ID != first.ID || preview.Thread != command.Thread || len(room.privateItems()) > 0 {
			t.Errorf("in %s, the preview is %+v, and %d items remain", name, preview, len(room.privateItems()))
		}
		if m.Body != "Out" || m.ReplyTo != command.Thread || m.Placement != chat.InThread || !m.Program {
			t.Errorf("in %s, the last message is %+v", name, m)
		}
	}
}

// A public response that a bot may not post is shown privately, and the bot is told.
func TestPublicResponseFromOutsideHasNoControls(t *testing.T) {
	room, b := botInOps(t, 1)
	room.registerDeploy()
	s := b.connect()
	room.do(chat.Send{To: "ada", Body: "note"})
	for in, content := range map[string]string{chat.General: `"blocks": ` + approvalBlocks, "ada": `"text": "Deploy *v2*?"`} {
		room.do(client.SlashCommand(chat.Where{Name: in}, "/deploy", ""))
		contains(t, room.respond(0, s.ack(s.next()), `{"response_type": "in_channel", `+content+`}`), "400 not_in_channel")
		room.do(chat.MarkPrivate{ID: room.awaitReply("Deploy *v2*?").ID, Dismiss: true})
	}
}

// A response is warned about the arguments that it can't use, but not about those that libraries always send.
func TestResponseWarnsOfIgnoredArguments(t *testing.T) {
	room, b := botInOps(t, 1)
	room.registerDeploy()
	s := b.connect()
	room.do(client.SlashCommand(ops, "/deploy", ""))
	address, err := url.Parse(s.ack(s.next()).get("payload.response_url"))
	check(t, err)
	for _, c := range [][3]string{
		{"a", `"metadata": {"event_type": "e"}`, "argument_ignored"},
		{"b", `"thread_ts": "1.2"`, "argument_ignored"},
		{"c", `"response_type": "ephemeral", "replace_original": true, "blocks": null, "metadata": {"event_type": ""}`, ""},
	} {
		answer, _ := sender(t, room.c, 0).request("POST", address.RequestURI(), `{"text": "`+c[0]+`", `+c[1]+`}`)
		if got := answer.Header.Get("Parley-Warning"); got != c[2] {
			t.Errorf("%s gets the warning %q, want %q", c[1], got, c[2])
		}
		room.awaitReply(c[0])
	}
}

// A private reply appears in the thread that the bot names.
func TestEphemeralReplyInAThread(t *testing.T) {
	room, b := botInOps(t, 1)
	ts := b.ok("chat.postMessage", "channel", "ops", "text", "root").get("ts")
	b.ok("chat.postEphemeral", "channel", "ops", "user", b.ok("users.list").get("members.0.id"), "thread_ts", ts,
		"text", "psst").has("warning", "")
	if got, want := room.awaitReply("psst").Thread, room.lastMessage("#ops").Seq; got != want {
		t.Errorf("the reply is in thread %d, want %d", got, want)
	}
}

// Until the cluster is upgraded, a response to a click is a direct message, and menus and modals are unavailable.
func TestResponsesAtLevel13(t *testing.T) {
	t.Parallel()
	room := hookRoomAtAnyLevel(t, start(t, Config{}, realnettest.Options{NoSearch: true, Older: func(int) bool { return true }}))
	b := newAPIBot(t, room.c, "echo")
	room.do(chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "echo"})
	s := b.connect()
	b.ok("chat.postMessage", "channel", "ops", "blocks", `[{"type": "actions", "elements": [`+severityMenu+`]}]`).
		has("warning", "parts_left_out")
	b.ok("chat.postMessage", "channel", "ops", "blocks", approvalBlocks)
	room.clickLast("#ops", 0)
	click := s.ack(s.next())
	contains(t, room.respond(0, click, `{"text": "Checking"}`), "200 ok")
	room.has("echo", "Only for you, from #ops:\nChecking")
	b.fails("access_denied", "views.open", "trigger_id", click.get("payload.trigger_id"), "view", incidentView)
}

// BenchmarkOpenForm measures the time from a bot's call of views.open until its user has fetched the form, on three idle
// servers. A user may run only 100 commands a minute, so run it with -benchtime=40x.
func BenchmarkOpenForm(b *testing.B) {
	c := start(b, Config{}, realnettest.Options{Size: 3, NoSearch: true, Tuning: realnettest.Patient}).Upgraded()
	room := hookRoom(b, c)
	bot := newAPIBot(b, c, "echo")
	room.registerDeploy()
	view := strings.Replace(incidentView, `"notify_on_close": true,`, "", 1)
	for i, role := range []string{"leader", "follower"} {
		b.Run(role, func(b *testing.B) {
			bot := bot.at(c, (c.Leader()+i)%3)
			s := bot.connect()
			defer s.CloseNow()
			var slowest float64
			for b.Loop() {
				b.StopTimer()
				trigger := room.trigger(s)
				b.StartTimer()
				before := b.Elapsed()
				bot.ok("views.open", "trigger_id", trigger, "view", view)
				form := room.privateItems()[0]
				b.StopTimer()
				slowest = max(slowest, (b.Elapsed() - before).Seconds())
				room.do(chat.MarkPrivate{ID: form.ID, Dismiss: true})
				b.StartTimer()
			}
			b.ReportMetric(b.Elapsed().Seconds()*1000/float64(b.N), "ms/form")
			b.ReportMetric(slowest*1000, "max-ms")
		})
	}
}
