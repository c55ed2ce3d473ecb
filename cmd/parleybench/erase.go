package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/operator"
	"parley/realnet/wire"
)

// eraseBenchmark measures erasure. One account fills a room. Each erasure method then runs on a fresh copy of the same
// servers, while other users send messages.

var eraseBenchmark = tableBenchmark{"messages go by | their number | `purge-after` | in no answer after | swept after | purged after | " +
	"others' p99 before | while sweeping | until purged | slowest | failed | store before, after | search index before, after",
	measureErasures}

// erasures maps the values of --erase to erasure methods.
var erasures = map[string]struct {
	what    string
	command func(*erasureTarget) chat.Command
}{
	"room": {"deleting the room", func(r *erasureTarget) chat.Command {
		return chat.DeleteRoom{Room: r.id, Name: erasureRoomName}
	}},
	"retention": {"retention", func(r *erasureTarget) chat.Command { return chat.SetRetention{Room: r.id, Seconds: 1} }},
	"account": {"erasing the author", func(r *erasureTarget) chat.Command {
		return chat.EraseUser{Name: r.author, UID: r.uid}
	}},
}

const (
	erasureRoomName  = "#doomed"
	authorDevices    = 16
	slowStageTimeout = 20 * time.Minute // per stage
)

// erasureTarget is the room whose messages are erased.
type erasureTarget struct {
	id             chat.ConversationID
	author, reader string
	uid            chat.UID // the author's UID
}

func measureErasures(ctx context.Context, o *options) (rows []string, err error) {
	err = withCluster(ctx, o, func(own *cluster, l *load) error {
		room, err := fillRoom(ctx, l)
		if err != nil {
			return err
		}
		filled := filepath.Join(own.dir, "filled")
		for i, kind := range o.erase {
			each := *o
			each.prefix = fmt.Sprint(o.prefix, "-", i)
			each.purgeAfter = o.purgeAfter[min(i, len(o.purgeAfter)-1):]
			if err := own.restart(each.purgeAfter[0], func(p *process) error {
				saved := filepath.Join(filled, filepath.Base(p.dir))
				if i == 0 {
					return copyTree(p.dir, saved)
				}
				return errors.Join(os.RemoveAll(p.dir), copyTree(saved, p.dir))
			}); err != nil {
				return err
			}
			row, err := room.measureErasure(ctx, own, &each, kind)
			if err != nil {
				return fmt.Errorf("%s: %w", kind, err)
			}
			rows = append(rows, row)
			if i < len(o.erase)-1 { // show progress, because the full table can take many minutes
				fmt.Fprintf(os.Stderr, "after %.0f s: %s\n", clock().Seconds(), row)
			}
		}
		return nil
	})
	return rows, err
}

// fillRoom posts --messages messages to a room with two members, and waits until they are searchable.
func fillRoom(ctx context.Context, l *load) (*erasureTarget, error) {
	r := &erasureTarget{author: l.o.prefix + "-author", reader: l.o.prefix + "-reader"}
	var devices []*conn
	for i := range authorDevices + 1 {
		name := r.author
		in := chat.Where{Name: erasureRoomName}
		commands := []chat.Command{chat.Login{Name: name, Label: "bench"}}
		switch i {
		case 0:
			commands = []chat.Command{chat.Signup{Name: name, Label: "bench"},
				chat.ChangeRoom{Op: chat.CreateRoom, Room: in}}
		case authorDevices:
			name = r.reader
			commands = []chat.Command{chat.Signup{Name: name, Label: "bench"},
				chat.ChangeRoom{Op: chat.JoinRoom, Room: in}}
		}
		c, err := l.newConn(name)
		if err != nil {
			return nil, err
		}
		defer c.client.Close()
		for k, cmd := range commands {
			result, err := c.do(ctx, cmd)
			if err != nil {
				return nil, err
			}
			if i == 0 && k == 0 {
				r.uid = result.UID
			}
		}
		devices = append(devices, c)
	}
	reader := devices[authorDevices]
	text := newTextGenerator(l.o.size)
	if err := writeFrom(ctx, devices[:authorDevices], l.o.messages, func(*conn) chat.Send {
		return chat.Send{To: erasureRoomName, Body: text.next()}
	}); err != nil {
		return nil, err
	}
	last, err := reader.client.Ask(ctx, replica.History{With: erasureRoomName, Latest: true, Limit: 1}, false)
	if err != nil || last.Thread == nil {
		return nil, fmt.Errorf("read %s: %s: %w", erasureRoomName, last.Code, err)
	}
	r.id = last.Thread.Conversation
	return r, awaitIndex(ctx, reader)
}

// isStillReadable reports whether the history still contains the text of the room's last message, which is the last to
// be erased.
func (r *erasureTarget) isStillReadable(ctx context.Context, reader *conn) (bool, error) {
	reply, err := reader.client.Ask(ctx, replica.History{With: erasureRoomName, Latest: true, Limit: 1}, false)
	switch {
	case err != nil:
		return false, err
	case reply.Thread != nil:
		return len(reply.Thread.Messages) > 0 && reply.Thread.Messages[0].Body != "", nil
	case reply.Code == string(chat.NoSuchRoom):
		return false, nil
	}
	return false, fmt.Errorf("read %s: %s", erasureRoomName, reply.Code)
}

// measureErasure erases the room's messages during a normal load run, and returns the table row.
func (r *erasureTarget) measureErasure(ctx context.Context, own *cluster, o *options, kind string) (string, error) {
	l := newLoad(o, own.addresses())
	defer l.close()
	reader, err := l.newConn(r.reader)
	if err != nil {
		return "", err
	}
	defer reader.client.Close()
	if _, err := reader.do(ctx, chat.Login{Name: r.reader, Label: "bench"}); err != nil {
		return "", err
	}
	if err := l.connect(ctx); err != nil {
		return "", err
	}
	if there, err := r.isStillReadable(ctx, reader); !there {
		return "", errors.Join(errors.New("the messages cannot be read before they are erased"), err)
	}
	l.timeline = &timeline{}
	l.begin()
	wait(ctx, o.warmup, nil)
	l.window.open()
	rest := clock()
	wait(ctx, o.duration, nil)
	before := own.diskUse()
	begin := clock()
	ends, err := r.erase(ctx, own, reader, erasures[kind].command(r))
	after := own.diskUse()
	l.window.close()
	l.stop()
	if err != nil {
		return "", err
	}
	p99 := func(from, to time.Duration) string { return gauge.Digits(l.timeline.within([]span{{from, to}}).P99) }
	return fmt.Sprintf("%s | %s | %v | %s | %.0f s | %.0f s | %s ms | %s ms | %s ms | %s ms | %d | %s, %s MB | %s, %s MB",
		erasures[kind].what, gauge.Thousands(float64(o.messages)), o.purgeAfter[0],
		msText(ends.gone-begin), (ends.swept - begin).Seconds(), (ends.purged - begin).Seconds(),
		p99(rest, begin), p99(begin, ends.swept), p99(ends.swept, ends.purged),
		gauge.Digits(l.timeline.within([]span{{begin, ends.purged}}).Max), l.tally.failed(),
		mbText(before.store), mbText(after.store), mbText(before.search), mbText(after.search)), nil
}

// erasureTimes holds the clock times at which the messages became unreadable, and at which all servers finished the
// sweep and the purge.
type erasureTimes struct{ gone, swept, purged time.Duration }

func (r *erasureTarget) erase(ctx context.Context, own *cluster, reader *conn,
	cmd chat.Command) (ends erasureTimes, err error) {
	if err := own.operate(ctx, cmd); err != nil {
		return ends, err
	}
	var failed error
	err = until(ctx, "the messages to go", func() (gone bool) {
		gone, failed = r.isStillReadable(ctx, reader)
		return !gone
	})
	ends.gone = clock()
	if err != nil || failed != nil {
		return ends, errors.Join(err, failed)
	}
	erased := uint64(reader.client.Pos().Index)
	all := func(holds func(*wire.ErasureStatus) bool) func() bool {
		return func() bool {
			for _, p := range own.replicas {
				if s := p.status(ctx); s.GetApplied() < erased || !holds(s.GetErasure()) {
					return false
				}
			}
			return true
		}
	}
	if err := pollSlowly(
		ctx, "the sweep", all(func(s *wire.ErasureStatus) bool { return s.GetToDelete() == 0 && !s.GetBlanking() }),
	); err != nil {
		return ends, err
	}
	ends.swept = clock()
	err = pollSlowly(ctx, "the purge", all(func(s *wire.ErasureStatus) bool {
		return s.GetLast() > 0 && s.GetPurged() >= s.GetLast()
	}))
	ends.purged = clock()
	return ends, err
}

// pollSlowly is like until, but for long operations that frequent polling would disturb.
func pollSlowly(ctx context.Context, what string, holds func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, slowStageTimeout)
	defer cancel()
	for !holds() {
		wait(ctx, 500*time.Millisecond, nil)
		if ctx.Err() != nil {
			return fmt.Errorf("wait for %s: %w", what, ctx.Err())
		}
	}
	return nil
}

// operate submits an operator command, and treats a rejection as an error.
func (c *cluster) operate(ctx context.Context, cmd chat.Command) error {
	ctx, cancel := context.WithTimeout(ctx, contactTimeout)
	defer cancel()
	if _, err := operator.Operate(ctx, c.replicas[0].dir, cmd); err != nil {
		return fmt.Errorf("%T: %w", cmd, err)
	}
	return nil
}

// restart kills all servers, calls between for each, and starts them again with the given purge delay.
func (c *cluster) restart(purgeAfter time.Duration, between func(*process) error) error {
	for _, step := range []func(*process) error{(*process).kill, between, (*process).start} {
		for _, p := range c.replicas {
			p.env = purgeEnv(purgeAfter)
			if err := step(p); err != nil {
				return err
			}
		}
	}
	return nil
}

// copyTree copies the directories and regular files under from. It syncs the files, so that writeback doesn't disturb
// later measurements.
func copyTree(from, to string) error {
	return fs.WalkDir(os.DirFS(from), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir():
			return os.MkdirAll(filepath.Join(to, name), 0o700)
		case !e.Type().IsRegular():
			return nil
		}
		source, err := os.Open(filepath.Join(from, name))
		if err != nil {
			return err
		}
		defer source.Close()
		target, err := os.OpenFile(filepath.Join(to, name), os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		_, err = io.Copy(target, source)
		return errors.Join(err, target.Sync(), target.Close())
	})
}
