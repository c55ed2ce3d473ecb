package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet"
	"parley/realnet/wire"
)

func newMembers(io stdio) *cobra.Command {
	var data string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "members",
		Short: "Show the servers of the cluster, or remove some",
		Long:  "members shows who is there, who votes, who is behind, and who was never heard.\nparleyd invite server adds or replaces one.",
		Args:  noArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return showMembers(cmd.Context(), io, data, asJSON) },
	}
	cmd.PersistentFlags().StringVar(&data, "data", "", "`DIR` is the directory of any server of the cluster")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print one JSON object")
	cmd.AddCommand(&cobra.Command{
		Use:   "remove NAME...",
		Short: "Remove servers for good",
		Long: "remove takes servers out of the cluster, dead or running. They end, and their directories never serve again.\n" +
			"It is refused unless a majority of those that stay answers. It waits until such a majority has all files.",
		RunE: func(cmd *cobra.Command, args []string) error {
			advice := dnsAdvice(data, args)
			left, err := removeMembers(cmd.Context(), io, data, args)
			if err == nil {
				fmt.Fprintf(io.out, "removed %s: %s from now on\n", strings.Join(args, ", "), needed(len(left.Voters)))
				adviseOdd(io.out, len(left.Voters))
				fmt.Fprint(io.out, advice)
			}
			return err
		},
	})
	return cmd
}

func newLead(io stdio) *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use:   "lead NAME",
		Short: "Hand leadership over to a server",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return usage("lead takes one server, such as n2")
			}
			_, err := changeMembers(cmd.Context(), data, replica.Lead, args)
			if err == nil {
				fmt.Fprintln(io.out, args[0], "leads")
			}
			return err
		},
	}
	cmd.Flags().StringVar(&data, "data", "", "`DIR` is the directory of any server of the cluster")
	return cmd
}

// filesWithin is how long a removal waits for files while nothing changes.
const filesWithin = 30 * time.Second

// waitsForFiles matches the leader's reasons for a change that is only early.
var waitsForFiles = regexp.MustCompile(`must have all files first|folder of files`)

// removeMembers repeats a removal that waits for files, as long as the servers get some.
func removeMembers(ctx context.Context, io stdio, data string, names []string) (*raft.Members, error) {
	var why string
	for changed := time.Now(); ; {
		left, err := changeMembers(ctx, data, replica.Remove, names) // a refusal takes two seconds
		refused, is := errors.AsType[*realnet.ChangeRefused](err)
		switch {
		case !is || !waitsForFiles.MatchString(refused.Why):
			return left, err
		case refused.Why != why:
			why, changed = refused.Why, time.Now()
			fmt.Fprintln(io.err, "waiting:", dirOf(data).complete(why))
		case time.Since(changed) > filesWithin:
			return nil, &exitError{exitNo, errors.New("nothing was changed: " + dirOf(data).complete(why)), changeWaitsRemedy + ". Then give this command again"}
		}
	}
}

func changeMembers(ctx context.Context, data string, kind replica.ChangeKind, names []string) (members *raft.Members, err error) {
	change := replica.Change{Kind: kind}
	for _, name := range names {
		id, err := realnet.ParseNode(name)
		if err != nil {
			return nil, usage("%v", err)
		}
		change.IDs = append(change.IDs, id)
	}
	if len(names) == 0 {
		return nil, usage("name a server, such as n2: parleyd members shows them")
	}
	err = askToChange(ctx, data, func(ctx context.Context) (err error) {
		members, err = realnet.ChangeMembers(ctx, data, change)
		return err
	})
	return members, err
}

var errNoData = usage("name the directory of a server with --data DIR")

// askToChange is askServer for a change of members, which people try when servers are gone.
func askToChange(ctx context.Context, data string, call func(context.Context) error) error {
	if data == "" {
		return errNoData
	}
	var refused *realnet.ChangeRefused
	switch err := askServer(ctx, data, call); {
	case errors.As(err, &refused):
		return refused
	case errors.Is(err, realnet.ErrUndecided):
		return &exitError{exitNobody, err, "parleyd members shows who is missing. " + majorityRemedy}
	default:
		return err
	}
}

func needed(voters int) string { return fmt.Sprintf("%d of %d needed", voters/2+1, voters) }

func adviseOdd(w io.Writer, voters int) {
	if voters%2 == 0 {
		fmt.Fprintf(w, "%d voters survive no more failures than %d: parleyd invite server adds one\n", voters, voters-1)
	}
}

func showMembers(ctx context.Context, io stdio, data string, asJSON bool) error {
	if data == "" {
		return errNoData
	}
	home, err := realnet.LoadHome(data)
	if err != nil {
		return refuse(data, err)
	}
	keys, err := realnet.ReadKeys(data)
	if err != nil {
		return refuse(data, err)
	}
	if err := realnet.MayServe(data); errors.Is(err, realnet.ErrSuperseded) {
		return refuse(data, err)
	}
	v := lookWith(ctx, addressesOf(home), keys)
	switch {
	case v.Size == 0 && realnet.Runs(data):
		return &exitError{exitNobody, fmt.Errorf("the server runs, but this machine does not reach it at %s", home.Address(home.ID)),
			"check that its process is not stopped, the firewall and --advertise. Behind NAT, " +
				dirOf(data).command("parleyd status --server HOST:PORT") + " asks it where it listens"}
	case v.Size == 0:
		return &exitError{exitNobody, fmt.Errorf("no server answers at %s", strings.Join(addressesOf(home), ", ")), "start it: " + dirOf(data).start() + ". " + movedRemedy}
	case asJSON:
		answer := map[string]any{"v": 1, "leader": v.Leader, "members": v.Members}
		if v.Files != nil {
			answer["files"] = v.Files
		}
		return json.NewEncoder(io.out).Encode(answer)
	}
	t := tabwriter.NewWriter(io.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "ID\tADDRESS\tROLE\tSTATE")
	for _, m := range v.Members {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", m.ID, m.Address, m.Role, m.State+v.remark(&m))
	}
	fmt.Fprintln(t, needed(v.voters()))
	adviseOdd(t, v.voters())
	fmt.Fprint(t, dirOf(data).complete(v.changeWaits()))
	return t.Flush()
}

// remark says what a member lacks, and whom it replaces.
func (v *view) remark(m *memberView) (text string) {
	switch {
	case m.NeverHeard:
		text = ", never heard"
	case m.State == "down" && m.HeardMs > 0:
		text = fmt.Sprintf(", last heard %v ago", (time.Duration(m.HeardMs) * time.Millisecond).Round(time.Second))
	case m.InsteadOf != "":
	case m.Role == "learner" && m.State == "follower" && v.voters()%2 == 1:
		text = ", votes when a second new server is ready, or a voter is removed"
	case m.Behind > 0:
		text = fmt.Sprintf(", behind by %d", m.Behind)
	}
	if f := m.Files; f != nil && f.Lacking > 0 {
		text += ", lacks " + amountOfFiles(f.Lacking, f.LackingBytes) + either(f.NoRoom, " and has no room", "")
	}
	if m.InsteadOf != "" {
		text += ", replaces " + m.InsteadOf + " when it has all data"
	}
	return text
}

func (v *view) voters() (n int) {
	for _, m := range v.Members {
		if m.Role == "voter" {
			n++
		}
	}
	return n
}

// findLinks notes what the servers say of each other: when one that is down was heard, and who cannot reach one that runs.
func (v *view) findLinks(replies map[uint64]*wire.StatusReply) {
	for i := range v.Members {
		m := &v.Members[i]
		m.NeverHeard = m.State == "down"
		for _, by := range v.Members {
			id, _ := realnet.ParseNode(by.ID)
			for _, said := range replies[uint64(id)].GetMembers() {
				if realnet.NodeName(raft.ID(said.GetId())) == m.ID {
					v.noteLink(m, &by, said)
				}
			}
		}
	}
}

// linkWithinMs is how long servers that have just started may take to link.
const linkWithinMs = 5000

func (v *view) noteLink(m, by *memberView, said *wire.MemberStatus) {
	heard := said.GetHeardMs()
	m.NeverHeard = m.NeverHeard && !said.GetMet() && heard < 0
	if m.State == "down" && heard > 0 && (m.HeardMs == 0 || heard < m.HeardMs) {
		m.HeardMs = heard
	}
	switch why := said.GetLinkError(); {
	case why == "" || said.GetTlsError() != "":
	case m.State == "down" && said.GetLinked():
		v.Wrong = append(v.Wrong, fmt.Sprintf("%s has a link from %s, but cannot reach it at %s (%s). If %[2]s runs, its log says what to do", by.ID, m.ID, m.Address, why))
	case min(m.UptimeMs, by.UptimeMs) > linkWithinMs:
		m.unlinked = m.unlinked || by.ID == v.Leader
		v.Wrong = append(v.Wrong, fmt.Sprintf("%s has no link to %s: %s", by.ID, m.ID, why))
	}
}
