package serve

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"time"

	"parley/realnet"
	"parley/realnet/progress"
	"parley/realnet/wire"
)

// announce tells systemd and the terminal how an open server is, until end is called.
//
// Ready means that the store is checked and the ports are open. It does not wait for a majority:
// the first server to start would then fail for lack of the others.
func announce(ctx context.Context, server *realnet.Server, line *progress.Line, log *slog.Logger) (end func()) {
	if err := notifySystemd("READY=1"); err != nil {
		log.Warn("cannot tell systemd that the server is ready", "err", err)
	}
	status := func(text string) { _ = notifySystemd("STATUS=" + text) } // only for people
	return background(ctx, func(open context.Context) {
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
		status(realnet.NodeName(server.ID()) + " listens on " + server.Addr())
		<-serving.Done()
		if ctx.Err() != nil {
			_ = notifySystemd("STOPPING=1") // it sees the process end anyway
		}
		status("")
	})
}

const (
	// holdBootFor is how long a server that waits for its address keeps systemd waiting, too.
	holdBootFor = time.Minute
	// startWithin is the TimeoutStartSec of the unit.
	startWithin = 30 * time.Minute
)

// waitingState is what systemd is told while the server waits for its address. At first the wait only does not count
// against the time to start. Then the server says that it is ready: the boot waits for that, and what brings the
// address may wait for the boot.
func waitingState(why error, waited time.Duration) string {
	state := fmt.Sprint("EXTEND_TIMEOUT_USEC=", startWithin.Microseconds())
	if waited >= holdBootFor {
		state = "READY=1"
	}
	return fmt.Sprintf("%s\nSTATUS=waiting: %v", state, why)
}

func underSystemd() bool { return os.Getenv("NOTIFY_SOCKET") != "" }

// notifySystemd is sd_notify(3). It does nothing unless systemd has started this process.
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
