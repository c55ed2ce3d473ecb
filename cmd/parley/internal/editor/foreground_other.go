//go:build !unix

package editor

func keepTerminal(enter, leave, resized func()) (stop func()) { return func() {} }

func suspendAll() {}
