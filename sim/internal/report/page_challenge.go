package report

import (
	"encoding/json"
	"slices"

	"parley/sim/internal/tape"
)

// ChallengeJSON is like Picture for a playground challenge, which only Porcupine checks. It also lists the messages
// that users have lost.
func ChallengeJSON(c *Case) ([]byte, error) {
	porcupine, err := c.porcupinePage()
	if err != nil {
		return nil, err
	}
	p := c.picture()
	p.Porcupine = porcupine
	p.Verdicts[0].Result = "Skipped"
	p.Verdicts[0].Reason = "the checkers are disabled in challenges because they would stop the run before a message is lost"
	return json.Marshal(struct {
		*picture
		Losses     []string `json:"losses"`
		UnseenLoss bool     `json:"unseenLoss"`
	}{p, DescribeLostMessages(c), p.Passed && slices.ContainsFunc(tape.OutlineOf(c.Tape).Calls, isLostByALeader)})
}

// isLostByALeader reports whether a message was acknowledged and is missing from a later leader's log.
func isLostByALeader(call *tape.Call) bool {
	answer := slices.IndexFunc(call.Hops, func(h tape.Hop) bool { return h.Kind == tape.HopAnswer && h.Code == "" })
	lacksIt := func(h tape.Hop) bool { return h.Kind == tape.HopNewLeader && h.Entry.Index == 0 }
	return call.Body != "" && answer >= 0 && slices.ContainsFunc(call.Hops[answer:], lacksIt)
}
