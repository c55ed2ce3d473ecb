package serve

import (
	"cmp"
	"context"
	"errors"
	"net"
	"syscall"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/replica"
	"parley/realnet"
	"parley/realnet/sqlite"
)

// Transient errors, which can pass by themselves. They get an exit code after which a supervisor starts parleyd again.

// mayPass says whether the trouble that has ended a server can be over by the next start, although nobody has done
// anything. The path to a disk comes back. A process that has waited for that disk ends, or an operator's command does,
// and lets go of the store and the port. Shared storage may be read-only while it fails over.
func mayPass(err error) bool {
	refused, isRefused := errors.AsType[*sqlite.Refused](err)
	inUse := (isRefused && refused.Reason == sqlite.InUse) || errors.Is(err, syscall.EADDRINUSE)
	return inUse || errors.Is(err, syscall.EROFS) || replica.EndingOf(err) == replica.TryAgain
}

// exitFor explains what has ended the server. With --supervised, a trouble that may pass gets the code after which it
// is started again.
func (f *serveFlags) exitFor(err error) error {
	explained := f.memory.explain(cli.ExplainDataError(f.data, err))
	if exit, ok := errors.AsType[*cli.Error](explained); ok && f.supervised && mayPass(err) {
		return cli.Fail(cli.ExitTryAgain, exit.Err,
			"the server is started again, and goes on by itself if this passes. If not: "+exit.Hint)
	}
	return explained
}

// reportDiskFailure lets parleyd status learn that the server is waiting for its disk, until stop is called. That
// includes the next attempt to open the store, which can take long on a failing disk.
func (f *serveFlags) reportDiskFailure(ctx context.Context, err error) (stop func()) {
	home, unreadable := realnet.LoadHome(f.data)
	if unreadable != nil {
		return func() {}
	}
	listen := cmp.Or(f.listen, home.ListenFor(home.Address(home.ID)))
	return background(ctx, func(ctx context.Context) { realnet.ReportDiskFailure(ctx, listen, err) })
}

// errNoRoute says that no server of a token can be routed to, or that their names do not resolve.
var errNoRoute = errors.New("find this machine's address")

// restartable is for what keeps found, join or init from making a server. If that can pass by itself, it gets an exit
// code after which systemd tries again. Docker and Kubernetes do so after any code.
func restartable(err error) error {
	exit, ok := errors.AsType[*cli.Error](err)
	if !ok || !underSystemd() || !mayComeLate(exit.Err) {
		return err
	}
	return cli.Fail(cli.ExitTryAgain, exit.Err, exit.Hint)
}

// mayComeLate reports whether err is about a name, an address or a route that may come late, or a disk
// that is slow or full.
func mayComeLate(err error) bool {
	_, noName := errors.AsType[*net.DNSError](err)
	_, noAddress := errors.AsType[*realnet.MissingAddressError](err)
	noNetwork := noName || noAddress || errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, errNoRoute)
	ending := replica.EndingOf(realnet.Judged(err))
	return noNetwork || ending == replica.TryAgain || ending == replica.AwaitRoom
}
