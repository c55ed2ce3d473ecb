package verbs

import (
	"cmp"
	"context"
	"strings"
	"time"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
)

// messageRef identifies the message that a command such as react or pin acts on.
type messageRef struct {
	name string // conversation name
	seq  uint64 // sequence number, or cluster.LastMessage
	// root is the thread in which to find the last message, or 0 for the conversation itself.
	root uint64
}

// parseMessage parses CONV NUMBER at the start of a command's arguments.
func parseMessage(list []string) (messageRef, error) {
	name := format.Bare(list[0])
	seq, err := parseSeq(list[1])
	return messageRef{name: name, seq: seq}, cmp.Or(cluster.CheckConversation(name), err)
}

// withValidAddress wraps a job so that it first checks that name is a valid conversation address.
func withValidAddress(name string, job cluster.Job) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		if err := s.CheckAddress(ctx, name); err != nil {
			return cluster.JobResult{}, err
		}
		return job(ctx, s)
	}
}

// find returns the message's conversation and sequence number. It fetches messages only to resolve "last".
func (m messageRef) find(ctx context.Context, s *cluster.Session) (chat.Where, uint64, error) {
	name := s.WholeName(m.name)
	in := chat.ParseWhere(name)
	if err := s.CheckAddress(ctx, name); err != nil {
		return in, 0, err
	}
	switch {
	case m.seq != cluster.LastMessage:
		return in, m.seq, nil
	case m.root != 0:
		t, err := s.Thread(ctx, replica.History{With: name, Root: m.root, Latest: true}, 1)
		if err != nil {
			return in, 0, err
		}
		return in, t.Messages[len(t.Messages)-1].Seq, nil
	}
	e, err := s.LastOf(ctx, name, 0, "with a text", func(e *event.Event) bool { return !e.Unsent() })
	in.ID = e.Conversation
	return in, e.Seq, err
}

// findOnce is like find, for a command with an optional idempotency key. Every run with the same key must submit the
// same command, so "last" stays the message that the first run found.
func (m messageRef) findOnce(ctx context.Context, s *cluster.Session, key string) (chat.Where, uint64, error) {
	if key == "" || m.seq != cluster.LastMessage {
		return m.find(ctx, s)
	}
	record, err := s.Profile.OpenUploadRecord(ctx, "\x00\x00"+key) // separate from the key's other records
	if err != nil {
		return chat.Where{}, 0, err
	}
	defer func() { _ = record.Close() }() // the record is already saved or not needed
	taken, err := s.HasKey(key)
	if err != nil {
		return chat.Where{}, 0, err
	}
	// A concurrent run may have saved the record without having submitted its command yet.
	isConcurrent := time.Since(time.UnixMilli(record.TypedAt)) < s.Settings.Timeout
	if record.LastSeq == 0 || (!taken && !isConcurrent) {
		if _, record.LastSeq, err = m.find(ctx, s); err != nil {
			return chat.Where{}, 0, err
		}
		record.TypedAt = time.Now().UnixMilli()
		if err := saveRecord(record); err != nil {
			return chat.Where{}, 0, err
		}
	}
	m.seq = record.LastSeq
	return m.find(ctx, s)
}

// parseTypedMessage parses [#ROOM|@NAME] [N] from the arguments of a line-mode command. more is the number of arguments
// that must follow. Omitted parts default to the last message of the current conversation or thread.
func parseTypedMessage(d *linemode.Dialogue, words []string, more int) (m messageRef, rest []string, ok bool) {
	if len(words) > more {
		m.name, words = cutConversation(words)
	}
	if m.name == "" {
		m.name = d.Conversation()
		m.root = d.Thread()
	}
	if len(words) > more {
		if words[0] != "." {
			var err error
			if m.seq, err = parseSeq(words[0]); err != nil {
				return m, nil, false
			}
		}
		words = words[1:]
	}
	return m, words, len(words) == more
}

const noConversationHint = "in which conversation? Type @NAME or #ROOM first"

// runOnMessage runs a line-mode command that acts on a message. more is the usage of the arguments after N. Without
// arguments, the command lists recent messages with their numbers.
func runOnMessage(
	d *linemode.Dialogue, c linemode.Call, more string, job func(messageRef, []string) cluster.Job,
) []linemode.Action {
	how := `\` + c.Verb + " N" + more + "; use . as N for the latest message"
	words := strings.Fields(c.Rest)
	switch m, rest, ok := parseTypedMessage(d, words, len(strings.Fields(more))); {
	case m.name == "":
		return d.Invalid(c.Line, noConversationHint)
	case len(words) == 0:
		return d.Run(listNumberedMessages(d, how))
	case !ok:
		return d.Invalid(c.Line, how)
	case m.seq == cluster.LastMessage && d.HasPendingSends():
		return d.Refuse(errLastMessagePending)
	default:
		return d.Run(job(m, rest))
	}
}
