package report

import (
	"encoding/json"
	"slices"

	"parley/sim/internal/tape"
)

// ChallengePicture is Picture for a run that only Porcupine has judged. It also tells what people have lost.
func ChallengePicture(c *Case) ([]byte, error) {
	porcupine, err := c.porcupinePage()
	if err != nil {
		return nil, err
	}
	p := c.picture()
	p.Porcupine = porcupine
	p.Verdicts[0].Word = "Skipped"
	p.Verdicts[0].Why = "the checkers are disabled in challenges because they would stop the run before a message is lost"
	return json.Marshal(struct {
		*picture
		Losses     []string `json:"losses"`
		UnseenLoss bool     `json:"unseenLoss"`
	}{p, Losses(c), p.Passed && slices.ContainsFunc(tape.OutlineOf(c.Tape).Calls, isLostByALeader)})
}

// isLostByALeader says that a message was acknowledged, and that a later leader's log lacks it.
func isLostByALeader(call *tape.Call) bool {
	answer := slices.IndexFunc(call.Hops, func(h tape.Hop) bool { return h.Kind == tape.HopAnswer && h.Code == "" })
	lacksIt := func(h tape.Hop) bool { return h.Kind == tape.HopNewLeader && h.Entry.Index == 0 }
	return call.Body != "" && answer >= 0 && slices.ContainsFunc(call.Hops[answer:], lacksIt)
}
