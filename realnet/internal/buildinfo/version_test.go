package buildinfo

import (
	"testing"

	"parley/internal/testing/proctest"
)

// A tag names a build. Other builds are named after the next release, with their commit or their build ID.
func TestVersionOfBuild(t *testing.T) {
	const commit = "20260102030405-0123456789ab"
	for recorded, want := range map[string]string{
		"v0.4.0":                          "v0.4.0",
		"v1.2.3-rc.1":                     "v1.2.3-rc.1",
		"v1.2.3+dirty":                    "v1.2.3+dirty.id",
		"(devel)":                         nextRelease + "-dev+build.id",
		"":                                nextRelease + "-dev+build.id",
		"v0.0.0-" + commit:                nextRelease + "-dev." + commit,
		"v0.0.0-" + commit + "+dirty":     nextRelease + "-dev." + commit + "+dirty.id",
		"v0.4.1-0." + commit:              nextRelease + "-dev." + commit,
		nextRelease + "-rc.1.0." + commit: nextRelease + "-rc.1.0." + commit,
		"v0.100.1-0." + commit:            "v0.100.1-0." + commit,
	} {
		if got := versionOf(recorded, func() string { return ".id" }); got != want {
			t.Errorf("%q gives %q, want %q", recorded, got, want)
		}
	}
	if buildSuffix() == "" {
		t.Error("this program's build ID is not found")
	}
}

// Whoever adds a release is reminded to name the next one.
func TestNextReleaseIsNotReleased(t *testing.T) {
	for _, r := range proctest.Releases(0) {
		if !isBeforeNextRelease("v" + r.Name) {
			t.Errorf("%s is released, and builds still call themselves %s-dev: raise nextRelease", r.Name, nextRelease)
		}
	}
}
