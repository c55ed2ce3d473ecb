package main

import (
	"syscall/js"

	"parley/sim"
)

// serve gives the worker's script the function parleyPlay, which takes a request and returns {picture} or {refusal}.
func serve() {
	js.Global().Set("parleyPlay", js.FuncOf(func(_ js.Value, args []js.Value) any {
		picture, err := sim.Play([]byte(args[0].String()))
		if err != nil {
			return map[string]any{"refusal": err.Error()}
		}
		return map[string]any{"picture": string(picture)}
	}))
	select {}
}
