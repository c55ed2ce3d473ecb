package status

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/raft"
	"parley/internal/health"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// canStopFlags holds the flags of parleyd status --can-stop.
type canStopFlags struct {
	asked, insist, mayBeNew bool
	takeTurn                bool
	server                  string
	wait, safeFor           time.Duration
}

func (f *canStopFlags) add(fl *pflag.FlagSet) {
	fl.BoolVar(&f.asked, "can-stop", false, "check whether it is safe to stop one server now")
	fl.StringVar(&f.server, "of", "",
		"with --can-stop: the `SERVER` to check, as n2 or HOST:PORT (default: the server in --data)")
	cli.DurationFlag(fl, &f.wait, "wait", 0, "with --can-stop: how long to wait until stopping is safe")
	cli.DurationFlag(fl, &f.safeFor, "for", 0,
		"with --can-stop: how long stopping must remain safe, in case someone else is stopping servers")
	fl.BoolVar(&f.takeTurn, "take-turn", false,
		"with --can-stop: also wait for this server's turn, so that servers that ask at the same time stop one by one")
	fl.BoolVar(&f.insist, "insist", false,
		"with --can-stop: print the result, but exit with 0 even if stopping is unsafe")
	fl.BoolVar(&f.mayBeNew, "may-be-new", false,
		"with --can-stop: succeed if no server responds, for example before the cluster is created")
}

func (f *canStopFlags) check(fl *pflag.FlagSet) error {
	for _, name := range []string{"of", "wait", "for", "take-turn", "insist", "may-be-new"} {
		if fl.Changed(name) && !f.asked {
			return cli.Usage("--%s requires --can-stop", name)
		}
	}
	for _, name := range []string{"only", "watch"} {
		if fl.Changed(name) && f.asked {
			return cli.Usage("--can-stop cannot be combined with --%s", name)
		}
	}
	_, nameErr := serverdir.ParseNode(f.server)
	switch {
	case min(f.wait, f.safeFor) < 0:
		return cli.Usage("--wait and --for must not be negative")
	case fl.Changed("of") && nameErr != nil && serverdir.CheckAdvertised(f.server) != nil:
		return cli.Usage("--of must be a server name such as n2, or HOST:PORT, not %q", f.server)
	}
	return nil
}

// canStopView is the JSON result of parleyd status --can-stop.
type canStopView struct {
	Version int    `json:"v"`
	Server  string `json:"server"`
	CanStop bool   `json:"can_stop"`
	Reason  string `json:"reason"`

	noResponse         bool // no server responded
	isOtherServersTurn bool // it is another server's turn to stop
	isFinal            bool // waiting won't change the answer
	slowDisks          bool // the cluster would keep working, but depend on slow disks
}

// stopQuestion queries a cluster to decide whether one server can be stopped.
type stopQuestion struct {
	server          string // name or address of the server to stop
	addresses       []string
	keys            trust.ClusterKeys
	publicAddresses map[string]string // maps advertised addresses to public ones
}

const (
	askStopEvery = 250 * time.Millisecond
	// minStopWait is how long the check keeps retrying even without --wait, because a busy follower or an election
	// needs a moment to settle.
	minStopWait = time.Second
)

// runCanStop implements parleyd status --can-stop. hint is shown if no server responds.
func (f *statusFlags) runCanStop(ctx context.Context, io cli.Stdio, q stopQuestion, hint string) (err error) {
	if q.server, err = f.serverToStop(q.addresses); err != nil {
		return err
	}
	if q.publicAddresses, err = cli.PublicAddresses(); err != nil {
		return err
	}
	answer, err := f.canStop.await(ctx, io, &q)
	if err != nil {
		return err
	}
	text := fmt.Sprintf(cli.Either(answer.CanStop, "%s can be stopped safely: %s", "%s cannot be stopped safely: %s"), answer.Server, answer.Reason)
	switch {
	case f.json:
		err = json.NewEncoder(io.Out).Encode(answer)
	case answer.CanStop:
		fmt.Fprintln(io.Out, text)
	case f.canStop.insist:
		fmt.Fprintf(io.Out, "%s. Continuing because of --insist.\n", text)
	}
	switch {
	case err != nil || answer.CanStop || f.canStop.insist:
		return err
	case answer.isFinal:
		return errors.New(text)
	case answer.noResponse:
		return cli.Fail(cli.ExitNoServer, errors.New("no server is responding"), hint)
	}
	return cli.Fail(cli.ExitNo, errors.New(text), cli.Either(answer.slowDisks, slowDisksHint, cannotStopHint))
}

const (
	cannotStopHint = "fix that first, then check again. If the server stops anyway, nobody can send messages until a majority is back, but nothing is lost"
	slowDisksHint  = "this check fails while another server's syncs take over a second. If the disks are always that slow, " +
		"restart the servers one at a time, and wait each time until parleyd status says that the cluster can lose a server"
)

// serverToStop returns the name or address of the server that --can-stop asks about. Call it after the servers to query
// have been determined, which may have located the data directory.
func (f *statusFlags) serverToStop(addresses []string) (string, error) {
	switch {
	case f.canStop.server != "":
		return f.canStop.server, nil
	case f.data != "":
		home, err := serverdir.LoadHome(f.data)
		if err != nil {
			return "", cli.ExplainDataError(f.data, err)
		}
		return serverdir.NodeName(home.ID), nil
	case len(addresses) == 1:
		return addresses[0], nil
	}
	return "", cli.Usage("--can-stop checks one server; specify it with --data DIR or --of SERVER")
}

// await polls until stopping has been safe for the --for duration, or until it is unsafe after --wait has expired. It
// prints each new reason for waiting. Time spent waiting for the server's turn doesn't count against --wait.
func (f *canStopFlags) await(ctx context.Context, io cli.Stdio, q *stopQuestion) (canStopView, error) {
	until := time.Now().Add(max(f.wait, minStopWait))
	told := map[string]bool{}
	before := q.ask(ctx)
	lastNo := time.Now()
	for {
		began := time.Now()
		reports := q.ask(ctx)
		if len(before) == 0 { // no earlier commit index is available to compare with
			before = reports
		}
		answer, err := q.decide(ctx, reports, before.Commit())
		isLate := !time.Now().Before(until) || (f.insist && f.wait == 0)
		switch topic := withoutNumbers(answer.Reason); {
		case answer.CanStop && answer.isOtherServersTurn && f.takeTurn:
			until = until.Add(time.Since(began) + askStopEvery)
			if !told[waitingForTurn] {
				told[waitingForTurn] = true
				fmt.Fprintf(io.Err, waitingForTurn, answer.Server, health.StopSlotDuration)
			}
		case err != nil, answer.CanStop && time.Since(lastNo) >= f.safeFor:
			return answer, err
		case answer.CanStop:
		case answer.noResponse && f.mayBeNew:
			answer.CanStop = true
			return answer, nil
		case isLate, answer.isFinal:
			return answer, nil
		case f.wait > 0 && !told[topic]:
			told[topic] = true
			fmt.Fprintf(io.Err, "waiting: %s\n", answer.Reason)
		}
		if !answer.CanStop {
			lastNo = time.Now()
		}
		select {
		case <-time.After(askStopEvery):
		case <-ctx.Done():
			return answer, ctx.Err()
		}
		before = reports
	}
}

const waitingForTurn = "waiting: it is not %s's turn yet. Each server's turn lasts %v\n"

// withoutNumbers removes log indexes from a reason, so that it stays the same while a server catches up.
func withoutNumbers(reason string) string { return entryNumbers.ReplaceAllString(reason, "") }

var entryNumbers = regexp.MustCompile(`\b\d+\b`)

// ask queries the known addresses. It then queries any other address that the replies list for a member that hasn't
// responded.
func (q *stopQuestion) ask(ctx context.Context) (reports health.Reports) {
	asked := map[string]bool{}
	var answers []Answer
	for addresses := q.addresses; len(addresses) > 0; {
		// Errors are ignored, because a server that can't be queried counts as down.
		more, _ := askEach(ctx, addresses, asked, q.keys.AskStatusAfterDiskTest)
		answers = append(answers, more...)
		cluster := commonCluster(answers)
		reports = nil
		for _, a := range answers {
			if string(a.GetCluster()) == cluster {
				reports = append(reports, a.StatusReply)
			}
		}
		addresses = nil
		for _, m := range reports.Members() {
			wasAsked := asked[m.GetAddress()] ||
				slices.ContainsFunc(q.addresses, func(a string) bool { return q.hasAddress(m, a) })
			if !wasAsked && reports.Of(raft.ID(m.GetId())) == nil {
				addresses = append(addresses, m.GetAddress())
			}
		}
	}
	return reports
}

// hasAddress reports whether member m advertises address. A status without details lists the member's public address
// instead.
func (q *stopQuestion) hasAddress(m *wire.MemberStatus, address string) bool {
	return m.GetAddress() == address || m.GetAddress() == q.publicAddresses[address]
}

func (q *stopQuestion) decide(ctx context.Context, reports health.Reports, commit uint64) (canStopView, error) {
	if len(reports) == 0 {
		return canStopView{Version: 1, Server: q.server, Reason: "no server is responding", noResponse: true}, nil
	}
	verdict := health.Assess(health.Evidence{Reports: reports})
	if id := q.findMemberID(ctx, reports); id != 0 {
		answer := verdict.CanStop(id, commit)
		return canStopView{Version: 1, Server: serverdir.NodeName(id), CanStop: answer.Yes, Reason: answer.Reason,
			isOtherServersTurn: !verdict.HasStopSlot(id), slowDisks: answer.SlowDisks, isFinal: answer.IsFinal}, nil
	}
	if _, err := serverdir.ParseNode(q.server); err == nil {
		return canStopView{}, cli.Fail(cli.ExitNo, fmt.Errorf("%s is not in the cluster", q.server),
			"to list the members, run parleyd members")
	}
	// The address may be mistyped or belong to a server that hasn't joined yet, so check that any voter could stop.
	answer := verdict.CanStopAny(commit)
	return canStopView{Version: 1, Server: q.server, CanStop: answer.Yes,
		Reason: "no member has that address, and " + answer.Reason}, nil
}

// findMemberID returns the ID of the member that q.server identifies, or 0.
func (q *stopQuestion) findMemberID(ctx context.Context, reports health.Reports) raft.ID {
	for _, m := range reports.Members() {
		id := raft.ID(m.GetId())
		if serverdir.NodeName(id) == q.server || q.hasAddress(m, q.server) || reports.Of(id).GetAddress() == q.server {
			return id
		}
	}
	if serverdir.CheckAdvertised(q.server) != nil {
		return 0
	}
	// Query the address directly, because it may be an alias of a member.
	answers, _ := AskEach(ctx, []string{q.server}, map[string]bool{}, q.keys)
	if len(answers) == 0 || string(answers[0].GetCluster()) != string(reports[0].GetCluster()) {
		return 0
	}
	return raft.ID(answers[0].GetId())
}
