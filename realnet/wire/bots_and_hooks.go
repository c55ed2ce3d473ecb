package wire

import (
	"errors"
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
)

// This file encodes and decodes webhooks, bots and imports.

// botAndHookCodecs encode, decode and validate the commands and queries for bots and webhooks.
var botAndHookCodecs = []*callCodec{
	newCallCodec(
		func(c chat.CreateHook) *Call_CreateHook {
			return &Call_CreateHook{&CreateHook{Room: encodeWhere(c.Room), Name: c.Name, Hash: clone(c.Hash[:])}}
		},
		func(w *Call) (chat.CreateHook, error) {
			m := w.GetCreateHook()
			c := chat.CreateHook{Room: decodeWhere(m.GetRoom()), Name: m.GetName()}
			err := fill("hash of a token", c.Hash[:], m.GetHash())
			return c, err
		},
		func(c chat.CreateHook) error { return errors.Join(text("room", c.Room.Name), text("name", c.Name)) },
	),
	newCallCodec(
		func(c chat.RevokeHook) *Call_RevokeHook { return &Call_RevokeHook{&RevokeHook{Id: uint64(c.ID)}} },
		func(w *Call) (chat.RevokeHook, error) {
			return chat.RevokeHook{ID: chat.UID(w.GetRevokeHook().GetId())}, nil
		},
		noTextToCheck[chat.RevokeHook],
	),
	newCallCodec(
		func(c chat.SetHookOption) *Call_SetHookOption {
			return &Call_SetHookOption{&SetHookOption{Id: uint64(c.ID), Option: uint32(c.Option), Value: c.Value}}
		},
		func(w *Call) (chat.SetHookOption, error) {
			c := w.GetSetHookOption()
			option := chat.BotOption(enumByte(c.GetOption()))
			return chat.SetHookOption{ID: chat.UID(c.GetId()), Option: option, Value: c.GetValue()}, nil
		},
		noTextToCheck[chat.SetHookOption],
	),
	newCallCodec(
		func(q replica.ListHooks) *Call_ListHooks {
			return &Call_ListHooks{&ListHooks{Room: encodeWhere(q.Room)}}
		},
		func(w *Call) (replica.ListHooks, error) {
			return replica.ListHooks{Room: decodeWhere(w.GetListHooks().GetRoom())}, nil
		},
		func(q replica.ListHooks) error { return text("room", q.Room.Name) },
	),
	newCallCodec(
		func(c chat.CreateBot) *Call_CreateBot {
			return &Call_CreateBot{&CreateBot{Name: c.Name, Hash: clone(c.Hash[:])}}
		},
		func(w *Call) (chat.CreateBot, error) {
			c := chat.CreateBot{Name: w.GetCreateBot().GetName()}
			err := fill("hash of a token", c.Hash[:], w.GetCreateBot().GetHash())
			return c, err
		},
		func(c chat.CreateBot) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(c chat.SetBotToken) *Call_SetBotToken {
			return &Call_SetBotToken{&SetBotToken{Name: c.Name, Hash: clone(c.Hash[:]), Keep: uint32(c.Keep)}}
		},
		func(w *Call) (chat.SetBotToken, error) {
			c := chat.SetBotToken{Name: w.GetSetBotToken().GetName(), Keep: decodeKeepFlags(w.GetSetBotToken().GetKeep())}
			err := fill("hash of a token", c.Hash[:], w.GetSetBotToken().GetHash())
			return c, err
		},
		func(c chat.SetBotToken) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(c chat.SetBotOption) *Call_SetBotOption {
			return &Call_SetBotOption{&SetBotOption{Name: c.Name, Option: uint32(c.Option), Value: c.Value}}
		},
		func(w *Call) (chat.SetBotOption, error) {
			c := w.GetSetBotOption()
			return chat.SetBotOption{Name: c.GetName(), Option: chat.BotOption(min(c.GetOption(), 255)),
				Value: c.GetValue()}, nil
		},
		func(c chat.SetBotOption) error { return text("name", c.Name) },
	),
}

func encodeBotRefusal(r chat.BotRefusal) *BotRefusal {
	if r == (chat.BotRefusal{}) {
		return nil
	}
	return &BotRefusal{Error: r.Error, Method: r.Method, Channel: r.Channel, Date: r.Date}
}

func decodeBotRefusal(w *BotRefusal) (chat.BotRefusal, error) {
	r := chat.BotRefusal{Error: w.GetError(), Method: w.GetMethod(), Channel: w.GetChannel(), Date: w.GetDate()}
	return r, errors.Join(longText("refusal", r.Error), longText("method", r.Method), longText("channel", r.Channel))
}

func encodeGivenUp(g chat.GivenUp) *GivenUp {
	if g == (chat.GivenUp{}) {
		return nil
	}
	return &GivenUp{Count: g.Count, Event: g.Event, Channel: g.Channel, Seq: g.Seq, Date: g.Date}
}

func decodeGivenUp(w *GivenUp) (chat.GivenUp, error) {
	g := chat.GivenUp{Count: w.GetCount(), Event: w.GetEvent(), Channel: w.GetChannel(),
		Seq: w.GetSeq(), Date: w.GetDate()}
	return g, errors.Join(longText("event", g.Event), longText("channel", g.Channel))
}

func encodeHooks(l *replica.HookList) *HookList {
	if l == nil {
		return nil
	}
	w := &HookList{}
	for _, h := range l.Hooks {
		w.Hooks = append(w.Hooks, &Hook{
			Id: uint64(h.ID), Name: h.Name, Room: uint64(h.Room), RoomName: h.RoomName, Maker: h.Maker, Date: h.Date,
			LastDate: h.LastDate, Paused: uint32(h.Paused),
			MakerSuspended: h.MakerSuspended, RoomArchived: h.RoomArchived, Refusal: encodeBotRefusal(h.Refusal),
		})
	}
	return w
}

func decodeHooks(w *HookList) (*replica.HookList, error) {
	list, err := decodeEach("webhooks", w.GetHooks(), func(m *Hook) (chat.Hook, error) {
		refusal, err := decodeBotRefusal(m.GetRefusal())
		h := chat.Hook{
			ID: chat.UID(m.GetId()), Name: m.GetName(), Room: chat.ConversationID(m.GetRoom()),
			RoomName: m.GetRoomName(), Maker: m.GetMaker(),
			Date: m.GetDate(), LastDate: m.GetLastDate(), MakerSuspended: m.GetMakerSuspended(),
			RoomArchived: m.GetRoomArchived(),
			Paused:       chat.PauseReason(enumByte(m.GetPaused())),
			Refusal:      refusal,
		}
		return h, errors.Join(err, texts("names of a webhook", []string{h.Name, h.RoomName, h.Maker}))
	})
	return &replica.HookList{Hooks: list}, err
}

func encodeRelay(r *replica.Relay) *Relay {
	if r.Post != nil {
		return &Relay{Post: chat.EncodeCommand(*r.Post)}
	}
	return &Relay{Messages: encodeCommands(r.Messages)}
}

func decodeRelay(w *Relay) (*replica.Relay, error) {
	if (len(w.GetPost()) == 0) == (len(w.GetMessages()) == 0) {
		return nil, errors.New("a relay has either a post or messages")
	}
	if len(w.GetMessages()) > 0 {
		list, err := decodeCommands[chat.ImportMessage](w.GetMessages())
		return &replica.Relay{Messages: list}, err
	}
	posts, err := decodeCommands[chat.Post]([][]byte{w.GetPost()})
	if err != nil {
		return nil, err
	}
	return &replica.Relay{Post: &posts[0]}, nil
}

// EncodeImportBatch converts a batch of imported messages to its wire form.
func EncodeImportBatch(list []chat.ImportMessage) *ImportBatch {
	return &ImportBatch{Messages: encodeCommands(list)}
}

// DecodeImportBatch decodes a batch of imported messages.
func DecodeImportBatch(w *ImportBatch) ([]chat.ImportMessage, error) {
	return decodeCommands[chat.ImportMessage](w.GetMessages())
}

func encodeCommands[C chat.Command](list []C) [][]byte {
	encoded := make([][]byte, len(list))
	for i, c := range list {
		encoded[i] = chat.EncodeCommand(c)
	}
	return encoded
}

func decodeCommands[C chat.Command](encoded [][]byte) ([]C, error) {
	if err := atMost("commands", len(encoded), MaxItems); err != nil {
		return nil, err
	}
	list := make([]C, len(encoded))
	for i, b := range encoded {
		cmd, err := chat.DecodeCommand(b)
		if err != nil {
			return nil, fmt.Errorf("command %d: %w", i, err)
		}
		var ok bool
		if list[i], ok = cmd.(C); !ok {
			return nil, fmt.Errorf("command %d is a %T, want a %T", i, cmd, list[i])
		}
	}
	return list, nil
}
