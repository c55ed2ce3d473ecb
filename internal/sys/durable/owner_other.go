//go:build !unix

package durable

import "os"

// ChownToDirOwner does nothing on systems without Unix file ownership.
func ChownToDirOwner(string, *os.File) error { return nil }
