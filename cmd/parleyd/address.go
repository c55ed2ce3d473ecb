package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"time"

	"parley/cmd/internal/shell"
	"parley/realnet"
)

// What parleyd does about an address that is not there, or that other machines cannot reach.

// missingAddressRemedy says what to do if an address does not come by itself.
func missingAddressRemedy(advertised string) string {
	_, port, _ := net.SplitHostPort(advertised)
	return fmt.Sprintf("Start it once with  --advertise %s --listen :%s  if it is behind NAT or a proxy, as in most clouds. "+
		"Start it once with --advertise HOST:PORT if it has a new address, and add --peer HOST:PORT of a member if all have moved", shell.Word(advertised), port)
}

const movedRemedy = "If addresses have changed, start each server once with --advertise HOST:PORT, and with --peer HOST:PORT of another"

const (
	tryAddressEvery = time.Second
	sayAddressEvery = time.Minute
	// newAddressWithin is how long an address is waited for that a person has just typed. It is more likely wrong than late.
	newAddressWithin = 10 * time.Second
)

// addressWait waits for the address at which a server is to listen. At a boot it may come late, and nobody is there to start the
// server again.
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
			return config(missing, "the server keeps its old address. "+missingAddressRemedy(w.advertised))
		}
		if time.Since(said) >= sayAddressEvery {
			w.log.Error("the server waits for its address, and starts by itself when that is there. "+missingAddressRemedy(w.advertised), "why", missing.Error())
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

// noteWithin is how long a name is looked up for a remark.
const noteWithin = 2 * time.Second

// noteAddress tells who has made a server's directory what would keep the server from being reached. It refuses nothing: the
// directory may be meant for another machine.
func noteAddress(ctx context.Context, w io.Writer, advertised, listen string) {
	ctx, stop := context.WithTimeout(ctx, noteWithin)
	defer stop()
	host, port, _ := net.SplitHostPort(listen)
	loopback, err := realnet.TryListen(ctx, net.JoinHostPort(host, "0"))
	switch missing, ok := errors.AsType[*realnet.MissingAddressError](err); {
	case ok && ctx.Err() == nil:
		missing.Address = listen
		fmt.Fprintf(w, "warning: %v. The server will wait for it.\n%s\n", missing, missingAddressRemedy(advertised))
	case loopback && listen == advertised && !realnet.MeansLoopback(listen):
		fmt.Fprintf(w, "warning: %s is a loopback address here (see /etc/hosts), so other machines will not reach the server.\n"+
			"Start it once with  --advertise %s --listen :%s\n", host, shell.Word(advertised), port)
	}
}

// localAddresses has the address at which a server's own machine reaches it, if that is not the advertised one: many routers do not
// turn a connection back to where it came from. A server that is alone has none, because only others can show that they reach it.
func localAddresses(h *realnet.Home) []string {
	advertised := h.Address(h.ID)
	listen := h.ListenFor(advertised)
	if _, _, err := net.SplitHostPort(listen); err != nil || listen == advertised || len(h.Servers()) == 1 {
		return nil
	}
	return []string{fromOwnMachine(listen)}
}

// fromOwnMachine is the address at which a machine reaches its own port.
func fromOwnMachine(listen string) string {
	if host, port, _ := net.SplitHostPort(listen); host == "" || net.ParseIP(host).IsUnspecified() {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return listen
}
