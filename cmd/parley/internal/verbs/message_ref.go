package verbs

import (
	"cmp"
	"context"
	"strings"

	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
)

// messageRef is how reactions, pins and threads name a message.
type messageRef struct {
	name string // of the conversation
	seq  uint64 // or cluster.LastMessage
	root uint64 // the last message is that of this thread; 0: that of the conversation
}

// parseMessage reads CONV NUMBER at the beginning of a command's arguments.
func parseMessage(list []string) (messageRef, error) {
	name := format.Bare(list[0])
	seq, err := parseSeq(list[1])
	return messageRef{name: name, seq: seq}, cmp.Or(cluster.CheckConversation(name), err)
}

// ifAddress runs a job only if Session.CheckAddress takes the name.
func ifAddress(name string, job cluster.Job) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		if err := s.CheckAddress(ctx, name); err != nil {
			return cluster.JobResult{}, err
		}
		return job(ctx, s)
	}
}

// find gives the conversation and the number. It asks the servers only for the last message.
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

// typedMessage reads [#ROOM|@NAME] [N] from the words of a verb that takes so many more. What is left out
// comes from the prompt.
func typedMessage(d *linemode.Dialogue, words []string, more int) (m messageRef, rest []string, ok bool) {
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

const whichConversation = "in which conversation? Type @NAME or #ROOM first"

// typedAbout does a job about a message in line mode. more names the words that follow N. Alone, the verb
// shows the numbers.
func typedAbout(
	d *linemode.Dialogue, c linemode.Call, more string, job func(messageRef, []string) cluster.Job,
) []linemode.Action {
	how := `\` + c.Verb + " N" + more + "; with . for N the last message is meant"
	words := strings.Fields(c.Rest)
	switch m, rest, ok := typedMessage(d, words, len(strings.Fields(more))); {
	case m.name == "":
		return d.Invalid(c.Line, whichConversation)
	case len(words) == 0:
		return d.Run(showNumbers(d, how))
	case !ok:
		return d.Invalid(c.Line, how)
	case m.seq == cluster.LastMessage && d.Unanswered():
		return d.Refuse(errStillOnItsWay)
	default:
		return d.Run(job(m, rest))
	}
}
