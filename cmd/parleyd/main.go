// Command parleyd runs a server of a Parley cluster, and looks after it.
//
// The commands are in the packages below internal, and internal/program lists them. What a server does is in package realnet.
// Every failure passes through cli.Report, which prints it with what to do next and picks the exit code.
package main

import "parley/cmd/parleyd/internal/program"

func main() { program.Main() }
