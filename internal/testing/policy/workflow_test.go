package policy

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// GitHub reads the workflow from a folder of its own and follows no links; the copy is identical.
func TestWorkflowIsCIyml(t *testing.T) {
	top, err := os.ReadFile("CI.yml")
	if err != nil {
		t.Fatal(err)
	}
	copied, err := os.ReadFile(filepath.Join(".github", "workflows", "ci.yml"))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(top, copied) {
		t.Error("cp CI.yml .github/workflows/ci.yml")
	}
}
