package status

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/raft"
	"parley/internal/health"
	"parley/realnet/serverdir"
)

// This file formats a health.Verdict as text, and adds the next step for each cause.

// verdictView is the JSON form of a health.Verdict.
type verdictView struct {
	State    health.State  `json:"state"`
	Summary  string        `json:"summary"`
	CanLose  int           `json:"can_lose"`
	Spare    []string      `json:"spare_servers"`
	Findings []findingView `json:"findings"`
}

type findingView struct {
	Cause   health.Cause `json:"cause"`
	Servers []string     `json:"servers"`
	Text    string       `json:"text"`
	Next    string       `json:"next,omitempty"`
	// InProblems is true if the status's list of problems already has its own sentence for this finding.
	InProblems bool `json:"in_problems,omitempty"`
}

func (v *View) describeVerdict() verdictView {
	view := verdictView{State: v.healthVerdict.State, Summary: v.summary(), CanLose: v.healthVerdict.CanLose,
		Spare: namesOf(v.healthVerdict.Spare), Findings: []findingView{}}
	for _, f := range v.healthVerdict.Findings {
		next := v.nextStep(f.Cause)
		if f.Cause == health.BrokenLink {
			next = brokenLinkStep(f)
		} else if f.Cause == health.Down || f.Cause == health.Unreachable {
			next = cmp.Or(v.standbyStep(), next)
		}
		view.Findings = append(view.Findings,
			findingView{f.Cause, namesOf(f.Servers), cli.OneLine(f.Text), next, v.isInProblems(f)})
	}
	return view
}

func namesOf(ids []raft.ID) []string {
	names := []string{}
	for _, id := range ids {
		names = append(names, serverdir.NodeName(id))
	}
	return names
}

func (v *View) summary() string {
	margin := fmt.Sprintf(" and can lose %d servers", v.healthVerdict.CanLose)
	switch {
	case v.healthVerdict.CanLose == 1:
		margin = " and can lose 1 server"
	case v.healthVerdict.CanLose > 1:
	case v.hasHiddenServer():
		margin = ", but this machine cannot confirm that it has a spare server"
	default:
		margin = ", but has no spare server"
	}
	switch v.healthVerdict.State {
	case health.Healthy:
		return "Healthy: the cluster accepts messages" + margin
	case health.Degraded:
		return "Degraded: the cluster accepts messages" + margin
	case health.Unavailable:
		return "Unavailable: the cluster cannot accept messages"
	}
	return "Unknown: this machine reaches too few servers to tell whether the cluster accepts messages"
}

// isInProblems reports whether a finding also appears in the status's list of problems, and therefore affects the exit
// code.
func (v *View) isInProblems(f health.Finding) bool {
	switch f.Cause {
	case health.CrashLoop, health.DNS, health.SlowDisk, health.FlappingLink, health.PacketLoss, health.SlowLink,
		// For DiskErrors, the list of problems says only that the server doesn't respond.
		health.DiskErrors:
		return false
	case health.CatchingUp, health.DiskStalled:
		return slices.ContainsFunc(v.Members, func(m MemberView) bool {
			return m.ID == serverdir.NodeName(f.Servers[0]) && (m.Quarantine != "" || m.isStalled())
		})
	}
	return true
}

func (v *View) hasCause(cause health.Cause) bool {
	return slices.ContainsFunc(v.healthVerdict.Findings, func(f health.Finding) bool { return f.Cause == cause })
}

// findingsOf returns the joined texts of all findings with the given cause, and the servers that they affect.
func (v *View) findingsOf(cause health.Cause) (texts string, servers []raft.ID) {
	var list []string
	for _, f := range v.healthVerdict.Findings {
		if f.Cause == cause {
			list = append(list, cli.OneLine(f.Text))
			servers = append(servers, f.Servers...)
		}
	}
	slices.Sort(servers)
	return strings.Join(list, "; "), slices.Compact(servers)
}

func (v *View) nextStep(cause health.Cause) string {
	_, ids := v.findingsOf(cause)
	servers := cmp.Or(health.JoinIDs(ids), "the server")
	disks := cli.Either(len(ids) > 1, "the disks of ", "the disk of ") + servers
	switch cause {
	case health.Diverged:
		return "see \"Servers have different data\" in docs/operating/troubleshooting.md before you restart anything"
	case health.DiskErrors, health.DiskStalled:
		return "check " + disks + " (see dmesg). A server resumes automatically when its disk works again"
	case health.DiskFull:
		return cmp.Or(v.diskRemedy(), cli.FullDiskHint(false))
	case health.SlowDisk:
		return "check " + disks + " for faults and for other programs that write heavily"
	case health.CrashLoop:
		return "read the log of " + servers + ", and check whether it ran out of memory (see dmesg)"
	case health.Down:
		return "start the servers that are down. A server that has just started may still be checking its data"
	case health.DNS:
		return "check the name servers and the DNS records. Until DNS works again, don't change any server's IP address"
	case health.Unreachable:
		return "check the machine, the process and the network of " + servers
	case health.Rejected:
		return "read the logs of " + servers + ", and compare their versions and addresses"
	case health.BrokenLink:
		return v.brokenLinkSteps()
	case health.FlappingLink, health.PacketLoss, health.SlowLink:
		return "check the network between " + servers + " for congestion and faults"
	case health.Repairing:
		return "keep the other servers running until the repair ends, and check " + disks
	case health.CatchingUp:
		return "keep the other servers running. If " + servers + " makes no progress, check its disk and network"
	case health.LearnerAhead:
		return learnerAheadStep(servers)
	case health.RestartWait:
		return restartWaitStep(servers)
	case health.Election:
		return "try again in a few seconds. If there is still no leader, read the servers' logs"
	}
	return ""
}

// brokenLinkSteps returns one step per broken-link finding, so that links between servers are described separately from
// this machine's own connections.
func (v *View) brokenLinkSteps() string {
	var steps []string
	for _, f := range v.healthVerdict.Findings {
		if f.Cause == health.BrokenLink {
			steps = append(steps, brokenLinkStep(f))
		}
	}
	return strings.Join(steps, ". Also ")
}

func brokenLinkStep(f health.Finding) string {
	return "check the network " + cli.Either(f.IsLocal, "from this machine to ", "between ") +
		health.JoinIDs(f.Servers) + ", and that no firewall is in the way"
}

// remedy returns the next step for the most serious finding. If there is no leader, it also covers the stopped servers.
func (v *View) remedy() string {
	if len(v.healthVerdict.Findings) == 0 {
		return ""
	}
	cause := v.healthVerdict.Findings[0].Cause
	if (cause == health.Down || cause == health.Unreachable) && v.standbyStep() != "" {
		return v.standbyStep()
	}
	if v.healthVerdict.State == health.Unknown {
		return "check the status on another server, because the cluster may still be working. Then " +
			v.nextStep(cause) + ". If the machines are permanently lost, see docs/operating/troubleshooting.md. " +
			cli.MovedRemedy
	}
	steps := []string{v.nextStep(cause)}
	if v.Leader == "" && cause != health.Down && v.hasCause(health.Down) {
		steps = append(steps, "Start the servers that are down")
	}
	if v.Leader == "" && (v.hasCause(health.Down) || cause == health.Unreachable || cause == health.BrokenLink) {
		steps = append(steps, cli.MovedRemedy)
	}
	if v.healthVerdict.IsAvailable() && (cause == health.Down || cause == health.Unreachable) {
		steps = append(steps, v.replacementStep(cause))
	}
	// The servers may be working behind a firewall, so don't suggest parleyd recover.
	if v.healthVerdict.MajorityStopped {
		steps = append(steps, "A firewall can make a running server look stopped, so check on its own machine",
			cli.UnknownMajorityRemedy)
	}
	return strings.Join(steps, ". ")
}

// replacementStep returns the next step for servers that are missing from a cluster that still works.
func (v *View) replacementStep(cause health.Cause) string {
	_, ids := v.findingsOf(cause)
	for _, m := range v.Members {
		if len(ids) == 1 && m.InsteadOf == serverdir.NodeName(ids[0]) {
			return fmt.Sprintf("Wait for %s to finish replacing %s", m.ID, m.InsteadOf)
		}
	}
	return "To replace a server that is permanently lost, see docs/operating/servers.md"
}

// remedyIfRunning returns the hint for a view without any reports, if the servers are running but have disk problems,
// so that starting them wouldn't help. Otherwise it returns "".
func (v *View) remedyIfRunning() string {
	for _, cause := range []health.Cause{health.DiskErrors, health.DiskFull} {
		if texts, _ := v.findingsOf(cause); texts != "" {
			return texts + ": " + v.nextStep(cause)
		}
	}
	return ""
}

func (v *View) remedyIfNoResponse() string {
	remedy := cmp.Or(v.remedyIfRunning(), v.ifNobody,
		"pass --server HOST:PORT or --data DIR, or start a local cluster with parleyd dev")
	if dns, _ := v.findingsOf(health.DNS); dns != "" {
		return dns + ", so check the names and the name servers. Otherwise: " + remedy
	}
	return remedy
}

// printVerdict prints the summary, causes and next step.
func (v *View) printVerdict(w io.Writer) {
	fmt.Fprintf(w, "%s.\n", v.Verdict.Summary)
	var causes []health.Cause
	for _, f := range v.healthVerdict.Findings {
		causes = append(causes, f.Cause)
	}
	for i, cause := range slices.Compact(causes) {
		texts, _ := v.findingsOf(cause)
		fmt.Fprintf(w, "%s %s\n", cli.Either(i == 0, "Cause:", "Also: "), texts)
	}
	// If no server responded, the error's hint is printed right after this instead.
	if remedy := v.remedy(); remedy != "" && v.Size > 0 {
		fmt.Fprintln(w, "Next: ", v.dir.Complete(remedy))
	}
	v.MachineLoss.print(w)
}

// finalProblems returns the problems for the final error, except those that printVerdict has put on the same screen.
func (v *View) finalProblems() []string {
	if !v.sharesScreen {
		return v.shortProblems()
	}
	return slices.DeleteFunc(v.shortProblems(), func(text string) bool {
		return slices.ContainsFunc(v.healthVerdict.Findings, func(f health.Finding) bool {
			if f.Cause == health.Down && len(f.Servers) == 1 {
				return v.topicByProblem[text] == serverdir.NodeName(f.Servers[0])+" down"
			}
			return f.Text == text
		})
	})
}
