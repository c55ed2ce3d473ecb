//go:build !unix

package datadir

// GiveToOwner does nothing, because this system has no Unix file ownership.
func GiveToOwner(dir, part string) error { return nil }

// GiveAllButCopies does nothing, because this system has no Unix file ownership.
func GiveAllButCopies(dir string) error { return nil }

// InheritOwner does nothing, because this system has no Unix file ownership.
func InheritOwner(string) {}

// FindForeignFile returns empty strings, because this system has no Unix file ownership.
func FindForeignFile(string) (path, owner, us string) { return "", "", "" }
