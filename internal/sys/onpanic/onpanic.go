// Package onpanic lets a program restore the terminal before it exits from a panic. Go runs only the deferred calls of
// the panicking goroutine, which may belong to a package that is unaware of the terminal.
package onpanic

import "sync/atomic"

var cleanUp atomic.Pointer[func()]

// Set makes f the function that CleanUp calls, until unset is called.
func Set(f func()) (unset func()) {
	cleanUp.Store(&f)
	return func() { cleanUp.Store(nil) }
}

// CleanUp must be deferred at the top of a goroutine. During a panic, it calls the function passed to Set and then
// resumes the panic.
func CleanUp() {
	f := cleanUp.Load()
	if f == nil {
		return
	}
	if cause := recover(); cause != nil {
		(*f)()
		panic(cause)
	}
}
