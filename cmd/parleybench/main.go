// Command parleybench measures a running cluster over its public interface, or one that it starts by
// itself: how many requests a second are answered and how soon, what that costs the servers, and how
// long nothing is acknowledged when the leader is killed or stopped. With --files it measures uploads instead (files.go),
// with --push notifications (push.go), with --erase and --retention erasure (erase.go, erase_disk.go), and with --import imports (import.go).
// parleybench people measures a working day in the page (people.go), with --fault what people notice of a server that
// fails (people_faults.go), and with --flood one account at its limits (flood.go).
// With --distance the servers stand in different data centres (distance.go).
// --sign-ins measures company sign-in (sign_ins.go), and --scheduled scheduled messages (scheduled.go).
// parleybench aged measures a cluster with years of history (internal/aged).
//
// Each connection is an account with a device of its own. So many share a stream and its TCP connection
// (--share), as clients of a program do that serves many people; with --share 1 all are programs of their
// own. Without --rate each asks again when it has its answer (a closed loop: what can the cluster do?). With it requests are due at fixed times, whatever
// became of earlier ones (an open loop: how long do people wait?), and their latency counts from then,
// so a stall is seen by everybody whom it would have met.
//
// What is counted is what the cluster decided: refusals, and commands whose outcome nobody knows, are
// counted apart. A run in which nothing was answered fails.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"parley/cmd/internal/suggest"
	"parley/internal/sys/bounded"
)

func main() {
	if len(os.Args) > 3 && os.Args[1] == "replica" { // how this program starts its own cluster
		os.Exit(serveReplica(os.Args[2], os.Args[3]))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := run(ctx, os.Args[1:], os.Stdout)
	switch {
	case err == nil, errors.Is(err, flag.ErrHelp):
		return
	}
	fmt.Fprintln(os.Stderr, "parleybench:", bounded.Message(err.Error()))
	if e := (usageError{}); errors.As(err, &e) { // the defaults are valid, so there is an argument
		for _, name := range suggest.BySpelling(os.Args[1], []string{"aged", "figures", "people", "slack"}) {
			if name != strings.TrimLeft(os.Args[1], "-") {
				fmt.Fprintf(os.Stderr, "hint: did you mean parleybench %s?\n", name)
			}
		}
		os.Exit(64)
	}
	os.Exit(1)
}

func run(ctx context.Context, args []string, out io.Writer) error {
	if len(args) > 0 && args[0] == "figures" {
		return figures(ctx, args[1:], out)
	}
	if len(args) > 0 && args[0] == "aged" {
		return runAged(ctx, args[1:], out)
	}
	if len(args) > 0 && args[0] == "slack" {
		return writeSlackExport(args[1:], out)
	}
	o, err := parse(args, out)
	if err != nil {
		return err
	}
	if o.ramp {
		return printRamp(ctx, o, out)
	}
	s := o.sweep()
	if o.table().run != nil {
		return s.printTable(ctx, out)
	}
	err = s.run(ctx, func(r *report) {
		switch {
		case o.json:
			_ = json.NewEncoder(out).Encode(r)
		case !o.markdown:
			_, _ = io.WriteString(out, r.text()+"\n")
		}
	})
	if err == nil && o.markdown {
		_, _ = io.WriteString(out, s.markdown())
	}
	if err == nil && o.svg != "" {
		err = os.WriteFile(o.svg, []byte(s.plot().SVG()), 0o644)
	}
	return err
}
