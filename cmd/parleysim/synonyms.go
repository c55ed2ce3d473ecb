package main

import "parley/cmd/internal/suggest"

// synonyms lists the names that people try for a command, often because other tools use them.
var synonyms = suggest.Synonyms{
	"fleet":   "fuzz, batch",
	"mutants": "mutate, mutation",
	"play":    "playground, ui, web, serve",
	"run":     "simulate, sim, test",
	"shrink":  "minimize, minimise, reduce",
}
