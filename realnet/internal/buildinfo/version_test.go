package buildinfo

import "testing"

// Only a build that no commit describes is named after its build ID.
func TestVersionOfBuild(t *testing.T) {
	for recorded, want := range map[string]string{"v1.2.3": "v1.2.3", "v1.2.3+dirty": "v1.2.3+dirty.id", "(devel)": "devel.id", "": "devel.id"} {
		if got := versionOf(recorded, func() string { return ".id" }); got != want {
			t.Errorf("%q gives %q, want %q", recorded, got, want)
		}
	}
	if buildSuffix() == "" {
		t.Error("this program's build ID is not found")
	}
}
