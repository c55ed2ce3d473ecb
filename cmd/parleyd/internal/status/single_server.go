package status

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/raft"
	"parley/internal/health"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// ServerView is one server's own status, as shown by parleyd status --only.
type ServerView struct {
	Version int        `json:"v"`
	Cluster string     `json:"cluster"`
	Leader  string     `json:"leader"` // the leader that it follows; empty if none
	Health  string     `json:"health"` // "ok", "degraded", "no leader" or "down"
	Server  MemberView `json:"server"`
	Wrong   []string   `json:"problems"`

	WebPush *pushView `json:"web_push,omitempty"`

	Erasure *erasureView `json:"erasure,omitempty"` // the cluster's erasure status as this server knows it

	Scheduled *scheduledView `json:"scheduled,omitempty"`

	Mail *mailView `json:"mail,omitempty"`

	// MachineLoss is nil unless this is the cluster's only server, because it depends on the others.
	MachineLoss *machineLossView `json:"machine_loss,omitempty"`

	siteView

	ifDown string // hint to show if it doesn't respond; may be empty
}

// AskOne returns the status of the server at address.
func AskOne(ctx context.Context, address string, keys trust.ClusterKeys) *ServerView {
	replies, errs := AskEach(ctx, []string{address}, map[string]bool{}, keys)
	if len(replies) == 0 {
		why := "no server is responding at " + address
		if errors.As(errs[0], new(*trust.TLSError)) {
			why = errs[0].Error()
		}
		evidence := health.Evidence{Failures: map[string]health.Failure{}}
		noteFailures(ctx, &evidence, []string{address}, errs)
		return &ServerView{Version: 1, Health: "down", Server: MemberView{Address: address, State: "down"},
			Wrong: []string{why}, ifDown: judge(evidence).remedyIfRunning()}
	}
	r := replies[0].StatusReply
	self := &wire.MemberStatus{Id: r.GetId(), Address: address}
	for _, m := range r.GetMembers() {
		if m.GetId() == r.GetId() {
			self = m
		}
	}
	v := &ServerView{Version: 1, Cluster: r.GetClusterName(), Server: describeMember(self, r)}
	v.addSite(v.Server.ID, r)
	if len(r.GetMembers()) == 1 {
		v.MachineLoss = machineLossOf(health.Reports{r})
	}
	v.WebPush = v.Server.push
	v.Scheduled = v.Server.scheduled
	v.Mail = v.Server.mail
	if e := r.GetErasure(); e != nil && len(r.GetMembers()) > 1 {
		e.RemovedServers = nil // their deletion may have been confirmed on another server
	}
	v.Erasure = erasureOf(v.Server)
	v.Server.ClockAheadMs = replies[0].clock.aheadOf(ownClock)
	v.Wrong = []string{}
	for _, p := range v.Server.problems(v.Server.State == "leader") {
		v.Wrong = append(v.Wrong, p.text)
	}
	if r.GetLeader() == 0 || (r.GetLeader() == r.GetId() && v.Server.isStalled()) {
		v.Health = "no leader"
		v.Wrong = append(v.Wrong, v.Server.ID+" has no leader")
	} else {
		v.Health = cli.Either(len(v.Wrong) > 0, "degraded", "ok")
		v.Leader = serverdir.NodeName(raft.ID(r.GetLeader()))
	}
	return v
}

func (v *ServerView) print(w io.Writer, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(w).Encode(v)
	}
	if v.Health == "down" {
		return nil
	}
	m := v.Server
	_, err := fmt.Fprintf(w, "%s at %s   cluster %s   %s, %s   %s, term %d   applied %d   free %s   version %s\n",
		m.ID, m.Address, v.Cluster,
		m.Role, m.State, cli.Either(v.Leader == "", "no leader", "leader "+v.Leader), m.Term, m.Applied,
		freeSpaceText(m), m.Build)
	v.MachineLoss.print(w)
	m.printSlowDisk(w)
	m.printFiles(w)
	v.WebPush.print(w)
	v.Scheduled.print(w)
	v.Mail.print(w)
	v.Erasure.print(w, m.ID)
	m.printBackup(w)
	m.printClock(w)
	v.printDomain(w, false)
	if m.DetailsHidden {
		fmt.Fprintln(w, detailsHint)
	}
	return err
}

func (v *ServerView) verdict() error {
	err := cli.Problems(v.Wrong)
	switch v.Health {
	case "ok":
		return nil
	case "degraded":
		return err
	case "down":
		if v.ifDown != "" {
			return cli.Fail(cli.ExitNoQuorum, err, v.ifDown+". To query all servers, omit --only")
		}
	}
	return cli.Fail(cli.ExitNoQuorum, err, "to query all servers, omit --only")
}
