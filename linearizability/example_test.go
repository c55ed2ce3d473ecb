package linearizability_test

import (
	"fmt"

	. "parley/linearizability"
)

// One read shows the message, a later one no longer. No order explains that.
func ExampleCheck() {
	h := &History{Meta: Meta{
		Clock: ClockEvent, Positions: PositionsNone, Rules: Rules{Login: LoginExclusive, Expiry: ExpiryNever},
	}}
	for t, e := range []Event{
		{E: Inv, ID: 1, P: 1, Op: OpSignup, Dev: "phone", Dseq: 1, Name: "ann"},
		{E: OK, ID: 1, UID: 7},
		{E: Inv, ID: 2, P: 1, Op: OpSend, Dev: "phone", Dseq: 2, To: "ann", Body: "m1"},
		{E: Inv, ID: 3, P: 2, Op: OpHistory, Dev: "phone", Conv: []uint64{7}, Limit: 50},
		{E: OK, ID: 3, Rows: []Row{{Seq: 1, From: 7, Body: "m1"}}, Last: 1},
		{E: Inv, ID: 4, P: 2, Op: OpHistory, Dev: "phone", Conv: []uint64{7}, Limit: 50},
		{E: OK, ID: 4, Last: 0},
		{E: OK, ID: 2, Conv: []uint64{7}, Seq: 1},
	} {
		e.T = uint64(t + 1)
		h.Events = append(h.Events, e)
	}
	h.End(9)
	r := Check(h, Options{})
	fmt.Print(r)
	fmt.Println("exit", r.Verdict.ExitCode())
	// Output:
	// ILLEGAL  4 operations, 0 unknown
	//   monotonic reads   phone's read of the conversation of account 7 after message 0, called at 6, ends at 0, though 1 had been there [4 3]
	//   actual     ann (phone) reads the conversation of account 7 after message 0 → [] last 0 (sent at time 6, response at time 7; history line 8)
	//   conflict   ann (phone) sends m1 to ann → message 1 of the conversation of account 7, sent at time 3 (history line 9)
	//   evidence   ann (phone) reads the conversation of account 7 after message 0 → [1:7:m1] last 1, which completed at time 5, before the failing operation began (history line 6)
	//   expected   [1:7:m1] last 1, because the response was valid only before the conflicting operation
	//   core       narrowed down to 2 of 4 operations, starting from the state after 3 earlier ones
	// exit 10
}
