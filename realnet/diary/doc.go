// Package diary writes down all that a replica is told, and tells it to another one later.
//
// A replica is a pure machine: the same state, times and inputs give the same outputs. So a diary of a
// server in production is enough to have its life again on any desk, stop it anywhere and look inside; and if
// an output then differs from what it was, something decided that is no input.
//
// # The file
//
// A line that says what it is, then frames: a length as a uvarint, so many bytes, and their CRC-32C. A frame is
// the beginning of the life (configuration, time, what the store held), an input with its time, or a sum over
// all that the replica has asked for since the last such sum. A life that was cut short may end inside a frame.
//
// It holds what people wrote, hashes of passwords and tokens, the private keys of the domain, and the keys and endpoints of Web Push.
// Only its owner may read it.
package diary

import (
	"fmt"
	"time"

	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
)

// title is the first line of a diary. When a type that goes into one gets another field, formerly says how many it
// had, and the format is raised.
func (f format) title() string { return fmt.Sprintf("parley diary %d\n", f) }

// begin is the first frame.
type begin struct {
	Config    replica.Config
	Recovered store.Recovered
	Now       time.Duration
}

// told is one input.
type told struct {
	Now time.Duration
	In  replica.Input
}

// did is the sum over an output.
type did struct{ Sum [8]byte }

// tables are compared by pointer, so a diary holds their names.
var tables = func() map[string]*row.Table {
	byName := map[string]*row.Table{}
	for _, t := range store.Catalogue() {
		byName[t.Name] = t
	}
	return byName
}()
