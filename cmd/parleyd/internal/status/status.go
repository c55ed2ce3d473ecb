// Package status asks servers for their state, and judges it. It has parleyd status and health, and the warnings that
// administrators get in the chat.
package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/raft"
	"parley/internal/health"
	"parley/internal/sys/adminsocket"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

type statusFlags struct {
	data, servers     string
	json, watch, only bool
	verbose           bool
	serversGiven      bool
	onScreen          bool
	sharesScreen      bool
	self              raft.ID // the server in data; 0 if unknown
	canStop           canStopFlags
}

// Command returns parleyd status.
func Command(io cli.Stdio) *cobra.Command {
	var f statusFlags
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the state of the cluster",
		Long: `Show the state of every server, as seen from this machine. The exit code is 0 if the cluster is
healthy, 1 if it works but needs attention, and 2 if there is no majority.

The verdict says whether the cluster accepts messages, what is wrong and what to do next. It comes
first at a terminal and last in a pipe, and is the verdict field in JSON. Slow disks, unreliable
links, DNS failures, crash loops and lagging servers appear there without changing the exit code. So
does the line that says what would be lost with one machine, which is the machine_loss field in JSON.

While the cluster is healthy, a terminal shows only a summary and any warnings. Pass --verbose for
log positions, sync times, digests and statistics. Redirected output always includes them.

The DIGEST column compares the data on servers that are at the same log entry. Only DIFFERS
indicates a mismatch. In a busy cluster, the servers are often at different entries, so the column
shows "not compared" (or a checksum such as "af92 at 48" when the output is piped).

Pass --only to check a single server. The exit code is then 0 if the server is healthy, 1 if it is
not, and 2 if it is down or has no leader.

Use --can-stop before every restart or upgrade to check whether it is safe to stop a server. The
exit code is 0 if the other servers form a majority that is caught up and connected in both
directions, or if the server is the only voter. Otherwise it is 1, or 69 if no server responds.
Add --take-turn if several servers may be restarted at the same time.

Versions, free disk space, account counts, erasure progress and warning details require access to a
data directory. Without --data, the command looks in $PARLEYD_DATA, ./parley-data and
` + cli.ServiceData + `.`,
		Example: `  parleyd status --watch
  parleyd status --can-stop --of n2 --wait 2m`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.canStop.check(cmd.Flags()); err != nil {
				return err
			}
			f.serversGiven = cmd.Flags().Changed("server")
			f.onScreen = cli.OnScreen(io)
			f.sharesScreen = cli.SharesScreen(io)
			return f.run(cmd.Context(), io)
		},
	}
	fl := cmd.Flags()
	cli.DataFlag(fl, &f.data, "query the cluster of the server in `DIR`")
	fl.StringVar(&f.servers, "server", strings.Join(client.DefaultServers, ","),
		"query the cluster at these comma-separated `HOST:PORT` addresses")
	cli.JSONFlag(fl, &f.json)
	fl.BoolVar(&f.only, "only", false, "query only the server specified by --server or --data")
	fl.BoolVar(&f.watch, "watch", false, "refresh every second until you press Ctrl+C")
	fl.BoolVar(&f.verbose, "verbose", false, "at a terminal, show all details even if the cluster is healthy")
	f.canStop.add(fl)
	return cmd
}

// whom gives the addresses to ask, and the keys for them. hint says what to do if none of them answers; it may be empty.
func (f *statusFlags) whom(ctx context.Context) (addresses []string, keys trust.ClusterKeys, hint string, err error) {
	if f.data != "" && (!f.serversGiven || f.only) {
		return f.serversOf(ctx, f.data)
	}
	if addresses, err = client.ServerAddresses(strings.Split(f.servers, ",")); err != nil {
		return nil, keys, "", cli.Usage("--server: %v", err)
	}
	if f.data != "" { // behind NAT, this machine may reach its server only at an address that is no member's
		members, keys, hint, err := f.serversOf(ctx, f.data)
		return append(members, addresses...), keys, hint, err
	}
	find := cli.FindCluster
	if f.only && !f.serversGiven { // any server that runs would hide one that does not
		find = cli.FindServer
	}
	dir, notFound := find()
	if f.serversGiven {
		own, _ := realnet.ReadKeys(dir) // without them the details are missing, and status says so
		if dir != "" && slices.ContainsFunc(addresses, func(a string) bool { _, member := own.Servers[a]; return member }) {
			keys.StatusKey = own.StatusKey
		}
		return addresses, keys, "start the servers, or correct --server. " + cli.MovedRemedy, nil
	}
	if dir != "" && (dir == os.Getenv(cli.DataVariable) || adminsocket.IsOpen(ctx, dir)) {
		return f.serversOf(ctx, dir)
	}
	// A directory whose server does not run may be a leftover, so servers at the default addresses come first.
	if dir != "" && (f.only || Ask(ctx, addresses).Size == 0) {
		return f.serversOf(ctx, dir)
	}
	if why := (*cli.Error)(nil); errors.As(notFound, &why) {
		hint = why.Err.Error() + ": " + why.Hint
	}
	return addresses, keys, hint, nil
}

// serversOf is whom for a server's directory.
func (f *statusFlags) serversOf(ctx context.Context, dir string) (addresses []string, keys trust.ClusterKeys, hint string, err error) {
	f.data = dir // for cli.CompleteHints
	home, err := serverdir.LoadHome(dir)
	if err == nil {
		keys, err = realnet.ReadKeys(dir)
	}
	if err != nil {
		return nil, keys, "", cli.ExplainDataError(dir, err)
	}
	if err := realnet.MayServe(dir); errors.Is(err, realnet.ErrSuperseded) { // its addresses may be the successor's by now
		return nil, keys, "", cli.ExplainDataError(dir, err)
	}
	f.self = home.ID
	_ = realnet.LoadDNSCache(ctx, dir) // the server logs the error
	if addresses = AddressesOf(home); f.only {
		addresses = []string{home.Address(home.ID)}
	}
	if adminsocket.IsOpen(ctx, dir) {
		return addresses, keys, "the server in " + dir + " is running, but this machine cannot reach it at " + home.Address(home.ID) + ". Check its log and the network, and that its process is not stopped", nil
	}
	others := cli.Either(len(addresses) > 1, "Start the other servers too, because a majority must be running. ", "")
	return addresses, keys, "start it: " + cli.DirOf(dir).StartCommand() + ". " + others + cli.MovedRemedy, nil
}

func (f *statusFlags) run(ctx context.Context, io cli.Stdio) error {
	addresses, keys, hint, err := f.whom(ctx)
	if err != nil {
		return err
	}
	if f.canStop.asked {
		return f.runCanStop(ctx, io, stopQuestion{addresses: addresses, keys: keys}, hint)
	}
	if f.only && len(addresses) != 1 {
		return cli.Usage("--only checks one server; specify it with --server HOST:PORT or --data DIR")
	}
	for {
		view := f.look(ctx, addresses, keys, hint)
		if err := view.print(io.Out, f.json); err != nil {
			return err
		}
		if cluster, is := view.(*View); is && !f.json {
			cluster.printCopies(io.Err)
			cluster.printPasskeys(io.Err)
			cluster.printFlagConflicts(io.Err)
		}
		if !f.json {
			view.PrintSafeDefaults(io.Err)
			view.PrintExposure(io.Out)
		}
		if !f.watch {
			return view.verdict()
		}
		select {
		case <-ctx.Done():
			return view.verdict()
		case <-time.After(time.Second):
		}
	}
}

// statusView is a view of the cluster, or of one server.
type statusView interface {
	print(w io.Writer, asJSON bool) error
	PrintSafeDefaults(w io.Writer)
	PrintExposure(w io.Writer)
	verdict() error
}

func (f *statusFlags) look(ctx context.Context, addresses []string, keys trust.ClusterKeys, hint string) statusView {
	if f.only {
		v := AskOne(ctx, addresses[0], keys)
		v.ifDown = cmp.Or(v.ifDown, hint)

		return v
	}
	v := AskWithKeys(ctx, addresses, keys)
	v.verbose = f.verbose
	v.sharesScreen = f.sharesScreen
	v.self = f.self
	v.ifNobody, v.onScreen, v.dir = hint, f.onScreen, cli.DirOf(cmp.Or(f.data, "DIR"))
	return v
}

// Ask asks the addresses, then whoever else they name as members.
func Ask(ctx context.Context, addresses []string) *View {
	return AskWithKeys(ctx, addresses, trust.ClusterKeys{})
}

// AskWithKeys is Ask for a caller that knows the keys of the servers.
func AskWithKeys(ctx context.Context, addresses []string, keys trust.ClusterKeys) *View {
	var refused, foreign []string
	var cluster string
	var responded []string
	evidence := health.Evidence{Failures: map[string]health.Failure{}}
	asked, clocks := map[string]bool{}, map[uint64]clockOffset{}
	for len(addresses) > 0 {
		var next []string
		answers, errs := AskEach(ctx, addresses, asked, keys)
		noteFailures(ctx, &evidence, addresses, errs)
		for i, err := range errs {
			if err == nil {
				responded = append(responded, addresses[i])
			}
			if errors.As(err, new(*trust.TLSError)) {
				refused = append(refused, err.Error())
			}
		}
		if cluster == "" {
			cluster = commonCluster(answers)
		}
		for _, r := range answers {
			if string(r.GetCluster()) != cluster {
				foreign = append(foreign, fmt.Sprintf("the server at %s belongs to another cluster (%s %.2x)",
					r.GetAddress(), r.GetClusterName(), r.GetCluster()))
				continue
			}
			addReport(&evidence, r)
			clocks[r.GetId()] = r.clock
			for _, m := range r.GetMembers() {
				if !asked[m.GetAddress()] && !slices.Contains(next, m.GetAddress()) {
					next = append(next, m.GetAddress())
				}
			}
		}
		addresses = next
	}
	problems := append(foreign, clockProblems(clocks)...)
	v := judge(evidence, problems...)
	if v.hasHiddenServer() {
		refresh(ctx, &evidence, responded, keys)
		v = judge(evidence, problems...)
	}
	v.noteClocks(clocks)
	v.TLSErrors, v.Wrong = append(v.TLSErrors, refused...), append(v.Wrong, refused...)
	return v
}

// commonCluster is the cluster of most of the answers; of equals, the first.
func commonCluster(answers []Answer) (cluster string) {
	count := map[string]int{}
	for _, r := range answers {
		id := string(r.GetCluster())
		if count[id]++; count[id] > count[cluster] {
			cluster = id
		}
	}
	return cluster
}

// Answer is what a server said, and how its clock stood then.
type Answer struct {
	*wire.StatusReply
	clock clockOffset
}

// AskEach asks the addresses for their status, and adds them to asked. It leaves out the answers that did not come.
func AskEach(ctx context.Context, addresses []string, asked map[string]bool, keys trust.ClusterKeys) ([]Answer, []error) {
	return askEach(ctx, addresses, asked, keys.AskStatus)
}

func askEach(ctx context.Context, addresses []string, asked map[string]bool, askStatus statusAsker[*wire.StatusReply]) ([]Answer, []error) {
	ask := func(ctx context.Context, address string) (Answer, error) {
		sent := time.Now()
		r, err := askStatus(ctx, address)
		return Answer{r, offsetOf(r.GetDateMs(), sent, time.Since(sent))}, err
	}
	answers, errs := askPatiently(ctx, ask, addresses, slices.Collect(maps.Keys(asked)))
	for _, address := range addresses {
		asked[address] = true
	}
	return slices.DeleteFunc(answers, func(a Answer) bool { return a.StatusReply == nil }), errs
}
