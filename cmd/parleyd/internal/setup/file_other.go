//go:build !unix

package setup

import "os"

// giveToOwnerOf does nothing on systems without Unix file ownership.
func giveToOwnerOf(string, *os.File) error { return nil }
