package linearizability

import "testing"

// Unlinking closes the devices of a linked account only. A sign-in without a name is one to the account that answers it.
func TestSignInAnswers(t *testing.T) {
	const linked = "d2 admin link - = @13;"
	judgeAnswers(t, [][3]string{
		{linked + "d1 admin unlink bob = @14; d2 send ann m", "! E_NO_SESSION", "= 11,12#1"},
		{"d1 admin unlink bob = @14; d2 send ann m", "= 11,12#1", "! E_NO_SESSION"},
		{linked + "d2 send ann m", "= 11,12#1", "! E_NO_SESSION"},
		{"d3 login! > = 12 2 0 @13; d2 send ann m", "! E_FENCED", "= 11,12#1"},
	})
}

// No client records that the provider or a time limit has ended a device.
func TestDeviceEndedWithoutACall(t *testing.T) {
	for _, cause := range []string{"d2 admin link - = @13;", "d1 admin set session-max=1m = @13;"} {
		judgeBothWays(t, cause+"d2 send ann m ! E_NO_SESSION @15", Unknown, RulePart)
	}
}
