//go:build !linux

package localfile

import (
	"errors"
	"os"
)

// Only Linux supports unnamed files that can be linked into a directory later.

func openUnnamed(string, os.FileMode) *os.File { return nil }

func linkUnnamed(*os.File, string) error { return errors.ErrUnsupported }
