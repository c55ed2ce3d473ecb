// Package challenge defines the challenges of parleysim play. Each consists of a planted bug, an initial plan, hints
// and a sequence of clicks that solves it. Each challenge is a file in the plans directory, and they are offered in
// file name order.
package challenge

import (
	"embed"
	"encoding/json"
	"fmt"
	"path"
	"strings"
)

//go:embed plans/*.json
var files embed.FS

// Challenge is won by clicks after which Porcupine finds no order for what the people saw. The page gets it as JSON.
type Challenge struct {
	Name   string   `json:"name"`  // in the page's address
	Patch  string   `json:"patch"` // a path relative to sim/mutants
	Title  string   `json:"title"`
	Task   string   `json:"task"`
	Hints  []string `json:"hints"`  // the vaguest first
	Clicks []Click  `json:"clicks"` // they win, and are the last hint
	Moral  string   `json:"moral"`  // why the right line is needed
	Plan   string   `json:"plan"`   // a text, because JavaScript would round its numbers
	Bug    *Bug     `json:"bug"`    // nil unless somebody has read it from a checkout
}

// Click is an edit as the page sends it to sim.Play, and what it does in words.
type Click struct {
	Edit  map[string]string `json:"edit"`
	Words string            `json:"words"`
}

// Mutant is the id of the planted bug, such as M17.
func (c *Challenge) Mutant() string {
	id, _, _ := strings.Cut(path.Base(c.Patch), "-")
	return id
}

// All returns the challenges, the easiest first.
func All() []Challenge {
	entries, _ := files.ReadDir("plans") // the compiler has found it
	var all []Challenge
	for _, entry := range entries {
		c, err := read("plans/" + entry.Name())
		if err != nil {
			panic(fmt.Sprintf("challenge %s: %v", entry.Name(), err))
		}
		all = append(all, c)
	}
	return all
}

func read(name string) (Challenge, error) {
	text, err := files.ReadFile(name)
	if err != nil {
		return Challenge{}, err
	}
	var file struct {
		Challenge
		Start json.RawMessage `json:"start"`
	}
	err = json.Unmarshal(text, &file)
	file.Plan = string(file.Start)
	return file.Challenge, err
}
