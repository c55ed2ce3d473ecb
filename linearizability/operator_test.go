package linearizability

import "testing"

// What operators do, and changes of settings, explain what follows them, and no more than that.
func TestOperatorsAndSettings(t *testing.T) {
	const (
		multi = "operator admin set login-policy=multi = @15;"
		two   = multi + "d3 login ann = 11 1 0 @16;"
		back  = two + "d2 admin set login-policy=exclusive = @17;"
	)
	for text, want := range map[string]Verdict{
		two + "d1 passwd = @17":                                                  Pass,
		multi + "d3 login ann ! E_LOGGED_IN_ELSEWHERE @16":                       Illegal,
		"d3 login ann = 11 1 0 @13;" + multi:                                     Illegal,
		"d3 login! ann = 11 2 0 @13;" + multi + "d1 passwd ! E_NO_SESSION @15":   Pass,
		"d3 login! ann = 11 2 0 @13;" + multi + "d1 passwd = @16":                Illegal,
		back + "d1 passwd ! E_FENCED @18; d3 login ann = 11 3 0 @19":             Pass,
		back + "d4 login bob ! E_LOGGED_IN_ELSEWHERE @18":                        Pass,
		"sub 1 d1 0;" + back + "d2 send ann m1 = 11,12#1 @18; phase drained":     Pass,
		back + "d3 passwd = @18":                                                 Illegal,
		back + "d2 passwd ! E_FENCED @18":                                        Illegal,
		"a: d2 admin set login-policy=multi; a info; d3 login ann = 11 1 0 @16":  Pass,
		"a: d2 admin set login-policy=multi; d3 login ann = 11 1 0 @16; a = @15": Pass,
		"operator admin set max-devices=1 = @13;" + two:                          Illegal,

		"operator admin suspend ann = @13; d3 login ann ! E_SUSPENDED @14":                              Pass,
		"operator admin reset ann = @13; d1 passwd = @14":                                               Illegal,
		"operator admin delete bob = @13; d1 send bob m1 ! E_NO_SUCH_USER @14; d1 list - - 9 = ann @14": Pass,
		"operator admin delete bob = @13; d1 send bob m1 = 11,12#1 @14":                                 Illegal,
	} {
		timed := never0
		timed.Clock = ClockMono
		timed.LeaseMs = 30_000
		timed.Rules.Expiry = ExpiryAny
		for _, meta := range []Meta{never0, withoutPositions(never0), timed, withoutPositions(timed)} {
			if r := checkFile(t, meta, annAndBob+text); r.Verdict != want {
				t.Errorf("%s, %+v: want %v, got %v", text, meta, want, r)
			}
		}
	}
}
