package aged

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// These names and words occur in slacktest's exports.
const (
	reader       = "person0"
	room         = "#team-0"
	commonWord   = "da"
	commonPhrase = `"da fa ga ka"` // the most common words, which rarely appear in this order
)

// mentionWord appears only in the mentions that the benchmark sends.
const mentionWord = "lighthouse"

// everyday measures the server's CPU time for each everyday operation.
func (r *run) everyday(ctx context.Context, s *server) error {
	c, err := s.signIn(ctx, reader)
	if err != nil {
		return err
	}
	// After a start, the server purges its files and reads its search vocabulary, with pauses of about a second. That
	// work grows with the history, and must not be charged to the operations.
	if err := errors.Join(sendMentions(ctx, s), s.awaitIndex(ctx, c), s.awaitIdleFor(ctx, 6)); err != nil {
		return err
	}
	if r.hasSearch {
		r.recordMB("Disk: search index", diskMB(filepath.Join(s.dir, "search")))
	}
	flags := []string{"--profile", reader, "--server", s.address, "--timeout", requestTimeout.String()}
	cli := func(want string, args ...string) func() error {
		return func() error {
			result, err := r.execute(ctx, "parley", append(args, flags...)...)
			if err == nil && !strings.Contains(result.output, want) {
				err = fmt.Errorf("the output does not contain %q: %s", want, result.output)
			}
			return err
		}
	}
	for _, op := range []struct {
		name   string
		rounds int
		do     func() error
	}{
		{"Unread counts", 20, cli(room, "unread")},
		{"Unread threads", 20, cli(room, "threads")},
		{"Mentions", 20, cli(mentionWord, "mentions")},
		{"Jump to a date", 20, func() error { return jumpToDate(ctx, c) }},
		{"Search: common word", 20, cli(commonWord, "search", commonWord)},
		{"Search: rare word", 20, cli(mentionWord, "search", mentionWord)},
		{"Search: phrase of common words", 20, cli("", "search", commonPhrase)},
		{"Open the web app", 20, func() error { return openWebApp(ctx, c) }},
		{"Open the terminal UI", 3, func() error { return s.openClient(ctx, mentionWord, append(flags, "tui", room)) }},
		{"Open line mode", 3, func() error { return s.openClient(ctx, reader, flags) }},
	} {
		if strings.HasPrefix(op.name, "Search") && !r.hasSearch {
			continue
		}
		cpu, err := s.meanCPU(op.rounds, op.do)
		if err != nil { // an operation that times out on a large cluster is also a result
			fmt.Fprintln(r.log, err)
			r.record(op.name, "failed")
			continue
		}
		r.record(op.name, "%s ms", gauge.Thousands(1000*cpu))
	}
	return ctx.Err()
}

// meanCPU repeats an operation, because CPU time has a resolution of 10 ms. It stops early after one CPU second.
func (s *server) meanCPU(rounds int, do func() error) (float64, error) {
	before := s.cpu()
	for n := 1; ; n++ {
		err := do()
		if used := s.cpu() - before; err != nil || n == rounds || used >= 1 {
			return used / float64(n), err
		}
	}
}

// sendMentions gives the reader unread messages and an unread thread, because imported messages count as read.
func sendMentions(ctx context.Context, s *server) error {
	c, err := s.signIn(ctx, "person1")
	if err != nil {
		return err
	}
	mention := chat.Send{To: room, Body: "@" + reader + " " + mentionWord}
	var last replica.Reply
	for range 10 {
		if last, err = requireOK(c.Do(ctx, mention)); err != nil {
			return err
		}
	}
	mention.ReplyTo = last.Result.Seq
	mention.Placement = chat.InThread
	_, err = requireOK(c.Do(ctx, mention))
	return err
}

// openWebApp sends the web app's startup queries that read the history. It does not run a browser.
func openWebApp(ctx context.Context, c *client.Client) error {
	for _, q := range []replica.Query{
		replica.ListConversations{},
		replica.ListMessages{Kind: replica.FollowedThreads, Limit: 100},
		replica.History{With: room, Latest: true, Limit: 50, WithoutReplies: true},
	} {
		if _, err := requireOK(c.Ask(ctx, q, false)); err != nil {
			return err
		}
	}
	return nil
}

// jumpToDate sends the probes with which the web app (parts/find/date.js) finds a day a third of the way into a room.
func jumpToDate(ctx context.Context, c *client.Client) error {
	const probes = 8
	latest, err := requireOK(c.Ask(ctx, replica.History{With: room, Latest: true, Limit: 1}, false))
	if err != nil {
		return err
	}
	target := latest.Thread.Last / 3
	for step := latest.Thread.Last / probes; step > 0; step /= probes {
		low := target - target%(step*probes)
		for i := range uint64(probes) {
			probe := replica.History{With: room, After: low + i*step, Limit: 1, WithoutReplies: true}
			if _, err := requireOK(c.Ask(ctx, probe, false)); err != nil {
				return err
			}
		}
	}
	_, err = requireOK(c.Ask(ctx, replica.History{With: room, After: target, Limit: 50, WithoutReplies: true}, false))
	return err
}

// openClient runs parley in a terminal until it has shown a text and its background queries have finished.
func (s *server) openClient(ctx context.Context, want string, args []string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	cmd := s.site.command(ctx, "parley", args...)
	terminal, err := startInTerminal(cmd)
	if err != nil {
		return err
	}
	defer func() {
		cancel()
		_ = cmd.Wait() // it was killed
		_ = terminal.Close()
	}()
	buf := make([]byte, 4096)
	for screen := ""; !strings.Contains(screen, want); {
		n, err := terminal.Read(buf)
		if err != nil {
			return fmt.Errorf("parley did not show %q: %w\n%q", want, err, screen)
		}
		screen += string(buf[:n])
	}
	go func() { _, _ = io.Copy(io.Discard, terminal) }() // exits with the client
	return s.awaitIdle(ctx)
}
