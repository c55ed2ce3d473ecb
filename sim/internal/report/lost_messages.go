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
type completedCall struct{ call, response lin.Event }

// conversation returns a key for the call's conversation. As in responses, a direct conversation is identified by its
// accounts, and any other by its ID.
func (x *completedCall) conversation() string {
	switch x.call.Op {
	case lin.OpSend:
		return fmt.Sprint(x.response.Conv)
	case lin.OpHistory:
		return fmt.Sprint(x.call.Conv)
	}
	return fmt.Sprint(x.response.Room)
}

// messageLog holds the sends and reads of messages in a history.
type messageLog struct {
	sends, historyReads []completedCall   // in the order of their responses; retries of a post count once
	sendsByText         map[string]int    // how many calls have sent each text
	deviceOwners        map[string]string // the account name of each device
	faultsEndedAt       uint64            // when the faults ended; 0 if they never did
	isFullyRead         bool              // all clients read all messages at the end of the run
}

func newMessageLog(h *lin.History) *messageLog {
	l := &messageLog{sendsByText: map[string]int{}, deviceOwners: map[string]string{}}
	open := map[uint64]lin.Event{}
	answered := map[string]bool{}
	for e := range h.All() {
		switch call, known := open[e.ID]; {
		case e.E == lin.Inv:
			open[e.ID] = e
			if isSend(&e) {
				l.sendsByText[e.Body]++
			}
		case e.E == lin.Phase && e.Name == "healed":
			l.faultsEndedAt = cmp.Or(l.faultsEndedAt, e.T)
		case e.E == lin.Phase && e.Name == lin.PhaseDrained:
			l.isFullyRead = true
		case !known || !isSuccess(&e):
		case call.Op == lin.OpSignup || call.Op == lin.OpLogin:
			l.deviceOwners[call.Dev] = call.Name
		case isSend(&call):
			if request := fmt.Sprint(call.Dev, " ", call.Dseq); !answered[request] {
				answered[request] = true
				l.sends = append(l.sends, completedCall{call, e})
			}
		case call.Op == lin.OpHistory, call.Kind == lin.RoomMessages && e.Last > 0:
			// The condition on Last skips reads of deleted rooms, which return an empty page.
			l.historyReads = append(l.historyReads, completedCall{call, e})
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
	return cmp.Or(l.deviceOwners[x.call.Dev], "a program")
}

// sentDuringFaults returns how many messages were acknowledged before the faults ended.
func (l *messageLog) sentDuringFaults() (n int) {
	for i := range l.sends {
		if l.faultsEndedAt == 0 || l.sends[i].response.T <= l.faultsEndedAt {
			n++
		}
	}
	return n
}

// isHistoryChecked reports whether Porcupine has reached a verdict on every acknowledged send.
func isHistoryChecked(r *result.Result) bool {
	return r.Stats.Checks.Of(check.Porcupine) > 0 && r.Stats.Porcupine.SendsChecked == r.Stats.Porcupine.Sends
}

// summarizeMessages says how many messages a passing run acknowledged, and whether any were lost. It claims only what
// was checked.
func summarizeMessages(r *result.Result) string {
	l := newMessageLog(r.History)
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
	case !l.isFullyRead:
		return count + "; no loss seen, but no final read was possible"
	}
	return count + "; none lost, duplicated or reordered"
}

// DescribeLostMessages describes the user-visible effects in a run that Porcupine finds not linearizable: acknowledged
// messages that are lost or duplicated, and reads that miss them.
func DescribeLostMessages(c *Case) (lines []string) {
	if Porcupine(c).Word != "Fail" {
		return nil
	}
	seen := c.uncheckedRun()
	l := newMessageLog(seen.Result.History)
	for i := range l.sends {
		if text := l.describeLoss(i); text != "" {
			lines = append(lines, tape.WithDisplayNames(seen.Tape, describe.OneLine(text)))
		}
	}
	return lines
}

// describeLoss describes what went wrong with the acknowledged send l.sends[i], or returns "".
func (l *messageLog) describeLoss(i int) string {
	sent := &l.sends[i]
	seq := sent.response.Seq
	text := fmt.Sprintf("%q", describe.CutTo(sent.call.Body, 40))
	whose := l.senderName(sent) + "'s message " + text
	lost := slices.ContainsFunc(l.sends[i+1:], func(x completedCall) bool {
		return x.response.Seq == seq && x.conversation() == sent.conversation()
	})
	var lacking *completedCall // the last read that misses the message
	shownLater := false
	for k := range l.historyReads {
		page := &l.historyReads[k]
		if page.call.T < sent.response.T || page.conversation() != sent.conversation() {
			continue
		}
		copies := 0
		for _, row := range page.response.Rows {
			lost = lost || (row.Seq == seq && !row.Edited && row.Body != sent.call.Body)
			if row.Body == sent.call.Body && !row.Edited {
				copies++
			}
		}
		if copies > l.sendsByText[sent.call.Body] {
			return whose + " was sent once but appears twice"
		}
		shownLater = page.response.Last >= seq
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
