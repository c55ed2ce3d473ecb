//go:build !unix

package durable

import "os"

// GiveToOwnerOf does nothing on systems without Unix file ownership.
func GiveToOwnerOf(string, *os.File) error { return nil }
