package tier_test

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// The go command runs the sample's tests as their tiers say.
func TestTagsChooseTiers(t *testing.T) {
	tier.Slow(t)
	for _, c := range []struct{ ci, flags, want string }{
		{"", "-skip=Sample", "size 1, PASS: TestPlain, SKIP: TestSlow, SKIP: TestNightly, SKIP: TestTool"},
		{"", "-tags=slow -skip=Sample", "size 1, PASS: TestPlain, PASS: TestSlow, SKIP: TestNightly, SKIP: TestTool"},
		{"true", "-tags=other,nightly -skip=Sample",
			"size 2, PASS: TestPlain, PASS: TestSlow, PASS: TestNightly, FAIL: TestTool"},
		{"", "-run=Slow|^TestNightly$", "SKIP: TestSlow, PASS: TestNightly"},
		{"", "-run=Sample", "size 3, PASS: TestSample, FAIL: TestForgottenSample"},
		{"", "-run=TestSample", "size 4, PASS: TestSample"},
		{"", "-tags=slow -run=Sample", "size 4, PASS: TestSample, FAIL: TestForgottenSample"},
	} {
		cmd := exec.Command("go", strings.Fields("test -v -vet=off -count=1 -tags= "+c.flags+" ./testdata")...)
		cmd.Env = append(os.Environ(), "CI="+c.ci)
		out, _ := cmd.CombinedOutput() // the output tells
		if got := strings.Join(
			regexp.MustCompile(`size \d|[A-Z]{4}: \w+`).FindAllString(string(out), -1), ", ",
		); got != c.want {
			t.Errorf("CI=%s go test %s:\n%s\nwant %s", c.ci, c.flags, out, c.want)
		}
	}
}
