package attachments

import (
	"errors"
	"io/fs"
	"syscall"
	"testing"
)

// The text of a failed file job goes into replies and the status. So it has no path, and is UTF-8
// whatever a bucket has said.
func TestFileErrorsAreFitForClients(t *testing.T) {
	for want, err := range map[string]error{
		"the server's disk: " + syscall.EACCES.Error(): &fs.PathError{Op: "open", Path: "/var/lib/parley/files",
			Err: syscall.EACCES},
		"acc?s refus?": errors.New("acc\xe8s refus\xe9"),
	} {
		if got := publicErrorText(err); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
