// Command player runs the worlds of the playground where parleysim itself cannot: with a planted bug, or in a browser.
// parleysim play builds it from the checkout, with the bugs of all challenges grafted in. The environment variable
// PARLEY_PLANTED names the one that is on, or is "none".
package main

import (
	"os"
	"runtime/debug"
	"slices"

	"parley/sim"
)

func main() {
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(512 << 20) // a browser never gets memory back
	serve()
}

// play answers a request of the page. With a planted bug only Porcupine judges, because the other checkers look into the
// servers, and would end the run before anybody has lost anything.
func play(request []byte) ([]byte, error) {
	if os.Getenv("PARLEY_PLANTED") == "none" {
		return sim.Play(request)
	}
	others := slices.DeleteFunc(append(sim.Checkers(), sim.Refusals()...), func(name string) bool { return name == "porcupine" })
	return sim.Play(request, others...)
}
