package linearizability

import "testing"

// Unlinking closes the devices of a linked account only. A sign-in without a name is one to the account
// that answers it.
func TestSignInAnswers(t *testing.T) {
	const linked = "d2 admin link - = @13;"
	judgeAnswers(t, [][3]string{
		{linked + "d1 admin unlink bob = @14; d2 send ann m", "! E_NO_SESSION", "= 11,12#1"},
		{"d1 admin unlink bob = @14; d2 send ann m", "= 11,12#1", "! E_NO_SESSION"},
		{linked + "d2 send ann m", "= 11,12#1", "! E_NO_SESSION"},
		{"d3 login! > = 12 2 0 @13; d2 send ann m", "! E_FENCED", "= 11,12#1"},
	})
}

// No client records that the provider or a time limit has ended a device. That excuses only the refusals
// that it can explain.
func TestDeviceEndedWithoutACall(t *testing.T) {
	const (
		linked  = "d2 admin link - = @13;"
		refused = "d2 send ann m ! E_NO_SESSION @15;"
	)
	for _, cause := range []string{linked, "d1 admin unlink bob = @13;", "d1 admin set session-max=1m = @13;"} {
		judgeBothWays(t, cause+refused, Unknown, RulePart)
	}
	for _, text := range []string{
		"d1 admin link - = @13;" + refused,
		"d2 admin unlink ann = @13;" + refused,
		"d1 admin set session-max=off = @13;" + refused,
		linked + refused + "d2 send ann n = 11,12#1 @16",
		linked + "d2 logout = @14;" + refused + "d1 send bob n = 11,12#2 @16",
		linked + "d1 admin suspend bob = @14;" + refused + "d1 send bob n = 11,12#2 @16",
	} {
		judgeBothWays(t, text, Illegal, "")
	}
}

// A time limit excuses no refusal that comes before it can have passed.
func TestDeviceEndedBeforeItsTimeLimit(t *testing.T) {
	timed := never0
	timed.Clock = ClockMono
	for limit, want := range map[string]Verdict{"1m": Unknown, "1h": Illegal, "30d": Illegal} {
		text := "d1 admin set session-idle=" + limit + " = @13; wait 61s; d2 send ann m ! E_NO_SESSION @15"
		if r := checkFile(t, timed, annAndBob+text); r.Verdict != want {
			t.Errorf("%s: want %v, got %v", limit, want, r)
		}
	}
}
