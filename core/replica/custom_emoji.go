package replica

import (
	"strings"

	"parley/core/chat"
)

// ListEmoji asks for a page of the custom emoji whose names sort after After. If Only is set, it asks instead for the
// emoji in that comma-separated list of names. Unknown names are omitted.
type ListEmoji struct {
	After string
	Only  string
	Limit int // at most 500, which is also the default
}

// EmojiList is the response to ListEmoji.
type EmojiList struct {
	List   []chat.CustomEmoji
	More   bool
	MayAdd bool // whether the account may add emoji
}

const maxEmojiPage = 500

func (q ListEmoji) limit() int { return clampPage(q.Limit, maxEmojiPage, maxEmojiPage) }

func (q ListEmoji) price(*Machine) (messages, bytes int) { return 0, q.limit() * listItemBytes }

func (q ListEmoji) answer(m *Machine, a asking) {
	set := m.chat.Emoji()
	page := EmojiList{MayAdd: set.MayAdd(a.uid)}
	if q.Only == "" {
		page.List, page.More = set.After(a.uid, q.After, q.limit())
	}
	for name := range strings.SplitSeq(q.Only, ",") {
		if e, ok := set.Named(a.uid, name); ok && len(page.List) < q.limit() {
			page.List = append(page.List, e)
		}
	}
	m.respondWithList(a, Reply{Emoji: &page})
}
