package serve

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"time"

	"parley/internal/daemon"
	"parley/realnet"
	"parley/realnet/progress"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// announce reports an open server's state to systemd and the terminal until end is called.
//
// The server is reported as ready once its store is checked and its ports are open. It doesn't wait for a majority,
// because the first server to start would then time out waiting for the others.
func announce(ctx context.Context, server *realnet.Server, line *progress.Line, log *slog.Logger) (end func()) {
	if err := notifySystemd("READY=1"); err != nil {
		log.Warn("cannot notify systemd that the server is ready", "err", err)
	}
	status := func(text string) { _ = notifySystemd("STATUS=" + text) } // informational, so errors are ignored
	return daemon.Background(ctx, func(open context.Context) {
		serving, cancel := context.WithCancel(ctx)
		context.AfterFunc(open, cancel)
		if server.JoinProgress(serving).Joining {
			showJoin(serving, line, server.JoinProgress, func() []*wire.Task {
				r, _ := server.Status(serving, nil) // fails only if the server is stopping
				return r.GetTasks()
			}, status)
			showFetchedFiles(serving, line, func(ctx context.Context) (*wire.StatusReply, error) {
				return server.Status(ctx, nil)
			}, status)
		}
		status(serverdir.NodeName(server.ID()) + " is listening on " + server.Addr())
		<-serving.Done()
		if ctx.Err() != nil {
			_ = notifySystemd("STOPPING=1") // systemd notices the exit anyway
		}
		status("")
	})
}

const (
	// maxBootDelay is how long a server that is waiting for its address delays reporting readiness to systemd.
	maxBootDelay = time.Minute
	// unitStartTimeout is the TimeoutStartSec of the systemd unit.
	unitStartTimeout = 30 * time.Minute
)

// waitingState returns the systemd notification to send while the server waits for its address. At first, it only
// extends the start timeout. After maxBootDelay it reports readiness to avoid a deadlock: the boot waits for this unit,
// and the service that configures the address may wait for the boot.
func waitingState(why error, waited time.Duration) string {
	state := fmt.Sprint("EXTEND_TIMEOUT_USEC=", unitStartTimeout.Microseconds())
	if waited >= maxBootDelay {
		state = "READY=1"
	}
	return fmt.Sprintf("%s\nSTATUS=waiting: %v", state, why)
}

func underSystemd() bool { return os.Getenv("NOTIFY_SOCKET") != "" }

// notifySystemd implements sd_notify(3). It does nothing unless systemd started this process.
func notifySystemd(state string) error {
	if !underSystemd() {
		return nil
	}
	conn, err := net.Dial("unixgram", os.Getenv("NOTIFY_SOCKET"))
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetWriteDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return err
	}
	_, err = conn.Write([]byte(state))
	return err
}
