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

// showJoin follows a new member until it has the cluster's data. It also tells status, for a server without a terminal.
func showJoin(ctx context.Context, line *progress.Line, ask func(context.Context) realnet.JoinProgress, status func(string)) {
	end, shown := func() {}, ""
	defer func() { end() }()
	for p := ask(ctx); p.Joining && ctx.Err() == nil; p = ask(ctx) {
		what, total := "fetching the data", p.Size
		switch p.Size {
		case 0:
			what = "waiting for a snapshot"
		case p.Received:
			what, p.Received, total = "storing the data", 0, 0
		}
		if step := fmt.Sprint(what, total); step != shown {
			end()
			end, shown = line.Start(what, total, progress.Bytes), step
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

// showFetchedFiles follows a new member until it has the cluster's files, which a change of voters may wait for.
func showFetchedFiles(ctx context.Context, line *progress.Line, ask func(context.Context) (*wire.StatusReply, error), status func(string)) {
	end, started := func() {}, false
	defer func() { end() }()
	for ctx.Err() == nil {
		r, err := ask(ctx)
		f := r.GetFiles()
		held, lacking := f.GetHeld(), f.GetLacking()
		if err != nil || f.GetAll().GetFiles() == 0 || f.GetScanned() && lacking.GetFiles() == 0 {
			return
		}
		if !started && f.GetScanned() {
			end, started = line.Start("fetching the files", held.GetBytes()+lacking.GetBytes(), progress.Bytes), true
		}
		line.Set(held.GetBytes())
		status("fetching the files: it lacks " + cli.AmountOfFiles(lacking.GetFiles(), lacking.GetBytes()))
		select {
		case <-time.After(200 * time.Millisecond):
		case <-ctx.Done():
		}
	}
}
