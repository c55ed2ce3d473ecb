package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/replica"
	"parley/internal/testing/simnames"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
)

// pageCall is a client's call as the HTML report shows it, with every hop from its start to its response.
type pageCall struct {
	interval
	On       string       `json:"on"`
	Text     string       `json:"text"`
	Body     string       `json:"body,omitempty"` // the text, if the call sends a message
	Outcome  tape.Outcome `json:"outcome"`
	Attempts int          `json:"attempts"`
	Hops     []pageHop    `json:"hops"`
	Read     []string     `json:"read,omitzero"` // the texts that a read returned
}

type pageHop struct {
	Kind  tape.HopKind `json:"kind"`
	At    int64        `json:"at"`
	On    string       `json:"on"`
	Text  string       `json:"text"`
	Label string       `json:"word"` // a short label for Text
	Peer  string       `json:"peer,omitempty"`
	Sent  int64        `json:"sent,omitempty"` // when Peer sent it
	Lost  bool         `json:"lost,omitempty"` // an attempt that never arrived, or an entry that was lost
}

func (d *picturing) toPageCall(c *tape.Call) pageCall {
	short := func(s string) string { return describe.CutTo(describe.OneLine(s), 240) }
	shown := pageCall{interval: interval{d.times[c.Began], d.times[c.Ended]}, On: c.By.String(),
		Text: short(d.c.withNames(c.Text)),
		Body: short(c.Body), Outcome: c.Outcome, Hops: []pageHop{}}
	for i, h := range c.Hops {
		hop := pageHop{Kind: h.Kind, At: d.times[h.Step], On: h.On.String(), Sent: d.times[h.Sent]}
		if h.Peer.Kind != 0 {
			hop.Peer = h.Peer.String()
		}
		hop.Lost = h.Kind == tape.HopLoss || h.Kind == tape.HopDrop
		hop.Label, hop.Text = describeHop(h, c.Hops[:i])
		shown.Hops = append(shown.Hops, hop)
	}
	attempts := attemptsOf(c)
	for _, a := range attempts {
		if hop := &shown.Hops[a.hopIndexes[0]]; !a.arrived {
			hop.Lost = true
			hop.Text += " It does not arrive."
		}
	}
	shown.Attempts = len(attempts)
	shown.Hops = collapseRetries(shown.Hops, attempts)
	for i := range shown.Hops {
		shown.Hops[i].Text = simnames.Replace(shown.Hops[i].Text)
	}
	addReadResult(&shown, c.Read)
	return shown
}

func describeHop(h tape.Hop, before []tape.Hop) (word, text string) {
	again := slices.ContainsFunc(before, func(g tape.Hop) bool {
		return g.Kind == h.Kind && (h.Kind != tape.HopDelivery || g.On == h.On)
	})
	switch h.Kind {
	case tape.HopAttempt:
		same := slices.ContainsFunc(before, func(g tape.Hop) bool { return g.Number == h.Number })
		number := textIf(h.Number > 0, fmt.Sprintf(", %sas its request %d", textIf(same, "still "), h.Number))
		return cmp.Or(textIf(again, "retry"), "send"),
			fmt.Sprintf("%v sends it%s to %v%s.", h.On, textIf(again, " again,"), h.Peer, number)
	case tape.HopArrival:
		return "", fmt.Sprintf("%v receives it.", h.On)
	case tape.HopSave:
		if from := senderOf(h, before); from.Kind != 0 {
			return "copy", fmt.Sprintf("%v has got %v from %v, and begins to write it to its log.", h.On, h.Entry, from)
		}
		return "write", fmt.Sprintf("%v, as leader, begins to write it to its log as %v.", h.On, h.Entry)
	case tape.HopLoss:
		return "lost", fmt.Sprintf("%v loses %v, which its disk had not synced.", h.On, h.Entry)
	case tape.HopKept:
		return "kept", fmt.Sprintf("%v had not synced entry %d, but by luck its disk keeps it.", h.On, h.Entry.Index)
	case tape.HopDrop:
		committed := slices.ContainsFunc(before, func(g tape.Hop) bool {
			return g.Kind == tape.HopCommit && g.Entry == h.Entry
		})
		return "drop", fmt.Sprintf("%v drops its %s%v.", h.On, textIf(!committed, "uncommitted "), h.Entry)
	case tape.HopNewLeader:
		return "", describeNewLeader(h, before)
	case tape.HopCommit:
		return "commit", describeCommit(h) + textIf(again, " This is a repeat, which must not take effect twice.")
	case tape.HopDelivery:
		return "delivered", fmt.Sprintf("%v delivers it to the feed of %v%s.",
			h.Peer, h.On, textIf(again, ", which reads it again"))
	}
	return describeResponse(h)
}

func describeResponse(h tape.Hop) (word, text string) {
	switch h.Code {
	case "":
		return "acknowledged", fmt.Sprintf("%v gets the acknowledgement from %v%s.", h.On, h.Peer,
			textIf(h.IsReplayed, ", which recognizes the retry by its number, and repeats the recorded answer"))
	case string(replica.NotLeader):
		return "not leader", fmt.Sprintf("%v hears that %v is not the leader.", h.On, h.Peer)
	}
	return h.Code, fmt.Sprintf("%v gets the answer %s from %v.", h.On, h.Code, h.Peer)
}

func describeNewLeader(h tape.Hop, before []tape.Hop) string {
	switch {
	case h.Entry.Index > 0:
		return fmt.Sprintf("The log of %v has it, as %v.", h.On, h.Entry) + explainLeaderEntry(h, before)
	case slices.ContainsFunc(before, func(g tape.Hop) bool { return g.Kind == tape.HopAnswer && g.Code == "" }):
		return fmt.Sprintf("The log of %v lacks it, although it was acknowledged: it is lost.", h.On)
	}
	return fmt.Sprintf("The log of %v lacks it, but it was not acknowledged.", h.On)
}

// senderOf returns the server from which a saved entry was received, or the zero value for a leader's own entry.
func senderOf(save tape.Hop, before []tape.Hop) tape.Who {
	for _, h := range slices.Backward(before) {
		if h.Kind == tape.HopArrival && h.On == save.On && h.Entry == save.Entry {
			return h.Peer
		}
	}
	return tape.Who{}
}

// joinNames formats a list of servers, as in "n1, n2 and n3".
func joinNames[T any](servers []T) string {
	var names []string
	for _, s := range servers {
		names = append(names, fmt.Sprint(s))
	}
	switch last := len(names) - 1; last {
	case -1:
		return "no server"
	case 0:
		return names[0] + " alone"
	default:
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
}

func textIf(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}
