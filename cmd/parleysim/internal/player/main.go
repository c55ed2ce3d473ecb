// Command player runs the playground's simulations where parleysim itself cannot: with a planted bug, or in a browser.
// parleysim play builds it from the checkout with the bugs of all challenges compiled in. The environment variable
// PARLEY_PLANTED enables one bug by its ID, such as M17.
package main

import "runtime/debug"

func main() {
	debug.SetGCPercent(800)         // simulations are small and short-lived, so collect rarely
	debug.SetMemoryLimit(512 << 20) // WebAssembly memory is never returned to the browser
	serve()
}
