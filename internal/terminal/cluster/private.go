package cluster

import (
	"context"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
)

// PrivateItems fetches the account's private replies, notices and forms, oldest first. An older server has none. The
// read is never stale, because callers use it to learn what became of their own commands.
func (s *Session) PrivateItems(ctx context.Context) ([]chat.PrivateItem, error) {
	reply, err := s.Link.Ask(ctx, replica.ListPrivate{}, false)
	if reply.PrivateItems != nil {
		isUnknown := func(p chat.PrivateItem) bool { return p.Kind < chat.PrivateReply || p.Kind > chat.PrivateForm }
		return slices.DeleteFunc(reply.PrivateItems.Items, isUnknown), nil
	}
	if err = queryError(reply, err); problem.HasCode(err, string(replica.OlderServer)) {
		return nil, nil
	}
	return nil, err
}

// PrivateToShow is like PrivateItems, but names each item's conversation and omits the forms that were accepted.
func (s *Session) PrivateToShow(ctx context.Context) (list []event.Private, _ error) {
	items, err := s.PrivateItems(ctx)
	if err != nil {
		return nil, err
	}
	names := map[chat.ConversationID]string{0: ""}
	for _, item := range items {
		if item.State == chat.FormAccepted {
			continue
		}
		if _, isKnown := names[item.Conversation]; !isKnown {
			c, err := s.SummaryOf(ctx, item.Conversation)
			if err != nil {
				return nil, err
			}
			names[item.Conversation] = c.Name
		}
		list = append(list, event.Private{PrivateItem: item, In: names[item.Conversation]})
	}
	return list, nil
}

// MarkSeen records that replies and notices were shown. A failure is only a warning, because they are then shown again.
func (s *Session) MarkSeen(ctx context.Context, items ...event.Private) {
	for _, p := range items {
		if !p.Seen && p.Kind != chat.PrivateForm {
			_, err := s.SubmitAndWait(ctx, chat.MarkPrivate{ID: p.ID}, problem.Details{})
			s.Warn(fmt.Sprintf("could not mark %s as seen", p.Ref()), err)
		}
	}
}

// TakePrivateChanged reports whether the private items may have changed since the last call.
func (r *Reader) TakePrivateChanged() bool {
	changed := r.privateChanged
	r.privateChanged = false
	return changed
}
