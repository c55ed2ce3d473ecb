package session

import "testing"

// A client that restarts after a Void sends the Void instead of the command, and needs no secret to do so.
func TestWithdrawalSurvivesARestart(t *testing.T) {
	for _, secret := range []bool{false, true} {
		r := newRig(t, ClientRecovered{}, nil)
		r.want(Submit{ID: 1, Command: []byte("a"), Persist: true, Secret: secret}, "save +1:a")
		r.want(Void{ID: 2, DSeq: 1, Withdraw: true}, "") // the first Save is still in progress
		r.stored("save +1:a; send s0 1:void")
		save, err := DecodeSave(r.out.Save.Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		var outbox Journal
		outbox.Apply(save)

		r = newRig(t, outbox.Recovered(), nil)
		r.want(Tick{}, "send s0 1:void")
		r.want(Retry{ID: 1, DSeq: 1}, "")
		r.want(r.answer(1, Applied, ""), "done 1: 1 notapplied E_VOIDED")
	}
}

// A held withdrawal is sent as soon as a later command needs its number to be decided.
func TestHeldWithdrawalBlocksNothing(t *testing.T) {
	rec := ClientRecovered{NextDSeq: 4, Through: 1, Lines: []Line{
		{DSeq: 2, Secret: true, Withdrawn: true, Command: []byte("a")},
		{DSeq: 3, Command: []byte("b")},
	}}
	for _, in := range []ClientInput{Resume{}, Retry{ID: 1, DSeq: 3}} {
		r := newRig(t, rec, func(cfg *ClientConfig) { cfg.Hold = true })
		r.want(Tick{}, "")
		r.want(in, "send s0 2:void; send s0 3:b")
	}
}
