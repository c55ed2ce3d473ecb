package linearizability_test

import (
	"fmt"

	lin "parley/linearizability"
)

// Ann's message is acknowledged, but a later read lacks it. No order explains that.
// For a history in a file, use [lin.Read].
func ExampleCheck() {
	h := &lin.History{
		Meta: lin.Meta{
			Clock:     lin.ClockEvent,
			Positions: lin.PositionsNone,
			Rules:     lin.Rules{Login: lin.LoginExclusive, Expiry: lin.ExpiryNever},
		},
		Events: []lin.Event{
			{T: 1, E: lin.Inv, ID: 1, P: 1, Op: lin.OpSignup, Dev: "phone", Dseq: 1, Name: "ann"},
			{T: 2, E: lin.OK, ID: 1, UID: 7},
			{T: 3, E: lin.Inv, ID: 2, P: 1, Op: lin.OpSend, Dev: "phone", Dseq: 2, To: "ann", Body: "hello"},
			{T: 4, E: lin.OK, ID: 2, Conv: []uint64{7}, Seq: 1},
			{T: 5, E: lin.Inv, ID: 3, P: 1, Op: lin.OpHistory, Dev: "phone", Conv: []uint64{7}, Limit: 50},
			{T: 6, E: lin.OK, ID: 3, Last: 0},
		},
	}
	h.End(7)
	report := lin.Check(h, lin.Options{})
	fmt.Println(report.Verdict)
	fmt.Println(report.Counts)
	for _, finding := range report.Findings {
		fmt.Println("calls that do not fit:", finding.Ops) // finding.Text says why
	}
	// Output:
	// Illegal
	// Porcupine checked 3 operations
	// calls that do not fit: [3 2]
}
