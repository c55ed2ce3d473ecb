package cluster

import (
	"context"
	"strings"
	"unicode/utf8"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/problem"
)

// CustomEmoji returns all of the team's custom emoji, sorted by name.
func (s *Session) CustomEmoji(ctx context.Context) (all replica.EmojiList, _ error) {
	for q := (replica.ListEmoji{}); ; {
		reply, err := s.Query(ctx, q, problem.Details{})
		if err != nil || reply.Emoji == nil {
			return all, err
		}
		all.List = append(all.List, reply.Emoji.List...)
		all.MayAdd = reply.Emoji.MayAdd
		if !reply.Emoji.More || len(reply.Emoji.List) == 0 {
			return all, nil
		}
		q.After = all.List[len(all.List)-1].Name
	}
}

// CompleteEmoji returns the custom emoji names that begin with prefix, for tab completion. It returns nil if no server
// responds in time.
func CompleteEmoji(ctx context.Context, link app.Link, prefix string) (names []string) {
	var q replica.ListEmoji
	if before := []rune(prefix); chat.ValidEmojiName(prefix) {
		before[len(before)-1]--
		q.After = string(before) + string(utf8.MaxRune) // skips all names that sort before the prefix
	} else if prefix != "" {
		return nil
	}
	reply, err := link.Ask(ctx, q, true)
	if err != nil || reply.Emoji == nil {
		return nil
	}
	for _, e := range reply.Emoji.List {
		if strings.HasPrefix(e.Name, prefix) && chat.ValidEmojiName(e.Name) {
			names = append(names, e.Name)
		}
	}
	return names
}
