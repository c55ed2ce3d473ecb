// Package tier lets a test declare when it runs. A build tag selects one of three tiers, each of which includes the
// tiers listed above it:
//
//	go test ./...                  plain: tests that declare no tier, which are quick and need only Go
//	go test -tags slow ./...       slow: the other tests that .ci/run runs for every change
//	go test -tags nightly ./...    nightly: all remaining tests, which .ci/nightly runs in parts
//
// A test must call Slow, Nightly or Again unconditionally in its own body, because CI finds these calls by parsing the
// source. A file that uses a browser driver or a JavaScript engine has the build constraint "slow || nightly", so that
// the plain tier doesn't compile them. Its tests are slow without calling Slow.
package tier

import (
	"flag"
	"os"
	"os/exec"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Slow puts a test into the slow tier.
func Slow(t testing.TB) {
	t.Helper()
	if !includesSlow(t) {
		t.Skip("it runs with -tags slow")
	}
}

// Sample returns few in the plain tier, and all wherever a slow test would run. The test must have called
// Again(t, "slow"), because otherwise .ci/run would run only the sample.
func Sample[T any](t testing.TB, few, all T) T {
	t.Helper()
	if _, ok := sampledTests.Load(t.Name()); !ok {
		t.Fatalf(`only the slow tier runs all cases: call tier.Again(t, "slow") in %s`, t.Name())
	}
	if includesSlow(t) {
		return all
	}
	return few
}

func includesSlow(t testing.TB) bool {
	return hasTag("slow") || hasTag("nightly") || isNamed(t) || slowIsIncluded
}

var slowIsIncluded bool

// IncludeSlow lets slow tests run without their build tag. It is for the TestMain of package sim, whose flags must keep
// working as released.
func IncludeSlow() { slowIsIncluded = true }

// Nightly puts a test into the nightly tier and assigns it to a part of .ci/nightly.
func Nightly(t testing.TB, part string) {
	t.Helper()
	if !hasTag("nightly") && !isNamed(t) {
		t.Skipf("it runs with -tags nightly, or .ci/nightly %s", part)
	}
	nightlyTests.Store(t.Name(), true)
}

// Again makes a part of .ci/nightly run the test as well, for example at a larger Size or in another browser. The test
// stays in its tier. The part "slow" is the slow step of .ci/run, for a plain test that calls Sample.
func Again(t testing.TB, part string) {
	if part == "slow" {
		sampledTests.Store(t.Name(), true)
		return
	}
	nightlyTests.Store(t.Name(), true)
}

var (
	nightlyTests sync.Map // the names of the tests that have called Nightly, or Again with a nightly part
	sampledTests sync.Map // the names of the tests that have called Again with "slow"
)

// NightlyCase skips a subtest outside the nightly tier, unless -run contains its name. The parent test must have called
// Again or Nightly, because otherwise the subtest would never run.
func NightlyCase(t testing.TB, name string) {
	t.Helper()
	test, _, _ := strings.Cut(t.Name(), "/")
	if _, ok := nightlyTests.Load(test); !ok {
		t.Fatalf("the case %s runs only at night: call tier.Again or tier.Nightly in %s", name, test)
	}
	// If name is not a subtest, the whole test covers that case and has its own tier.
	isCase := slices.Contains(strings.Split(t.Name(), "/"), name)
	if isCase && !hasTag("nightly") && !strings.Contains(flag.Lookup("test.run").Value.String(), name) {
		t.Skipf("it runs with -tags nightly, or -run %s", t.Name())
	}
}

// Size returns nightly in the nightly tier, and usual in the others.
func Size[T any](usual, nightly T) T {
	if hasTag("nightly") {
		return nightly
	}
	return usual
}

// Tool returns the path of the first of the named programs that is on PATH. If there is none, it calls Lacks.
func Tool(t testing.TB, names ...string) string {
	t.Helper()
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	Lacks(t, "%s on PATH", strings.Join(names, " or "))
	return ""
}

// Lacks stops a test that needs a tool or permission that this machine doesn't have. The test is skipped locally, but
// fails in CI, where no one would notice a skip.
func Lacks(t testing.TB, format string, args ...any) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatalf("this test needs "+format, args...)
	}
	t.Skipf("this test needs "+format, args...)
}

// NeedsCommandAtNewestLevel skips a test of feature levels if the command that it sends is older than the newest level,
// which has no commands right after a release.
func NeedsCommandAtNewestLevel(t testing.TB, level, newest uint8) {
	t.Helper()
	if level < newest {
		t.Skipf("this test needs a command of feature level %d, but its command has level %d", newest, level)
	}
}

// hasTag reports whether the test binary was built with a tag. It reads the build info, because a separate file for
// each tag would make every tier recompile all tests.
func hasTag(tag string) bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool {
		return s.Key == "-tags" && slices.Contains(strings.Split(s.Value, ","), tag)
	})
}

// isNamed reports whether -run contains the test's full name. A developer who asks for one test must not get "ok" for a
// skip.
func isNamed(t testing.TB) bool {
	return slices.Contains(regexp.MustCompile(`\w+`).FindAllString(flag.Lookup("test.run").Value.String(), -1),
		t.Name())
}
