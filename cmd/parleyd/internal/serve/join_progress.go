package serve

import (
	"context"
	"fmt"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/realnet"
	"parley/realnet/progress"
	"parley/realnet/wire"
)

// showJoin displays a new member's progress until it has the cluster's data. It also reports the progress through
// status, for a server that has no terminal.
func showJoin(
	ctx context.Context, line *progress.Line, ask func(context.Context) realnet.JoinProgress,
	tasks func() []*wire.Task, status func(string),
) {
	end := func() {}
	shown := ""
	defer func() { end() }()
	for p := ask(ctx); p.Joining && ctx.Err() == nil; p = ask(ctx) {
		what := "fetching the data"
		total := p.Size
		switch p.Size {
		case 0:
			what = "waiting for a snapshot"
		case p.Received:
			what = "storing the data"
			p.Received = 0
			total = 0
			if running := tasks(); len(running) > 0 {
				what = running[0].GetName()
				p.Received = running[0].GetDone()
				total = running[0].GetTotal()
			}
		}
		if step := fmt.Sprint(what, total); step != shown {
			end()
			end = line.Start(what, total, progress.Bytes)
			shown = step
		}
		line.Set(p.Received)
		if total > 0 {
			what += fmt.Sprintf(": %d%%", 100*p.Received/total)
		}
		status(what)
		select {
		case <-time.After(200 * time.Millisecond):
		case <-ctx.Done():
		}
	}
}

// showFetchedFiles displays a new member's progress until it has the cluster's attachments, which a change of voters
// may be waiting for.
func showFetchedFiles(
	ctx context.Context, line *progress.Line, ask func(context.Context) (*wire.StatusReply, error), status func(string),
) {
	end := func() {}
	started := false
	defer func() { end() }()
	for ctx.Err() == nil {
		r, err := ask(ctx)
		f := r.GetFiles()
		held := f.GetHeld()
		lacking := f.GetLacking()
		if err != nil || f.GetAll().GetFiles() == 0 || (f.GetScanned() && lacking.GetFiles() == 0) {
			return
		}
		if !started && f.GetScanned() {
			end = line.Start("fetching the files", held.GetBytes()+lacking.GetBytes(), progress.Bytes)
			started = true
		}
		line.Set(held.GetBytes())
		status("fetching the files: missing " + cli.AmountOfFiles(lacking.GetFiles(), lacking.GetBytes()))
		select {
		case <-time.After(200 * time.Millisecond):
		case <-ctx.Done():
		}
	}
}
