package chatfuzz

import (
	"reflect"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// Each fuzzer action sets only the options that its author thought of, and acts on the usual kind of account or room,
// so some combinations never occur. The swarm therefore mutates random parts of any command, regardless of which action
// built it. Fields are recognised by their type and value, so a new command or field needs no code here.

// commandMutation says how often the commands of the current action are mutated. The zero value changes nothing.
type commandMutation struct {
	oneCommandIn int // one command in this many is mutated
}

// withMutations wraps an action so that its commands are mutated. The commands that prepare and end an episode are not.
func (c *fuzzer) withMutations(move func(), v commandMutation) func() {
	return func() {
		c.mutation = v
		move()
		c.mutation = commandMutation{}
	}
}

// mutateRequest may mutate parts of the command in a request.
func (c *fuzzer) mutateRequest(o Request) Request {
	if c.mutation.oneCommandIn == 0 || !c.oneIn(c.mutation.oneCommandIn) {
		return o
	}
	switch q := o.Query.(type) {
	case replica.Operate:
		q.Command = c.mutateCommand(q.Command)
		o.Query = q
	case replica.Post:
		q.Command = c.mutateCommand(q.Command)
		o.Query = q
	case nil:
		o.Command = c.mutateCommand(o.Command)
		if !chat.InfoOf(o.Command).FirstContact && c.oneIn(6) {
			if d := c.pickDevice(c.accountOfAnyKind().Name); d != nil {
				o.Device = d.ID
			}
		}
	}
	return o
}

// mutateCommand randomly changes a command's options and target. It returns cmd, which may be nil, if no client could
// send the result.
func (c *fuzzer) mutateCommand(cmd chat.Command) chat.Command {
	if cmd == nil {
		return nil
	}
	v := reflect.New(reflect.TypeOf(cmd)).Elem()
	v.Set(reflect.ValueOf(cmd))
	var fields []reflect.Value
	for f, field := range v.Fields() {
		if f.IsExported() {
			fields = append(fields, field)
			c.mutateOption(field)
		}
	}
	if len(fields) > 0 {
		c.mutateTarget(pick(c, fields...), fields)
	}
	varied, err := chat.DecodeCommand(chat.EncodeCommand(v.Interface().(chat.Command)))
	if err != nil || chat.InfoOf(varied).Level > c.model.Level() {
		return cmd
	}
	return varied
}

// mutateOption sets a flag to a random value. It occasionally replaces an enumeration or a bit set with a value that
// any earlier command had. Other values may be invalid in ways that the model doesn't know.
func (c *fuzzer) mutateOption(field reflect.Value) {
	switch field.Kind() {
	case reflect.Bool:
		if c.oneIn(3) {
			field.SetBool(!field.Bool())
		}
	case reflect.Uint8:
		if !slices.Contains(c.seenEnumValues, field.Interface()) {
			c.seenEnumValues = append(c.seenEnumValues, field.Interface())
		}
		if c.oneIn(4) {
			field.Set(reflect.ValueOf(pick(c, slices.DeleteFunc(slices.Clone(c.seenEnumValues), func(value any) bool {
				return reflect.TypeOf(value) != field.Type()
			})...)))
		}
	}
}

// mutateTarget replaces the account or conversation that field refers to, if any, in all of a command's fields.
func (c *fuzzer) mutateTarget(field reflect.Value, all []reflect.Value) {
	var before, after []any
	switch a, v := c.resolveReference(field.Interface()); {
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

// resolveReference returns the account or the conversation that a field's value identifies. Both may be nil.
func (c *fuzzer) resolveReference(value any) (*chatmodel.Account, *chatmodel.Conversation) {
	switch value := value.(type) {
	case chat.UID:
		return c.model.Account(value), nil
	case chat.ConversationID:
		return nil, c.model.Conversation(value)
	case chat.Where:
		if value.ID != 0 {
			return c.resolveReference(value.ID)
		}
		return c.resolveReference(value.Name)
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

// varyEpisodeTarget independently draws the kinds of an episode's two accounts, its room and its message's conversation.
func (s *swarm) varyEpisodeTarget() {
	in := chat.Where{ID: s.room.ID}
	for _, changes := range [][]func(){
		{ // the other account
			func() { s.makeGuest(s.otherUser) }, s.inviteBot,
			func() { s.commitAsOperator(chat.SetRole{Name: s.otherUser, Admin: true}) },
		},
		{ // the room
			func() { s.sendAs(s.user, s.configureCommand(chat.ShareHistory, "")) },
			func() { s.sendAs(s.user, chat.SetRoomOption{Room: in, Option: chat.OwnersOnly, On: true}) },
			func() { s.commitAsOperator(chat.SetRoomOption{Room: in, Option: chat.AutoJoin, On: true}) },
		},
		{ // the message's conversation
			func() { s.moveTargetMessageTo(chat.General) },
			func() { s.moveTargetMessageTo(s.groupDMName(s.names...)) },
			func() { s.moveTargetMessageTo(s.user) },
		},
		{ // the user
			func() { s.makeGuest(s.user) },
			func() { s.commitAsOperator(chat.SetRole{Name: s.user, Admin: true}) },
		},
	} {
		if s.oneIn(4) {
			pick(s.fuzzer, changes...)()
		}
	}
	s.commitRound()
}

func (s *swarm) makeGuest(name string) {
	s.commitAsOperator(chat.SetRole{Name: name, Guest: true, Rooms: s.room.Name})
}

// inviteBot makes a bot with a device the episode's other user.
func (s *swarm) inviteBot() {
	s.signInBot()
	s.otherUser = botName
	s.sendAs(s.user, chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{ID: s.room.ID}, User: botName})
}

// moveTargetMessageTo sends a message to a conversation, and makes it the episode's message.
func (s *swarm) moveTargetMessageTo(to string) {
	seq := s.sendTexts(s.user, to, 1)
	if v, _ := s.model.Find(s.account(s.user), chat.Where{Name: to}, chatmodel.Now); v != nil {
		s.conversation = v
		s.messageSeq = seq
	}
}
