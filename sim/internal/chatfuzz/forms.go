package chatfuzz

import (
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// This file exercises private replies, public responses, menus and forms.

func (s *swarm) formTopic() topic {
	return topic{
		name: "private replies and forms",
		moves: []func(){s.openForm, s.openForm, s.submitForm, s.submitForm, s.answerSubmission, s.useItem, s.updateForm,
			s.markItem, s.replyPrivately, s.replaceReply, s.respondPublicly, s.chooseInMenu, s.skipToInteractionDeadline},
		prepare:      s.inviteButtonBot,
		scenarios:    []func(string){s.incidentScenario},
		stateQueries: func() []replica.Query { return []replica.Query{replica.ListPrivate{}} },
	}
}

// postAsButtonBot commits a command that a bot can send only with its token.
func (s *swarm) postAsButtonBot(cmd chat.Command) {
	if token := s.model.TokenOf(s.account(buttonBot)); token != (chat.InviteHash{}) {
		s.addCommand(Request{Query: replica.Post{Hash: token, Key: chat.DeriveIdempotencyKey(s.nextSerial(), 0, 0), Command: cmd}})
	}
	s.commitRound()
}

// claimNewest has the bot claim the newest interaction, and returns its ID or 0.
func (s *swarm) claimNewest() uint64 {
	s.commitRound()
	list := s.model.Interactions()
	if len(list) == 0 {
		return 0
	}
	id := list[len(list)-1].ID()
	s.watchBotFeed()
	s.postAsButtonBot(chat.HandleInteraction{ID: id, Step: chat.ClaimInteraction})
	return id
}

// someThread usually returns 0, and otherwise a recent message of the episode's room.
func (s *swarm) someThread() uint64 { return pick(s.fuzzer, 0, 0, s.room.Last(), s.room.Last()/2) }

func (s *swarm) runCommandIn(thread uint64) uint64 {
	s.sendAs(s.user, chat.Interact{In: chat.Where{ID: s.room.ID}, Command: "/deploy", Thread: thread, Date: s.cluster.Date()})
	return s.claimNewest()
}

// newestItem returns the newest private item of a kind, or of any kind for 0, and usually the name of its user.
func (s *swarm) newestItem(kind chat.PrivateKind) (user string, _ chat.PrivateItem) {
	s.commitRound()
	list := s.model.PrivateItems(func(_ *chatmodel.PrivateItem, item chat.PrivateItem) bool { return kind == 0 || item.Kind == kind })
	if len(list) == 0 {
		return s.user, chat.PrivateItem{ID: 1}
	}
	p := pick(s.fuzzer, list[len(list)-1], list[len(list)-1], list[len(list)-1], pick(s.fuzzer, list...))
	if s.oneIn(8) {
		return s.otherUser, p.At(chatmodel.Now)
	}
	return p.User.Name, p.At(chatmodel.Now)
}

func (s *swarm) sampleForm() chat.EncodedForm { return chatmodel.SampleForm(s.oneIn(2), s.oneIn(3)) }

// sampleValues returns values for chatmodel.SampleForm, of which the last also suits chatmodel.SampleMenus.
func (s *swarm) sampleValues() chat.EncodedValues {
	values := chat.Values{nil, {"disk full"}, {s.otherUser}, {pick(s.fuzzer, "a", "b")}}
	if s.oneIn(4) {
		values[1+s.randIntn(3)] = pick(s.fuzzer, nil, []string{s.anyUserName()})
	}
	return values.Encode()
}

func (s *swarm) openForm() {
	open := chat.ChangeForm{Op: chat.OpenForm, Trigger: s.runCommandIn(s.someThread()), Form: s.sampleForm()}
	for range 1 + s.randIntn(4)/3 {
		s.postAsButtonBot(open)
	}
	s.postAsButtonBot(chat.HandleInteraction{ID: open.Trigger, Step: chat.AcknowledgeInteraction})
}

// submitForm presses Submit once or twice.
func (s *swarm) submitForm() {
	user, form := s.newestItem(chat.PrivateForm)
	for range 1 + s.randIntn(2) {
		s.sendAs(user, chat.Interact{Item: form.ID, Version: form.Version, Submit: true, Values: s.sampleValues(),
			Date: s.interactionDate()})
	}
}

func (s *swarm) answerSubmission() {
	s.submitForm()
	id := s.claimNewest()
	errors := chat.Values{{pick(s.fuzzer, "title", "other"), "Too vague"}}.Encode()
	s.postAsButtonBot(pick[chat.Command](s.fuzzer,
		chat.HandleInteraction{ID: id, Step: chat.AcknowledgeInteraction},
		chat.ChangeForm{Op: chat.AnswerWithErrors, Trigger: id, Errors: errors},
		chat.ChangeForm{Op: chat.AnswerWithUpdate, Trigger: id, Form: s.sampleForm()},
		chat.ChangeForm{Op: chat.AnswerWithPush, Trigger: id, Form: s.sampleForm()},
		chat.ChangeForm{Op: chat.AnswerWithClear, Trigger: id}))
}

// useItem clicks a control of a private reply or form once or twice, and the bot pushes or opens a form.
func (s *swarm) useItem() {
	user, item := s.newestItem(0)
	click := chat.Interact{Item: item.ID, Version: pick(s.fuzzer, item.Version, item.Version, item.ID),
		Button: pick[uint64](s.fuzzer, 0, 0, 1, 3), Values: s.sampleValues(), Date: s.interactionDate()}
	for range 1 + s.randIntn(2) {
		s.sendAs(user, click)
	}
	s.postAsButtonBot(chat.ChangeForm{Op: pick(s.fuzzer, chat.PushForm, chat.PushForm, chat.OpenForm), Trigger: s.claimNewest(),
		Form: s.sampleForm()})
	s.sendAs(user, click)
}

func (s *swarm) updateForm() {
	_, form := s.newestItem(chat.PrivateForm)
	s.postAsButtonBot(chat.ChangeForm{Op: chat.UpdateForm, ID: form.ID, Version: pick(s.fuzzer, 0, form.ID), Form: s.sampleForm()})
}

func (s *swarm) markItem() {
	user, item := s.newestItem(0)
	s.sendAs(user, chat.MarkPrivate{ID: item.ID, Dismiss: s.oneIn(2)})
}

func (s *swarm) replyPrivately() {
	if user := s.account(pick(s.fuzzer, s.user, s.user, s.anyUserName())); user != nil {
		s.postAsButtonBot(chat.Respond{User: user.UID, In: s.room.ID, Thread: s.someThread(), Trigger: uint64(s.randIntn(2)),
			Body: "Only for you", Blocks: chatmodel.SampleMenus("private")})
	}
}

// replaceReply replaces or deletes a reply just after a click on it.
func (s *swarm) replaceReply() {
	user, reply := s.newestItem(chat.PrivateReply)
	s.sendAs(user, chat.Interact{Item: reply.ID, Version: reply.Version, Date: s.cluster.Date()})
	s.postAsButtonBot(chat.Respond{Item: reply.ID, Body: pick(s.fuzzer, "", "Replaced", "Replaced"), Blocks: reply.Blocks})
	s.claimNewest()
}

// respondPublicly echoes a command and responds to it, while the bot is outside the room.
func (s *swarm) respondPublicly() {
	user := s.account(s.user)
	if user == nil || s.room.IsDirect() {
		return
	}
	in := chat.Where{ID: s.room.ID}
	response := chat.RespondPublicly{User: user.UID, In: s.room.ID, Thread: s.someThread(), Body: s.uniqueText()}
	s.postAsButtonBot(chat.ChangeRoom{Op: chat.LeaveRoom, Room: in})
	echo := response
	echo.Body = s.uniqueText()
	if echo.EchoOf = s.runCommandIn(response.Thread); echo.EchoOf != 0 {
		s.postAsButtonBot(echo)
	}
	s.postAsButtonBot(response)
	s.sendAs(s.user, chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: buttonBot})
}

// chooseInMenu makes three choices in a message's menu, of which some repeat the previous one.
func (s *swarm) chooseInMenu() {
	text := s.uniqueText()
	s.postAsButtonBot(chat.Send{To: s.room.Name, Body: text, Blocks: chatmodel.SampleMenus(text)})
	msg := s.buttonMessage()
	for range 3 {
		s.sendAs(s.user, chat.Interact{In: chat.Where{ID: msg.Conversation}, Seq: msg.Seq, Version: msg.Version(), Button: 3,
			Values: s.sampleValues(), Date: s.cluster.Date()})
	}
	s.claimNewest()
}

// incidentScenario takes a form through answers, a submission that the bot ignores, and the expiry of its notice.
func (s *swarm) incidentScenario(string) {
	s.openForm()
	s.answerSubmission()
	s.answerSubmission()
	s.replyPrivately()
	s.useItem()
	s.respondPublicly()
	s.openForm()
	s.submitForm()
	s.skipToInteractionDeadline()
	s.markItem()
	if s.oneIn(2) {
		s.cluster.AdvanceTime(day + time.Minute)
		s.sendAs(s.user, chat.Void{})
	}
}
