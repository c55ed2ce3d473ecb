//go:build linux

package storm

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/client"
)

// The linearizability checker does not model a message's activity: its reactions, pin and reply count. The test
// therefore records every command that changes an activity, and compares the result at the end. Users wait for all of
// these commands, so each is either acknowledged or rejected.

// messageKey identifies a message by conversation ID, regardless of the name used to address it.
type messageKey struct {
	conversation chat.ConversationID
	seq          uint64
}

// activityChange is an acknowledged chat.React or chat.Pin, or the chat.Send of a reply.
type activityChange struct {
	position raft.Index
	author   string
	seq      uint64 // the sequence number of a reply
	command  chat.Command
}

var emoji = []string{"👍", "👍🏽", "🎉", "🇩🇪"}

// pickTargetMessage returns a message to reply or react to: the user's own, a popular one that others also target, or
// an old one that the servers must read from disk.
func (p *person) pickTargetMessage() message {
	switch p.random.IntN(8) {
	case 0:
		old := firstOfGeneral
		old.seq += p.random.Uint64N(8)
		return old
	case 1, 2:
		return p.message()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.popularMessages[p.random.IntN(len(p.popularMessages))]
}

func (p *person) reply(to message) chat.Command {
	placements := []chat.Placement{chat.InThread, chat.InThread, chat.InThread, chat.InBoth}
	return chat.Send{To: to.to, Body: p.uniqueText(), ReplyTo: to.seq, Placement: placements[p.random.IntN(len(placements))]}
}

func (p *person) reaction(to message) chat.Command {
	return chat.React{In: to.in, Seq: to.seq, Emoji: emoji[p.random.IntN(len(emoji))], Remove: p.random.IntN(3) == 0}
}

// changeActivityBurst sends several concurrent changes to one message's activity.
func (p *person) changeActivityBurst() bool {
	m := p.pickTargetMessage()
	commands := []chat.Command{}
	for range 2 + p.random.IntN(4) {
		commands = append(commands, p.reaction(m), p.reply(m))
	}
	return p.changeActivity(commands...)
}

// changeActivity submits commands that change activities, and records those that succeed. It reports whether any did.
func (p *person) changeActivity(commands ...chat.Command) (succeeded bool) {
	var waits []func() replica.Reply
	for _, c := range commands {
		waits = append(waits, p.start(client.Request{Command: c}))
	}
	for i, wait := range waits {
		r := wait()
		if r.Code != "" {
			continue
		}
		subject := messageKey{r.Result.Conversation, r.Result.Seq}
		if reply, ok := commands[i].(chat.Send); ok {
			subject.seq = reply.ReplyTo
		}
		p.mu.Lock()
		p.activityChanges[subject] = append(p.activityChanges[subject],
			activityChange{r.Pos.Index, p.name, r.Result.Seq, commands[i]})
		p.mu.Unlock()
		succeeded = true
	}
	return succeeded
}

// checkEnoughActivity returns an error until enough messages have activity for checkActivity to compare.
func (t *team) checkEnoughActivity() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.activityChanges) < 5 {
		return fmt.Errorf("only %d have one", len(t.activityChanges))
	}
	return nil
}

// checkActivity verifies that a message's activity matches the acknowledged commands. All writes must have finished.
func (p *person) checkActivity(in chat.ConversationID, m *chat.Message) {
	p.mu.Lock()
	list := slices.Clone(p.activityChanges[messageKey{in, m.Seq}])
	p.mu.Unlock()
	want := replayActivity(list, p.name)
	if m.Unsent() {
		want.Reactions = nil
		want.PinnedBy = ""
	}
	if got, want := describeActivity(cmp.Or(m.Activity, &chat.Activity{})), describeActivity(&want); got != want {
		p.failf("message %d of conversation %d has the activity\n  %s\nand the acknowledged commands have made\n  %s",
			m.Seq, in, got, want)
	} else if len(list) > 0 {
		p.activitiesChecked.Add(1)
	}
}

func describeActivity(a *chat.Activity) string {
	return fmt.Sprintf("reactions %+v, pinned by %q, %d replies up to number %d",
		a.Reactions, a.PinnedBy, a.Replies, a.LastReply)
}

// replayActivity sorts one message's changes by log position and returns the activity that viewer should see.
func replayActivity(list []activityChange, viewer string) (a chat.Activity) {
	slices.SortFunc(list, func(a, b activityChange) int { return cmp.Compare(a.position, b.position) })
	for _, did := range list {
		switch c := did.command.(type) {
		case chat.Send:
			a.Replies++
			a.LastReply = did.seq
		case chat.Pin:
			a.PinnedBy = cmp.Or(a.PinnedBy, did.author)
			if c.Remove {
				a.PinnedBy = ""
			}
		case chat.React:
			a.Reactions = applyReaction(a.Reactions, c, did.author, viewer)
		}
	}
	return a
}

func applyReaction(list []chat.Reaction, c chat.React, by, viewer string) []chat.Reaction {
	i := slices.IndexFunc(list, func(r chat.Reaction) bool { return r.Emoji == c.Emoji })
	if i < 0 {
		i = len(list)
		list = append(list, chat.Reaction{Emoji: c.Emoji})
	}
	r := &list[i]
	if c.Remove {
		r.Names = slices.DeleteFunc(r.Names, func(name string) bool { return name == by })
	} else if !slices.Contains(r.Names, by) {
		r.Names = append(r.Names, by)
	}
	r.Count = len(r.Names)
	r.Mine = slices.Contains(r.Names, viewer)
	return slices.DeleteFunc(list, func(r chat.Reaction) bool { return r.Count == 0 })
}
