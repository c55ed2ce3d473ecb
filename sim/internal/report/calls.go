package report

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/replica"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
)

// pageCall is a call from its beginning to its answer, and all that happened to it.
type pageCall struct {
	interval
	On      string       `json:"on"`
	Text    string       `json:"text"`
	Body    string       `json:"body,omitempty"` // of a message
	Outcome tape.Outcome `json:"outcome"`
	Hops    []pageHop    `json:"hops"`
}

type pageHop struct {
	Kind tape.HopKind `json:"kind"`
	At   int64        `json:"at"`
	On   string       `json:"on"`
	Text string       `json:"text"`
	Word string       `json:"word"` // Text in brief
	Peer string       `json:"peer,omitempty"`
	Sent int64        `json:"sent,omitempty"` // when Peer sent it
	Lost bool         `json:"lost,omitempty"` // an attempt that never arrived, or a save that never became durable
}

func (d *picturing) call(c *tape.Call) pageCall {
	short := func(s string) string { return describe.CutTo(describe.OneLine(s), 240) }
	shown := pageCall{interval: interval{d.times[c.Began], d.times[c.Ended]}, On: c.By.String(), Text: short(c.Text),
		Body: short(c.Body), Outcome: c.Outcome, Hops: []pageHop{}}
	for i, h := range c.Hops {
		hop := pageHop{Kind: h.Kind, At: d.times[h.Step], On: h.On.String(), Sent: d.times[h.Sent]}
		if h.Peer.Kind != 0 {
			hop.Peer = h.Peer.String()
		}
		switch h.Kind {
		case tape.HopAttempt:
			hop.Lost = !slices.ContainsFunc(c.Hops[i:], func(g tape.Hop) bool {
				return g.Kind == tape.HopArrival && g.Sent == h.Step
			})
		case tape.HopSave:
			hop.Lost = d.saveIsLost(h)
		}
		again := slices.ContainsFunc(c.Hops[:i], func(g tape.Hop) bool {
			return g.Kind == h.Kind && (h.Kind != tape.HopDelivery || g.On == h.On)
		})
		hop.Word, hop.Text = hopWords(h, again, hop.Lost)
		shown.Hops = append(shown.Hops, hop)
	}
	return shown
}

// saveIsLost says that a server crashed during the save that a hop begins, and that its disk does not have it.
func (d *picturing) saveIsLost(h tape.Hop) bool {
	saves, at := d.p.Saves, d.place[h.Step]
	i, _ := slices.BinarySearchFunc(saves, at, func(s pageSave, at int) int { return cmp.Compare(s.From, at) })
	for ; i < len(saves) && saves[i].From == at; i++ {
		if saves[i].On == h.On.String() {
			return saves[i].Fate == "gone"
		}
	}
	return false
}

func hopWords(h tape.Hop, again, lost bool) (word, text string) {
	only := func(so bool, text string) string {
		if so {
			return text
		}
		return ""
	}
	switch h.Kind {
	case tape.HopAttempt:
		return cmp.Or(only(again, "retry"), "send"),
			fmt.Sprintf("%v sends it%s to %v%s.", h.On, only(again, " again,"), h.Peer, only(lost, ". It does not arrive"))
	case tape.HopArrival:
		return "", fmt.Sprintf("%v receives it.", h.On)
	case tape.HopSave:
		return "write" + only(lost, " lost"),
			fmt.Sprintf("%v writes it to its log as entry %d%s.", h.On, h.Entry, only(lost, ", but a crash loses that write"))
	case tape.HopCommit:
		return "commit", fmt.Sprintf("%v commits entry %d: a majority has it on disk%s.", h.On, h.Entry,
			only(again, ". This is a repeat, which must not take effect twice"))
	case tape.HopDelivery:
		return "delivered", fmt.Sprintf("%v delivers it to the feed of %v%s.", h.Peer, h.On, only(again, ", which reads it again"))
	}
	switch h.Code {
	case "":
		return "acknowledged", fmt.Sprintf("%v gets the acknowledgement from %v%s.", h.On, h.Peer,
			only(h.Replay, ", which recognizes the retry and repeats the recorded answer"))
	case string(replica.NotLeader):
		return "not leader", fmt.Sprintf("%v hears that %v is not the leader.", h.On, h.Peer)
	}
	return h.Code, fmt.Sprintf("%v gets the answer %s from %v.", h.On, h.Code, h.Peer)
}
