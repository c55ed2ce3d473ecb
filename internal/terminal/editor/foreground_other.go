//go:build !unix

package editor

func keepTerminal(enter, leave, resized func()) (stop func()) { return func() {} }

func suspendAll() {}

// Suspend does nothing, because this system has no job control.
func Suspend() {}
