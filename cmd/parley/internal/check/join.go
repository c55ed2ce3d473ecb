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
		h, err := c.load(file)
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

// doubtClocks notes if an illegal history would pass with a skew that is ten times as large, because the recorders'
// clocks are then a likely cause.
func (c *Checker) doubtClocks(h *lin.History) {
	again := *h
	again.Meta.Skew *= 10
	if h.Meta.Skew != 0 && lin.Check(&again, c.options).Verdict != lin.Illegal {
		c.Note("if the recorders' clocks differed by up to %v, the history would not be illegal: either they did (pass --skew), or a server has a bug.",
			time.Duration(again.Meta.Skew).Round(time.Millisecond))
	}
}
