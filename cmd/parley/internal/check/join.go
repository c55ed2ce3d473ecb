package check

import (
	"errors"
	"fmt"
	"time"

	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	lin "parley/linearizability"
)

// judgeJoined makes one history of what several recorded, and judges that. It is written first, so that the
// lines which an explanation names can be looked at.
func (c *Checker) judgeJoined(files []string) error {
	var parts []*lin.History
	for _, file := range files {
		h, _, err := c.load(file)
		if err != nil {
			return err
		}
		parts = append(parts, h)
	}
	h, err := lin.Join(parts, uint64(c.skew))
	if part := new(lin.JoinError); errors.As(err, &part) {
		return &problem.Error{Exit: exit.Data, Text: fmt.Sprintf("%s cannot be joined: %s", files[part.Part], part.Text)}
	}
	if err != nil {
		return &problem.Error{Exit: exit.Data, Text: err.Error()}
	}
	whole := output{flag: "join", path: c.join, suffix: ".jsonl"}
	if err := whole.write("joined", h.Write); err != nil {
		return err
	}
	return c.judgeAll([]string{c.join})
}

// doubtClocks tells a server that breaks real time from clocks that were further apart than declared, as far
// as that is possible: it says with which skew all would be explained.
func (c *Checker) doubtClocks(h *lin.History) {
	wanted := h.SkewWanted()
	if h.Meta.Skew == 0 || wanted <= h.Meta.Skew {
		return
	}
	again := *h
	if again.Meta.Skew = wanted; lin.Check(&again, c.options).Verdict == lin.Pass {
		c.Note("if the recorders' clocks differed by %v, the history would be linearizable: either they did (pass --skew), or a server has a bug.",
			time.Duration(wanted).Truncate(time.Microsecond)+time.Microsecond)
	}
}
