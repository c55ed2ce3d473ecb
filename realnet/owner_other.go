//go:build !unix

package realnet

func giveToOwner(dir, part string) error { return nil }

func inheritOwner(string) {}

// NotOurs says nothing: this system has other rights.
func NotOurs(string) (path, owner, us string) { return "", "", "" }

func lockDir(string) (*FileLock, error) { return &FileLock{}, nil }
