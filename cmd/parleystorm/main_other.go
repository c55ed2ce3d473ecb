//go:build !linux

package main

import (
	"fmt"
	"os"
)

func main() {
	fmt.Fprintln(os.Stderr,
		"parleystorm: it needs Linux, whose /proc tells which server a connection comes from. Run it in a container or a virtual machine")
	os.Exit(2)
}
