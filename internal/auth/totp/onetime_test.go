package totp

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
)

// The codes of RFC 6238, appendix B, count in their own step and the two beside it, however they are spaced.
func TestStepsOfTheRFC(t *testing.T) {
	for at, code := range map[int64]string{
		1111111109: "081804", 1234567890: "005 924\r\n", 2000000000: "\ufeff279\u00a0037", 20000000000: "３５３１３０",
	} {
		for skew := int64(-2); skew <= 2; skew++ {
			step, ok := Step("12345678901234567890", code, time.Unix(at+30*skew, 0))
			if ok != (skew*skew <= 1) || (ok && step != uint64(at/30)) || MethodOf(code) != chat.ByCode {
				t.Errorf("%q, %d steps off: step %d, %v", code, skew, step, ok)
			}
		}
	}
	if _, ok := Step("", Code("", time.Unix(99, 0)), time.Unix(99, 0)); ok {
		t.Error("an account without an app has a code")
	}
}

// A recovery code is the same in any case and spacing, and with the digits that look like its letters.
func TestRecoveryCodeAsTyped(t *testing.T) {
	want, _ := HashRecovery("ABIO-2345-67ZZ-QRST")
	for typed, same := range map[string]bool{"abio234567zzqrst": true, " A810 2345–67ZZ QRST\n": true,
		"ABIO-2345-67ZZ-QRSU": false, "ABIO": false, "": false} {
		if got, ok := HashRecovery(typed); (ok && got == want) != same || MethodOf(typed) != chat.ByRecoveryCode {
			t.Errorf("%q: %x, %v", typed, got, ok)
		}
	}
}

// A team's name stays text in the URI.
func TestURIOfAnApp(t *testing.T) {
	e := New("R&D: ü?secret=A#", "ada")
	u, err := url.Parse(e.URI)
	if err != nil || u.Path != "/R&D  ü?secret=A#:ada" || u.Query().Get("secret") != e.Seed || len(u.Query()) != 2 {
		t.Errorf("%s: %v", e.URI, err)
	}
}

// Whatever is accepted has one hash for each of at most ten different codes.
func FuzzParseEnrolment(f *testing.F) {
	f.Add(New("", "ada").Proof("123456"))
	f.Add(Enrolment{Recovery: append(NewRecovery(), NewRecovery()...)}.Proof(""))
	f.Add(`{"recovery":["AAAAAAAAAAAAAAAA","aaaa-aaaa-aaaa-aaaa"]}`)
	f.Fuzz(func(t *testing.T, proof string) {
		e, factor, err := ParseEnrolment(proof)
		for _, code := range e.Recovery {
			if hash, _ := HashRecovery(code); err == nil &&
				(strings.Count(factor.Recovery, hash) != 1 || len(e.Recovery) > chat.RecoveryCodes) {
				t.Fatalf("accepted %q", e.Recovery)
			}
		}
	})
}

// An endless seed or name does not reach the log.
func TestEnrolmentIsBounded(t *testing.T) {
	long := strings.Repeat("A", 8000)
	for _, e := range []Enrolment{{Seed: long}, {Name: long}} {
		if _, _, err := ParseEnrolment(e.Proof("")); err == nil {
			t.Errorf("accepted a seed of %d and a name of %d bytes", len(e.Seed), len(e.Name))
		}
	}
}
