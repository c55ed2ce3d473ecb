//go:build !unix

package datadir

// GiveToOwner does nothing: this system has other rights.
func GiveToOwner(dir, part string) error { return nil }

func inheritOwner(string) {}

// NotOurs says nothing: this system has other rights.
func NotOurs(string) (path, owner, us string) { return "", "", "" }
