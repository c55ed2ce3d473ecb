package status

import (
	"fmt"
	"io"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/health"
)

// machineLossView is the JSON form of a health.MachineLoss. It is never a problem, because the setup may be intended.
type machineLossView struct {
	Loses   health.Loss `json:"loses"`
	Servers []string    `json:"servers"`
	Text    string      `json:"text"`
	Next    string      `json:"next,omitempty"`
}

func machineLossOf(reports health.Reports) *machineLossView {
	l := reports.WorstMachineLoss()
	return &machineLossView{l.Loss, namesOf(l.Servers), l.Text, l.Next}
}

func (l *machineLossView) print(w io.Writer) {
	if l == nil {
		return
	}
	fmt.Fprintln(w, l.Text)
	if l.Next != "" {
		fmt.Fprintln(w, l.Next)
	}
}

// standbyStep returns the operator's next step if the only voter is unreachable from its standby, or "". The step
// begins with a check, because a standby can't tell a dead voter from a broken network, and recovering next to a
// working voter would split the cluster.
func (v *View) standbyStep() string {
	standby, voter := v.healthVerdict.Standby()
	if standby == 0 {
		return ""
	}
	how := "stop all servers, and run parleyd recover --data LEARNER_DIR on the learner"
	if _, inPod := cli.ThisPod(); standby == v.self && !inPod { // in a pod, ServerDir.Complete rewrites the phrase
		how = "stop all servers, and run  " + v.dir.RecoverCommand() + "  to continue from"
	}
	return fmt.Sprintf("check %[1]v on its own machine, because it may still be working or able to return. "+
		"If %[1]v is permanently lost, %[2]s %[3]v. "+
		"That loses any messages that had not reached %[3]v: see \"Fail over to the standby\" in docs/operating/servers.md",
		voter, how, standby)
}
