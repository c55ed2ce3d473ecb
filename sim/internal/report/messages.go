package report

import (
	"cmp"
	"fmt"
	"slices"

	lin "parley/linearizability"
	"parley/sim/internal/check"
	"parley/sim/internal/describe"
	"parley/sim/internal/result"
	"parley/sim/internal/tape"
)

// completedCall is a successful call in a history, with its response.
type completedCall struct{ call, answer lin.Event }

// conversation returns a key for the call's conversation. As in responses, a direct conversation is identified by its
// accounts, and any other by its ID.
func (x *completedCall) conversation() string {
	switch x.call.Op {
	case lin.OpSend:
		return fmt.Sprint(x.answer.Conv)
	case lin.OpHistory:
		return fmt.Sprint(x.call.Conv)
	}
	return fmt.Sprint(x.answer.Room)
}

// messageLog holds the sends and reads of messages in a history.
type messageLog struct {
	sends, pages []completedCall   // in the order of their responses; retries of a post count once
	calls        map[string]int    // how many calls have sent each text
	owners       map[string]string // the account name of each device
	healed       uint64            // when the faults ended; 0 if they never did
	drained      bool              // all clients read all messages at the end of the run
}

func readMessages(h *lin.History) *messageLog {
	l := &messageLog{calls: map[string]int{}, owners: map[string]string{}}
	open := map[uint64]lin.Event{}
	answered := map[string]bool{}
	for e := range h.All() {
		switch call, known := open[e.ID]; {
		case e.E == lin.Inv:
			open[e.ID] = e
			if isSend(&e) {
				l.calls[e.Body]++
			}
		case e.E == lin.Phase && e.Name == "healed":
			l.healed = cmp.Or(l.healed, e.T)
		case e.E == lin.Phase && e.Name == lin.PhaseDrained:
			l.drained = true
		case !known || !isSuccess(&e):
		case call.Op == lin.OpSignup || call.Op == lin.OpLogin:
			l.owners[call.Dev] = call.Name
		case isSend(&call):
			if request := fmt.Sprint(call.Dev, " ", call.Dseq); !answered[request] {
				answered[request] = true
				l.sends = append(l.sends, completedCall{call, e})
			}
		case call.Op == lin.OpHistory, call.Kind == lin.RoomMessages && e.Last > 0:
			// The condition on Last skips reads of deleted rooms, which return an empty page.
			l.pages = append(l.pages, completedCall{call, e})
		}
	}
	return l
}

func isSuccess(e *lin.Event) bool {
	return (e.E == lin.OK || e.E == lin.Resolved) && e.Code == "" && !e.Never
}

func isSend(e *lin.Event) bool {
	return e.Op == lin.OpSend || (e.Op == lin.OpRoom && e.Kind == lin.RoomSend)
}

func (l *messageLog) senderName(x *completedCall) string {
	return cmp.Or(l.owners[x.call.Dev], "a program")
}

// sentDuringFaults returns how many messages were acknowledged before the faults ended.
func (l *messageLog) sentDuringFaults() (n int) {
	for i := range l.sends {
		if l.healed == 0 || l.sends[i].answer.T <= l.healed {
			n++
		}
	}
	return n
}

// isHistoryChecked reports whether Porcupine has reached a verdict on every acknowledged send.
func isHistoryChecked(r *result.Result) bool {
	return r.Stats.Checks.Of(check.Porcupine) > 0 && r.Stats.Porcupine.SendsChecked == r.Stats.Porcupine.Sends
}

// messageOutcome says how many messages a passing run acknowledged, and whether any were lost. It claims only what was
// checked.
func messageOutcome(r *result.Result) string {
	l := readMessages(r.History)
	if len(l.sends) == 0 {
		return "none acknowledged"
	}
	count := fmt.Sprint(len(l.sends), " acknowledged")
	if total, _ := countFaults(r.Stats.Faults); total > 0 {
		count += fmt.Sprintf(" (%d during the faults)", l.sentDuringFaults())
	}
	switch {
	case !isHistoryChecked(r):
		return count + ", but not checked for loss"
	case !l.drained:
		return count + "; no loss seen, but no final read was possible"
	}
	return count + "; none lost, duplicated or reordered"
}

// Losses describes the user-visible effects in a run that Porcupine finds not linearizable: acknowledged messages that
// are lost or duplicated, and reads that miss them.
func Losses(c *Case) (lines []string) {
	if Porcupine(c).Word != "Fail" {
		return nil
	}
	seen := c.seenByClients()
	l := readMessages(seen.Result.History)
	for i := range l.sends {
		if text := l.lossOf(i); text != "" {
			lines = append(lines, tape.Named(seen.Tape, describe.OneLine(text)))
		}
	}
	return lines
}

// lossOf describes what went wrong with the acknowledged send l.sends[i], or returns "".
func (l *messageLog) lossOf(i int) string {
	sent := &l.sends[i]
	seq := sent.answer.Seq
	text := fmt.Sprintf("%q", describe.CutTo(sent.call.Body, 40))
	whose := l.senderName(sent) + "'s message " + text
	lost := slices.ContainsFunc(l.sends[i+1:], func(x completedCall) bool {
		return x.answer.Seq == seq && x.conversation() == sent.conversation()
	})
	var lacking *completedCall // the last read that misses the message
	shownLater := false
	for k := range l.pages {
		page := &l.pages[k]
		if page.call.T < sent.answer.T || page.conversation() != sent.conversation() {
			continue
		}
		copies := 0
		for _, row := range page.answer.Rows {
			lost = lost || (row.Seq == seq && !row.Edited && row.Body != sent.call.Body)
			if row.Body == sent.call.Body && !row.Edited {
				copies++
			}
		}
		if copies > l.calls[sent.call.Body] {
			return whose + " was sent once but appears twice"
		}
		shownLater = page.answer.Last >= seq
		if !shownLater {
			lacking = page
		}
	}
	switch {
	case lost:
		return whose + " was acknowledged and then lost"
	case lacking == nil:
		return ""
	case shownLater:
		return fmt.Sprintf("%s read the conversation without %s, which had already been acknowledged", l.senderName(lacking), text)
	}
	return fmt.Sprintf("%s was acknowledged but is missing when %s reads the conversation", whose, l.senderName(lacking))
}
