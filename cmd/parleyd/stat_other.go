//go:build !unix

package main

import (
	"io/fs"
	"os"
)

// sameDisk cannot tell file systems apart on this system.
func sameDisk(_, _ fs.FileInfo) bool { return true }

// giveToOwnerOf does nothing: this system has other rights.
func giveToOwnerOf(string, *os.File) error { return nil }
