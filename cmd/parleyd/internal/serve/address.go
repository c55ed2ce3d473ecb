package serve

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/realnet"
	"parley/realnet/serverdir"
)

// This file makes a starting server wait for a listening address that the machine doesn't have yet.

const (
	tryAddressEvery = time.Second
	logAddressEvery = time.Minute
	// newAddressTimeout limits the wait for an address that the operator has just entered, which is more likely to be
	// wrong than late.
	newAddressTimeout = 10 * time.Second
)

// addressWait waits for a server's listening address to become available. At boot, the network may come up late, and
// nobody is there to restart the server.
type addressWait struct {
	advertised string
	limit      time.Duration // 0 means wait forever
	tryListen  func(ctx context.Context, address string) (loopback bool, err error)
	notify     func(state string) error
	log        *slog.Logger
}

func (f *serveFlags) addressWait(log *slog.Logger) addressWait {
	w := addressWait{advertised: f.advertise, tryListen: realnet.TryListen, notify: notifySystemd, log: log}
	home, err := serverdir.LoadHome(f.data)
	switch {
	case err != nil: // the next start attempt reports the error
	case f.advertise == "":
		w.advertised = home.Address(home.ID)
	case f.advertise != home.Address(home.ID) && !underSystemd():
		w.limit = newAddressTimeout
	}
	return w
}

// await polls the missing address. It returns nil when the server should try to start again or ctx has ended, and an
// error if the time limit expires.
func (w addressWait) await(ctx context.Context, missing *realnet.MissingAddressError) error {
	defer w.notify("STATUS=")
	var said time.Time
	for begin := time.Now(); ; {
		waited := time.Since(begin)
		if w.limit > 0 && waited >= w.limit {
			return cli.Misconfigured(missing,
				"the server keeps its old address. "+setup.MissingAddressHint(w.advertised))
		}
		if time.Since(said) >= logAddressEvery {
			w.log.Error("waiting for the server's address to become available on this machine. "+
				setup.MissingAddressHint(w.advertised), "why", missing.Error())
			said = time.Now()
		}
		_ = w.notify(waitingState(missing, waited)) // announce reports a broken notification socket
		select {
		case <-time.After(tryAddressEvery):
		case <-ctx.Done():
			return nil
		}
		if _, err := w.tryListen(ctx, missing.Address); !errors.As(err, &missing) || ctx.Err() != nil {
			return nil
		}
	}
}
