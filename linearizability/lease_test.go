package linearizability

import (
	"bytes"
	"io"
	"strings"
	"testing"
)

// checkFile judges a script after it was written to a file and read again.
func checkFile(t *testing.T, meta Meta, text string) Report {
	t.Helper()
	var file bytes.Buffer
	if err := script(t, meta, strings.ReplaceAll(text, ";", "\n")).Write(&file); err != nil {
		t.Fatal(err)
	}
	h, err := Read(&file)
	if err != nil {
		t.Fatal(err)
	}
	r := Check(h, Options{})
	if err := r.HTML(io.Discard, h); err != nil {
		t.Fatal(err)
	}
	return r
}

// checkLease demands that a script passes if nobody says how long a lease lasts. With 30 s, the report must say want.
func checkLease(t *testing.T, meta Meta, text, want string) {
	t.Helper()
	if r := checkFile(t, meta, annAndBob+text); r.Verdict != Pass {
		t.Errorf("%s, without a lease: %v", text, r)
	}
	meta.LeaseMs = 30_000
	r := checkFile(t, meta, annAndBob+text)
	if !strings.Contains(r.String(), want) || (want != "PASS" && (r.Verdict != Illegal || r.Core.Rule != RuleLease)) {
		t.Errorf("%s: want %q, got %v", text, want, r)
	}
}

// In the log, a lease ends no sooner than 30 s of cluster time after its last renewal.
func TestLeaseByClusterTime(t *testing.T) {
	const then = "; entry @13 d1 2 2000; expire @20 d1 31000"
	for text, want := range map[string]string{
		"expire @20 d1 31000": "PASS",
		"expire @20 d1 30999": "d1 loses its lease (log index 20, cluster time 30.999s; history line 7)",
		"expire @20 d1":       "PASS",

		"d1 send bob m1 = 11,12#1 @13" + then:        "(log index 13, cluster time 2s; history line 8)",
		"d1 send cat m1 ! E_NO_SUCH_USER @13" + then: "ended 29s after",
		"d1 login cat ! E_NO_SUCH_USER @13" + then:   "PASS",

		"renew @13 d1 1 2000; expire @20 d1 31000":                              "d1 is attached to a server (log index 13, cluster time 2s; history line 7)",
		"renew @13 d2 1 2000; d1 list - - 9 = ann Bob @13; expire @20 d1 31000": "PASS",
		"expire @20 d1 31000; renew @21 d1 1 31000":                             "PASS",
		"d1 login ann = 11 2 0 @13; renew @14 d1 1 2000; expire @20 d1 31000":   "PASS",
		"d1 login ann = 11 2 0 @13; renew @14 d1 2 2000; expire @20 d1 31000":   "ended 29s after",
		"a: d1 login ann; a info; renew @14 d1 1 2000; expire @20 d1 31000":     "PASS",
		"expire @20 d1 31000; d1 passwd = @21; expire @22 d1 32000":             "ended 1s after",
	} {
		checkLease(t, exclusive(ExpiryLogged), "entry @11 d1 1 1000;"+text, want)
	}
}

// By the recorder's clock, a login that does not take over waits for the lease, with positions and without.
func TestLeaseByRecorderClock(t *testing.T) {
	const login = "; d3 login ann = 11 2 0 @20"
	meta := exclusive(ExpiryAny)
	meta.Clock = ClockMono
	for text, want := range map[string]string{
		"wait 26s" + login: "of d1's signup as ann, but a lease lasts 30s",
		"wait 27s" + login: "PASS",
		"wait 40s; d1 send bob m1 = 11,12#1 @13" + login:       "of d1's m1 to bob",
		"wait 40s; d1 list - - 9 = ann Bob @12" + login:        "PASS",
		"a: d1 send bob m1; wait 40s; a = 11,12#1 @13" + login: "PASS",
		"a: d3 login ann; wait 40s; a = 11 2 0 @20":            "PASS",
		"d1 logout = @13" + login:                              "PASS",
		"a: d1 logout; a info" + login:                         "PASS",
		"wait 1s" + login + "; d1 logout = @21":                "without taking over",
		"d3 login! ann = 11 2 0 @20":                           "PASS",
		"d1 login ann = 11 2 0 @20":                            "PASS",
	} {
		checkLease(t, meta, text, want)
		checkLease(t, withoutPositions(meta), text, want)
	}
	meta.Skew = 2e9
	checkLease(t, meta, "wait 26s"+login, "PASS")
}
