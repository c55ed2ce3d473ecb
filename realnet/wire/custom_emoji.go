package wire

import (
	"errors"

	"parley/core/chat"
	"parley/core/replica"
)

// emojiCodecs encode, decode and validate the commands and queries for custom emoji.
var emojiCodecs = []*callCodec{
	newCallCodec(
		func(c chat.AddEmoji) *Call_AddEmoji {
			return &Call_AddEmoji{&AddEmoji{Name: c.Name, File: uint64(c.File)}}
		},
		func(w *Call) (chat.AddEmoji, error) {
			return chat.AddEmoji{Name: w.GetAddEmoji().GetName(), File: chat.FileID(w.GetAddEmoji().GetFile())}, nil
		},
		func(c chat.AddEmoji) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(c chat.RemoveEmoji) *Call_RemoveEmoji { return &Call_RemoveEmoji{&RemoveEmoji{Name: c.Name}} },
		func(w *Call) (chat.RemoveEmoji, error) {
			return chat.RemoveEmoji{Name: w.GetRemoveEmoji().GetName()}, nil
		},
		func(c chat.RemoveEmoji) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(q replica.ListEmoji) *Call_ListEmoji {
			return &Call_ListEmoji{&ListEmoji{After: q.After, Only: q.Only, Limit: encodeLimit(q.Limit)}}
		},
		func(w *Call) (replica.ListEmoji, error) {
			m := w.GetListEmoji()
			return replica.ListEmoji{After: m.GetAfter(), Only: m.GetOnly(), Limit: limit(m.GetLimit())}, nil
		},
		func(q replica.ListEmoji) error { return errors.Join(text("after", q.After), text("names", q.Only)) },
	),
}

func encodeEmojiList(l *replica.EmojiList) *EmojiList {
	if l == nil {
		return nil
	}
	w := &EmojiList{More: l.More, MayAdd: l.MayAdd}
	for _, e := range l.List {
		w.List = append(w.List, &CustomEmoji{Name: e.Name, File: EncodeFile(&e.File), By: e.By, MayRemove: e.MayRemove})
	}
	return w
}

func decodeEmojiList(w *EmojiList) (*replica.EmojiList, error) {
	list, err := decodeEach("emoji", w.GetList(), func(m *CustomEmoji) (chat.CustomEmoji, error) {
		file, err := DecodeFile(m.GetFile())
		e := chat.CustomEmoji{Name: m.GetName(), File: file, By: m.GetBy(), MayRemove: m.GetMayRemove()}
		return e, errors.Join(err, text("name of an emoji", e.Name), text("name", e.By))
	})
	return &replica.EmojiList{List: list, More: w.GetMore(), MayAdd: w.GetMayAdd()}, err
}
