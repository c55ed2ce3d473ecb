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

// Challenge is a playground puzzle. The player wins by making edits after which Porcupine finds that the users' history
// is not linearizable. The page receives it as JSON.
type Challenge struct {
	Name   string   `json:"name"`  // identifies the challenge in the page's URL
	Patch  string   `json:"patch"` // a path relative to sim/mutants
	Title  string   `json:"title"`
	Task   string   `json:"task"`
	Hints  []string `json:"hints"`  // ordered from vaguest to most specific
	Clicks []Click  `json:"clicks"` // a winning solution, offered as the last hint
	Moral  string   `json:"moral"`  // explains why the correct code is needed
	Plan   string   `json:"plan"`   // JSON in a string, because JavaScript would round its numbers
	Bug    *Bug     `json:"bug"`    // nil unless it has been read from a checkout
}

// Click is a plan edit, in the form that the page sends to sim.Play, together with a description.
type Click struct {
	Edit  map[string]string `json:"edit"`
	Words string            `json:"words"`
}

// Mutant returns the ID of the planted bug, such as M17.
func (c *Challenge) Mutant() string {
	id, _, _ := strings.Cut(path.Base(c.Patch), "-")
	return id
}

// All returns the challenges, easiest first.
func All() []Challenge {
	entries, _ := files.ReadDir("plans") // can't fail for an embedded directory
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
