//go:build !unix

package setup

import "os"

// giveToOwnerOf does nothing: this system has other rights.
func giveToOwnerOf(string, *os.File) error { return nil }
