//go:build !linux

package shmguard

// VFS returns the empty name of SQLite's default VFS, because the guard needs Linux.
func VFS() string { return "" }
