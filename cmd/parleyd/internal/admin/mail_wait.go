package admin

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/spf13/pflag"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/raft"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// SMTP allows a relay minutes for each step, so a test waits as long as the queue does.

const (
	defaultMailWait = 15 * time.Minute
	maxMailWait     = time.Hour
	// mailProgressEvery is how often the servers are asked what their test is waiting for.
	mailProgressEvery = 2 * time.Second
)

func (f *mailFlags) addWaitFlag(flags *pflag.FlagSet) {
	cli.DurationFlag(flags, &f.wait, "wait", defaultMailWait, "how long to wait for a slow relay")
}

func (f *mailFlags) checkWait() error {
	if f.wait < time.Second || f.wait > maxMailWait {
		return cli.Usage("--wait must be between 1s and 1h, not %v", f.wait)
	}
	return nil
}

// runTest has the servers test the relay, and shows what they are waiting for.
func (f *mailFlags) runTest(ctx context.Context, request *wire.MailRequest) (*wire.MailReply, error) {
	request.WaitMs = f.wait.Milliseconds()
	request.TestId = rand.Uint64()
	watching, stop := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer stop()
	watcher.Go(func() { f.showProgress(watching, request.GetTestId()) })
	_, reply, err := cli.AskMail(ctx, f.data, request)
	return reply, err
}

func (f *mailFlags) showProgress(ctx context.Context, testID uint64) {
	shown := map[uint64]string{} // by server
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(mailProgressEvery):
		}
		// The test itself reports any problem with the server.
		_, reply, _ := operator.QueryMail(ctx, f.data, &wire.MailRequest{TestId: testID, Progress: true})
		for _, trial := range reply.GetTrials() {
			if awaits := trial.GetWaitingFor(); awaits != "" && awaits != shown[trial.GetServer()] {
				shown[trial.GetServer()] = awaits
				fmt.Fprintf(f.io.Err, "%s: waiting for %s. Giving up after %s (see --wait).\n",
					serverdir.NodeName(raft.ID(trial.GetServer())), awaits, cli.FormatDuration(f.wait))
			}
		}
	}
}
