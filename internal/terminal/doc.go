// Package terminal groups the parts of the terminal client other than its commands. parleyd shares some of them.
//
// It imports realnet, and is never imported by it.
package terminal
