package status

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/raft"
	"parley/internal/health"
	"parley/internal/sys/adminsocket"
	"parley/internal/terminal/overview"
	"parley/realnet"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// ShowMembers prints the members of the cluster of the server in data.
func ShowMembers(ctx context.Context, io cli.Stdio, data string, asJSON bool) error {
	if data == "" {
		return cli.ErrNoData
	}
	home, err := serverdir.LoadHome(data)
	if err != nil {
		return cli.ExplainDataError(data, err)
	}
	keys, err := realnet.ReadKeys(data)
	if err != nil {
		return cli.ExplainDataError(data, err)
	}
	if err := realnet.MayServe(data); errors.Is(err, realnet.ErrSuperseded) {
		return cli.ExplainDataError(data, err)
	}
	_ = realnet.LoadDNSCache(ctx, data) // the running server logs any error
	v := AskWithKeys(ctx, AddressesOf(home), keys)
	switch {
	case v.Size == 0 && len(v.TLSErrors) > 0:
		return cli.Misconfigured(cli.Problems(v.TLSErrors),
			"check the addresses, and that each server uses its own data directory")
	case v.Size == 0 && adminsocket.IsOpen(ctx, data):
		return cli.Fail(cli.ExitNoServer, fmt.Errorf("the server is running, but this machine cannot reach it at %s",
			home.Address(home.ID)),
			"check the firewall and --advertise, and that its process is not stopped. Behind NAT, query it at its listening address: "+
				cli.DirOf(data).Command("parleyd status --server HOST:PORT"))
	case v.Size == 0:
		return cli.Fail(cli.ExitNoServer, fmt.Errorf("no server is responding at %s", strings.Join(AddressesOf(home), ", ")),
			cmp.Or(v.remedyIfRunning(), "start it: "+cli.DirOf(data).StartCommand()+". "+cli.MovedRemedy))
	case asJSON:
		answer := map[string]any{"v": 1, "leader": v.Leader, "members": v.Members}
		if v.Files != nil {
			answer["files"] = v.Files
		}
		return json.NewEncoder(io.Out).Encode(answer)
	}
	t := tabwriter.NewWriter(io.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "ID\tADDRESS\tROLE\tSTATE")
	for _, m := range v.Members {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", m.ID, m.Address, m.Role, m.State+v.stateSuffix(&m))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(io.Out, QuorumText(v.voterCount()))
	RecommendOddVoters(io.Out, v.voterCount())
	_, writeErr := fmt.Fprint(io.Out, cli.DirOf(data).Complete(v.pendingChangeText()))
	return writeErr
}

// QuorumText returns a sentence that says how many voters must be running.
func QuorumText(voters int) string {
	return fmt.Sprintf("The cluster needs %d of its %s to be running.",
		voters/2+1, overview.Count(voters, "voter"))
}

// RecommendOddVoters recommends adding a server if the number of voters is even.
func RecommendOddVoters(w io.Writer, voters int) {
	if voters%2 == 0 {
		fmt.Fprintf(w, "%d voters tolerate no more failures than %d. To add a server, run parleyd invite server.\n",
			voters, voters-1)
	}
}

// stateSuffix returns extra text for a member's state, such as how far behind it is and which server it replaces.
func (v *View) stateSuffix(m *MemberView) (text string) {
	switch {
	case m.NeverHeard:
		text = ", never connected"
	case m.State == "down" && m.HeardMs > 0:
		text = fmt.Sprintf(", last seen %v ago", (time.Duration(m.HeardMs) * time.Millisecond).Round(time.Second))
	case m.InsteadOf != "":
	case m.Role == "learner" && m.State == "follower" && v.voterCount()%2 == 1:
		text = ", becomes a voter when a second new server is ready or a voter is removed"
	case m.Behind > 0:
		text = fmt.Sprintf(", behind by %d", m.Behind)
	}
	if f := m.Files; f != nil && f.Lacking > 0 {
		text += ", missing " + cli.AmountOfFiles(f.Lacking, f.LackingBytes) + cli.Either(f.NoRoom, " and has no room", "")
	}
	if m.InsteadOf != "" {
		text += ", replaces " + m.InsteadOf + " when it has all data"
	}
	return text
}

func (v *View) voterCount() (n int) {
	for _, m := range v.Members {
		if m.Role == "voter" {
			n++
		}
	}
	return n
}

// findLinks records what the servers report about each other: when a server that is down was last heard from, and which
// running servers can't be reached.
func (v *View) findLinks(replies map[uint64]*wire.StatusReply) {
	for i := range v.Members {
		m := &v.Members[i]
		m.NeverHeard = m.State == "down"
		for j := range v.Members {
			by := &v.Members[j]
			id, _ := serverdir.ParseNode(by.ID)
			for _, said := range replies[uint64(id)].GetMembers() {
				if serverdir.NodeName(raft.ID(said.GetId())) == m.ID {
					v.recordLink(m, by, said)
				}
			}
		}
	}
}

func (v *View) recordLink(m, by *MemberView, said *wire.MemberStatus) {
	heard := said.GetHeardMs()
	m.NeverHeard = m.NeverHeard && !said.GetMet() && heard < 0
	if m.State == "down" && heard > 0 && (m.HeardMs == 0 || heard < m.HeardMs) {
		m.HeardMs = heard
	}
	if !m.isDown() && m.newestLevel < v.Level && health.NamesAsTooOld(said.GetLinkError(), m.ID) {
		m.lockedOut = true
	}
	graceMs := health.TimeToLinkMs(max(by.FsyncUs, m.FsyncUs))
	switch why := said.GetLinkError(); {
	case why == "" || said.GetTlsError() != "":
	case m.State == "down" && said.GetLinked():
		v.Wrong = append(v.Wrong,
			fmt.Sprintf("%s cannot reach %s at %s, although the opposite direction works (%s). If %[2]s is running, check its log",
				by.ID, m.ID, m.Address, why))
	case by.UptimeMs > graceMs && (m.UptimeMs > graceMs || (m.isDown() && m.isRunning)):
		v.Wrong = append(v.Wrong, fmt.Sprintf("%s cannot connect to %s: %s", by.ID, m.ID, why))
	}
}
