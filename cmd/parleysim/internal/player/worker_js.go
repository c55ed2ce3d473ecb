package main

import (
	"syscall/js"

	"parley/sim"
)

// serve exposes the function parleyPlay to the worker's script. The function takes a request and returns {picture} or
// {refusal}.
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
