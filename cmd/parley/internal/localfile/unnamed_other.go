//go:build !linux

package localfile

import (
	"errors"
	"os"
)

// Only Linux has files without a name that can get one later.

func openUnnamed(string, os.FileMode) *os.File { return nil }

func linkUnnamed(*os.File, string) error { return errors.ErrUnsupported }
