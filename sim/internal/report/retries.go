package report

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/replica"
	"parley/sim/internal/tape"
)

// callAttempt is one attempt of a call, with its result.
type callAttempt struct {
	tape.Hop
	hopIndexes  []int // indexes of its send, arrival and response in the call's hops
	arrived     bool
	response    tape.Hop // zero if no response arrived
	hasLogEntry bool     // its server has written a log entry for it
}

func attemptsOf(c *tape.Call) (all []*callAttempt) {
	byStep := map[int]*callAttempt{}
	lastAt := map[tape.Who]*callAttempt{}
	for i, h := range c.Hops {
		switch a := byStep[h.Attempt]; {
		case h.Kind == tape.HopAttempt:
			byStep[h.Step] = &callAttempt{Hop: h, hopIndexes: []int{i}}
			all = append(all, byStep[h.Step])
		case h.Kind == tape.HopSave && lastAt[h.On] != nil && senderOf(h, c.Hops[:i]) == (tape.Who{}):
			lastAt[h.On].hasLogEntry = true
		case a == nil:
		case h.Kind == tape.HopArrival:
			a.hopIndexes = append(a.hopIndexes, i)
			a.arrived = true
			lastAt[h.On] = a
		case h.Kind == tape.HopAnswer:
			a.hopIndexes = append(a.hopIndexes, i)
			a.response = h
		}
	}
	return all
}

func (a *callAttempt) foundNoLeader() bool {
	return !a.arrived || (!a.hasLogEntry && a.response.Code == string(replica.NotLeader))
}

// collapseRetries replaces each series of retries that found no leader with a single hop, placed at the end of the
// series.
func collapseRetries(hops []pageHop, attempts []*callAttempt) []pageHop {
	for from := 1; from < len(attempts); from++ {
		to := from
		places := []int{}
		for ; to < len(attempts) && attempts[to].foundNoLeader(); to++ {
			places = append(places, attempts[to].hopIndexes...)
		}
		if series := attempts[from:to]; len(series) > 1 {
			last := slices.Max(places)
			folded := pageHop{Kind: "retries", At: hops[last].At, On: series[0].On.String(),
				Label: fmt.Sprint(len(series), " retries"), Text: describeRetries(series)}
			if to < len(attempts) {
				folded.Text += explainBackoff(series, attempts[to].Peer)
			}
			for _, i := range places {
				hops[i] = pageHop{}
			}
			hops[last] = folded
		}
		from = to
	}
	return slices.DeleteFunc(hops, func(h pageHop) bool { return h.Kind == "" })
}

// explainBackoff explains why a series of retries avoided the server that received the next attempt, although responses
// had named it as the leader. It returns "" if that did not happen.
func explainBackoff(series []*callAttempt, next tape.Who) string {
	unreachable := false
	for i, a := range series[:len(series)-1] {
		if a.Peer == next {
			unreachable = !a.arrived
		}
		if unreachable && a.response.Leader == next && series[i+1].Peer != next {
			return fmt.Sprintf(" Answers have named %v as the leader, but a client backs off from a server "+
				"that it could not reach.", next)
		}
	}
	return ""
}

func describeRetries(series []*callAttempt) string {
	lost := 0
	for _, a := range series {
		if !a.arrived {
			lost++
		}
	}
	if lost == len(series) {
		return fmt.Sprintf("Meanwhile %v has made %d more attempts, and none has arrived.", series[0].On, lost)
	}
	var fates []string
	if lost > 0 {
		fates = append(fates, fmt.Sprintf("%d did not arrive", lost))
	}
	fates = append(fates, fmt.Sprintf(`%d got the answer "not the leader"`, len(series)-lost))
	return fmt.Sprintf("Meanwhile %v has made %d more attempts: %s.",
		series[0].On, len(series), strings.Join(fates, ", and "))
}
