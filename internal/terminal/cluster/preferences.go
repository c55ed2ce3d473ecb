package cluster

import (
	"context"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
)

// Preferences fetches the account's preferences: stars, closed conversations and saved messages.
func (s *Session) Preferences(ctx context.Context) (attention.Preferences, error) {
	return choicesIn(s.Query(ctx, replica.ListChoices{}, problem.Details{}))
}

// PreferencesInBackground is like Choices, for a query that the user did not request.
func (s *Session) PreferencesInBackground(ctx context.Context) (attention.Preferences, error) {
	return choicesIn(s.askOptional(ctx, replica.ListChoices{}))
}

func choicesIn(reply replica.Reply, err error) (attention.Preferences, error) {
	if reply.Choices == nil {
		return attention.Preferences{}, err
	}
	return attention.PreferencesOf(reply.Choices.List).WithSections(reply.Choices.Sections), err
}

// SetPreference sets a preference. If the account has reached its limit, SetPreference deletes obsolete preferences and retries.
func (s *Session) SetPreference(ctx context.Context, c chat.SetChoice) (replica.Reply, error) {
	reply, full := s.SubmitAndWait(ctx, c, problem.Details{})
	if !problem.HasCode(full, string(chat.TooManyChoices)) {
		return reply, full
	}
	choices, err := s.Preferences(ctx)
	if err != nil {
		return reply, err
	}
	joined, err := s.Conversations(ctx)
	if err != nil {
		return reply, err
	}
	useless := choices.PruneCommands(joined)
	if len(useless) == 0 {
		return reply, full
	}
	if err := s.setChoices(ctx, useless[:min(len(useless), maxConcurrent)]); err != nil {
		return reply, err
	}
	return s.SubmitAndWait(ctx, c, problem.Details{})
}

func (s *Session) setChoices(ctx context.Context, list []chat.SetChoice) error {
	return RunConcurrently(len(list), func(i int) error {
		_, err := s.Link.Do(ctx, list[i])
		return err
	})
}

// AcceptRooms clears the indicator on rooms that the account was added to, now that the user has seen them.
func (s *Session) AcceptRooms(ctx context.Context, list ...chat.Summary) {
	if !slices.ContainsFunc(list, func(c chat.Summary) bool { return c.Added }) {
		return
	}
	if choices, err := s.PreferencesInBackground(ctx); err == nil {
		_ = s.setChoices(ctx, choices.AcceptAll(list)) // on failure, the indicator just stays
	}
}

// ShowAsUnread gives a muted conversation an indicator, now that its read marker was moved back to read.
func (s *Session) ShowAsUnread(ctx context.Context, id chat.ConversationID, read uint64) error {
	rules, err := s.NotifyRules(ctx)
	if err != nil {
		return err
	}
	return s.setChoices(ctx, attention.ShowAsUnread(id, rules.Level(id), read))
}

// Message fetches one message. It returns the zero Event if the message is erased or the account may not read it.
func (s *Session) Message(ctx context.Context, m event.MessageID) (event.Event, error) {
	reply, err := s.askOptional(ctx, replica.History{Conversation: m.Conversation, After: m.Seq - 1, Limit: 1})
	if page := s.PageEvents(reply); len(page) > 0 && page[0].Seq == m.Seq {
		return page[0], nil
	}
	return event.Event{}, ignoreNotFound(err)
}

// SavedMessages fetches the current text of the saved messages, most recently saved first. A limit of 0 means all. Like
// the web app, it unsaves messages that no longer exist.
func (s *Session) SavedMessages(ctx context.Context, limit int) (list []event.Event, _ error) {
	choices, err := s.Preferences(ctx)
	if err != nil {
		return nil, err
	}
	var gone []chat.SetChoice
	for some := range slices.Chunk(choices.Saved, maxConcurrent) {
		messages := make([]event.Event, len(some))
		if err := RunConcurrently(len(some), func(i int) (err error) {
			messages[i], err = s.Message(ctx, some[i])
			return err
		}); err != nil {
			return nil, err
		}
		for i := range some {
			if messages[i].Seq != 0 && !messages[i].Unsent() {
				list = append(list, messages[i])
			} else {
				gone = append(gone, attention.Save(some[i], false))
			}
		}
		if limit > 0 && len(list) >= limit {
			list = list[:limit]
			break
		}
	}
	if !s.Settings.Stale { // a stale read may miss a message that exists
		_ = s.setChoices(ctx, gone) // retried by the next listing
	}
	s.AddQuotes(ctx, list)
	return list, nil
}
