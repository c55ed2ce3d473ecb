package serve

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/realnet"
)

// What parleyd does about an address that is not there, or that other machines cannot reach.

const (
	tryAddressEvery = time.Second
	sayAddressEvery = time.Minute
	// newAddressWithin is how long an address is waited for that a person has just typed. It is more
	// likely wrong than late.
	newAddressWithin = 10 * time.Second
)

// addressWait waits for the address at which a server is to listen. At a boot it may come late, and nobody is there to
// start the server again.
type addressWait struct {
	advertised string
	limit      time.Duration // 0: none
	try        func(ctx context.Context, address string) (loopback bool, err error)
	notify     func(state string) error
	log        *slog.Logger
}

func (f *serveFlags) addressWait(log *slog.Logger) addressWait {
	w := addressWait{advertised: f.advertise, try: realnet.TryListen, notify: notifySystemd, log: log}
	home, err := realnet.LoadHome(f.data)
	switch {
	case err != nil: // the next start reports it
	case f.advertise == "":
		w.advertised = home.Address(home.ID)
	case f.advertise != home.Address(home.ID) && !underSystemd():
		w.limit = newAddressWithin
	}
	return w
}

// await returns nil when it is worth starting the server again, or ctx has ended.
func (w addressWait) await(ctx context.Context, missing *realnet.MissingAddressError) error {
	defer w.notify("STATUS=")
	var said time.Time
	for begin := time.Now(); ; {
		waited := time.Since(begin)
		if w.limit > 0 && waited >= w.limit {
			return cli.Misconfigured(missing,
				"the server keeps its old address. "+setup.MissingAddressRemedy(w.advertised))
		}
		if time.Since(said) >= sayAddressEvery {
			w.log.Error("the server waits for its address, and starts by itself when that is there. "+
				setup.MissingAddressRemedy(w.advertised), "why", missing.Error())
			said = time.Now()
		}
		_ = w.notify(waitingState(missing, waited)) // announce reports a socket that does not work
		select {
		case <-time.After(tryAddressEvery):
		case <-ctx.Done():
			return nil
		}
		if _, err := w.try(ctx, missing.Address); !errors.As(err, &missing) || ctx.Err() != nil {
			return nil
		}
	}
}
