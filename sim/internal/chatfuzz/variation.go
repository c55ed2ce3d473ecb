package chatfuzz

import (
	"reflect"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// A move sets the options that its author thought of, and acts on the usual kind of account or room, so some
// combinations never occur. The swarm therefore redraws parts of any command independently of the move that built it.
// Fields are recognised by their type and value, so a new command or field needs no code here.

// variation says how the commands of the current move are redrawn. The zero value changes nothing.
type variation struct {
	oneIn int // one command in this many is redrawn
}

// varied returns a move whose commands are redrawn. The commands that prepare and end an episode are not.
func (c *fuzzer) varied(move func(), v variation) func() {
	return func() {
		c.variation = v
		move()
		c.variation = variation{}
	}
}

// vary may redraw parts of the command in a request.
func (c *fuzzer) vary(o Request) Request {
	if c.variation.oneIn == 0 || !c.oneIn(c.variation.oneIn) {
		return o
	}
	switch q := o.Query.(type) {
	case replica.Operate:
		q.Command = c.varyCommand(q.Command)
		o.Query = q
	case replica.Post:
		q.Command = c.varyCommand(q.Command)
		o.Query = q
	case nil:
		o.Command = c.varyCommand(o.Command)
		if !chat.InfoOf(o.Command).FirstContact && c.oneIn(6) {
			if d := c.device(c.accountOfAnyKind().Name); d != nil {
				o.Device = d.ID
			}
		}
	}
	return o
}

// varyCommand redraws a command's options and target. It returns cmd, which may be nil, if no client could send the
// result.
func (c *fuzzer) varyCommand(cmd chat.Command) chat.Command {
	if cmd == nil {
		return nil
	}
	v := reflect.New(reflect.TypeOf(cmd)).Elem()
	v.Set(reflect.ValueOf(cmd))
	var fields []reflect.Value
	for f, field := range v.Fields() {
		if f.IsExported() {
			fields = append(fields, field)
			c.varyOption(field)
		}
	}
	if len(fields) > 0 {
		c.varyTarget(pick(c, fields...), fields)
	}
	varied, err := chat.DecodeCommand(chat.EncodeCommand(v.Interface().(chat.Command)))
	if err != nil || chat.InfoOf(varied).Level > c.model.Level() {
		return cmd
	}
	return varied
}

// varyOption redraws a flag. It occasionally replaces an enumeration or a bit set with a value that any earlier command
// had. Other values may be invalid in ways that the model doesn't know.
func (c *fuzzer) varyOption(field reflect.Value) {
	switch field.Kind() {
	case reflect.Bool:
		if c.oneIn(3) {
			field.SetBool(!field.Bool())
		}
	case reflect.Uint8:
		if !slices.Contains(c.enumerations, field.Interface()) {
			c.enumerations = append(c.enumerations, field.Interface())
		}
		if c.oneIn(4) {
			field.Set(reflect.ValueOf(pick(c, slices.DeleteFunc(slices.Clone(c.enumerations), func(value any) bool {
				return reflect.TypeOf(value) != field.Type()
			})...)))
		}
	}
}

// varyTarget replaces the account or conversation that field refers to, if any, in all of a command's fields.
func (c *fuzzer) varyTarget(field reflect.Value, all []reflect.Value) {
	var before, after []any
	switch a, v := c.referredTo(field.Interface()); {
	case a != nil:
		before = referencesToAccount(a)
		after = referencesToAccount(c.accountOfAnyKind())
	case v != nil:
		before = referencesToConversation(v)
		after = referencesToConversation(c.conversationOfAnyKind())
	}
	for _, f := range all {
		if f.Comparable() && !f.IsZero() {
			if i := slices.Index(before, f.Interface()); i >= 0 && !reflect.ValueOf(after[i]).IsZero() {
				f.Set(reflect.ValueOf(after[i]))
			}
		}
	}
}

// referredTo returns the account or the conversation that a field's value identifies. Both may be nil.
func (c *fuzzer) referredTo(value any) (*chatmodel.Account, *chatmodel.Conversation) {
	switch value := value.(type) {
	case chat.UID:
		return c.model.Account(value), nil
	case chat.ConversationID:
		return nil, c.model.Conversation(value)
	case chat.Where:
		if value.ID != 0 {
			return c.referredTo(value.ID)
		}
		return c.referredTo(value.Name)
	case string:
		for _, v := range slices.Backward(c.model.Conversations()) {
			if value != "" && v.Name == value {
				return nil, v
			}
		}
		return c.account(value), nil
	}
	return nil, nil
}

func referencesToAccount(a *chatmodel.Account) []any {
	return []any{a.Name, a.UID, chat.Where{Name: a.Name}}
}

func referencesToConversation(v *chatmodel.Conversation) []any {
	return []any{v.Name, v.ID, chat.Where{Name: v.Name}, chat.Where{ID: v.ID}}
}

// accountOfAnyKind returns an account. Each kind that exists, such as a suspended bot, is equally likely.
func (c *fuzzer) accountOfAnyKind() *chatmodel.Account {
	return pickByKind(c, c.model.Accounts(), func(a *chatmodel.Account) [6]bool {
		return [...]bool{a.Exists(), a.Suspended, a.Admin(), a.Guest(), a.IsIntegration(), len(a.Devices) > 0}
	})
}

// conversationOfAnyKind returns a conversation. Each kind that exists, such as an archived private room, is equally
// likely.
func (c *fuzzer) conversationOfAnyKind() *chatmodel.Conversation {
	return pickByKind(c, c.model.Conversations(), func(v *chatmodel.Conversation) [8]bool {
		return [...]bool{v.IsDirect(), v.IsGroup(), v.Private, v.IsGeneral(), v.Name == chat.WarningRoom, v.Source != "",
			v.Active(chatmodel.Now), v.Deleted(chatmodel.Now)}
	})
}

// pickByKind draws one of the kinds in a non-empty list, and returns the last item of that kind.
func pickByKind[T any, Kind comparable](c *fuzzer, list []T, kindOf func(T) Kind) T {
	var kinds []Kind
	var newest []T
	for _, item := range slices.Backward(list) {
		if kind := kindOf(item); !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
			newest = append(newest, item)
		}
	}
	return pick(c, newest...)
}

// varySubject independently draws the kinds of an episode's two accounts, its room and its message's conversation.
func (s *swarm) varySubject() {
	in := chat.Where{ID: s.room.ID}
	for _, changes := range [][]func(){
		{ // the other account
			func() { s.makeGuest(s.other) }, s.inviteBot,
			func() { s.commitAsOperator(chat.SetRole{Name: s.other, Admin: true}) },
		},
		{ // the room
			func() { s.do(s.person, s.configure(chat.ShareHistory, "")) },
			func() { s.do(s.person, chat.SetRoomOption{Room: in, Option: chat.OwnersOnly, On: true}) },
			func() { s.commitAsOperator(chat.SetRoomOption{Room: in, Option: chat.AutoJoin, On: true}) },
		},
		{ // the message's conversation
			func() { s.moveSubjectTo(chat.General) },
			func() { s.moveSubjectTo(s.groupName(s.names...)) },
			func() { s.moveSubjectTo(s.person) },
		},
		{ // the user
			func() { s.makeGuest(s.person) },
			func() { s.commitAsOperator(chat.SetRole{Name: s.person, Admin: true}) },
		},
	} {
		if s.oneIn(4) {
			pick(s.fuzzer, changes...)()
		}
	}
	s.commit()
}

func (s *swarm) makeGuest(name string) {
	s.commitAsOperator(chat.SetRole{Name: name, Guest: true, Rooms: s.room.Name})
}

// inviteBot makes a bot with a device the episode's other user.
func (s *swarm) inviteBot() {
	s.signInBot()
	s.other = botName
	s.do(s.person, chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{ID: s.room.ID}, User: botName})
}

// moveSubjectTo sends a message to a conversation, and makes it the episode's message.
func (s *swarm) moveSubjectTo(to string) {
	seq := s.sendTexts(s.person, to, 1)
	if v, _ := s.model.Find(s.account(s.person), chat.Where{Name: to}, chatmodel.Now); v != nil {
		s.place = v
		s.seq = seq
	}
}
