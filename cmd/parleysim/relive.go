package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"parley/realnet/diary"
)

// relive lets a replica have the life of a diary again, and says how it stands at the end.
func (c *replayCommand) relive() error {
	if c.seed+c.plan != "" {
		return usage("pass only one of --seed, --plan and --diary")
	}
	f, err := os.Open(c.diary)
	if err != nil {
		return &exitError{code: exitNoInput, err: err}
	}
	defer f.Close()
	p, err := diary.Play(f)
	if err != nil {
		return &exitError{exitData, fmt.Errorf("%s: %w", c.diary, err), "parleyd serve --diary DIR writes input logs"}
	}
	if c.log == "" {
		return c.play(p, io.Discard)
	}
	return writeFile(c.log, func(log io.Writer) error { return c.play(p, log) })
}

// play goes on until the end, the input that was asked for, or a difference.
func (c *replayCommand) play(p *diary.Player, log io.Writer) error {
	end := "the input log ends here"
	for c.until == 0 || p.Steps < c.until {
		in, err := p.Next()
		var differs *diary.Different
		switch {
		case err == nil:
			fmt.Fprintf(log, "%8d %v %s\n", p.Steps, p.Now, redacted(in))
			continue
		case errors.As(err, &differs):
			fmt.Fprintf(c.out, "%s\nFAIL %v\nnow  %s\n", stands(p), differs, redacted(p.Out))
			return said(exitNo)
		case errors.Is(err, io.ErrUnexpectedEOF):
			end = "the input log is cut off here"
		case !errors.Is(err, io.EOF):
			return &exitError{code: exitData, err: fmt.Errorf("%s, after input %d: %w", c.diary, p.Steps, err)}
		}
		if c.until > 0 {
			return usage("--until=%d: the input log has %d inputs", c.until, p.Steps)
		}
		if p.ListsOnly {
			fmt.Fprintf(c.out, "%s\n%s\n", stands(p), end)
			return nil
		}
		fmt.Fprintf(c.out, "%s\n%s; all outputs match the recording\n", stands(p), end)
		return nil
	}
	fmt.Fprintln(c.out, stands(p))
	return nil
}

// stands says how a replica stands.
func stands(p *diary.Player) string {
	if p.ListsOnly {
		return fmt.Sprintf("read %d inputs without replaying them, because an older release wrote this input log: "+
			"list them with --log, or replay them with that release's parleysim", p.Steps)
	}
	s := p.Machine.Status()
	r := &s.Raft
	return fmt.Sprintf("n%d after %d inputs, at %v: %v of term %d, following n%d; log to %d, saved to %d, committed to %d, applied %d, durable %d; "+
		"%d accounts, %d feeds", r.ID, p.Steps, p.Now, r.Role.Kind, r.Role.Term, r.Role.Leader, r.Last.Index, r.Saved, r.Commit, s.Applied, s.Durable,
		s.Accounts, s.Feeds)
}
