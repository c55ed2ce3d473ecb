package status

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"parley/realnet/wire"
)

// rollbackView reports that one of an account's devices has seen history that the cluster no longer has.
type rollbackView struct {
	Account string `json:"account"`
	AgeMs   int64  `json:"age_ms"`
}

// findRollbacks collects the servers' rollback reports, keeping the latest for each account.
func (v *View) findRollbacks(replies map[uint64]*wire.StatusReply) {
	ages := map[string]int64{}
	for _, r := range replies {
		for _, report := range r.GetRollbackReports() {
			if age, known := ages[report.GetAccount()]; !known || report.GetAgeMs() < age {
				ages[report.GetAccount()] = report.GetAgeMs()
			}
		}
	}
	for account, age := range ages {
		v.Rollbacks = append(v.Rollbacks, rollbackView{account, age})
	}
	slices.SortFunc(v.Rollbacks, func(a, b rollbackView) int {
		return cmp.Or(cmp.Compare(a.AgeMs, b.AgeMs), cmp.Compare(a.Account, b.Account))
	})
}

func (v *View) printRollbacks(w io.Writer) {
	if len(v.Rollbacks) == 0 {
		return
	}
	var list []string
	for _, r := range v.Rollbacks {
		list = append(list,
			fmt.Sprintf("%s (%v ago)", r.Account, (time.Duration(r.AgeMs)*time.Millisecond).Round(time.Second)))
	}
	fmt.Fprintf(w, "These users' devices report that the cluster was rolled back: %s\n", strings.Join(list, ", "))
	fmt.Fprintln(w,
		"  If servers were restored from an older copy, later changes are lost; see docs/reference/rollbacks.md. A single report may be a false alarm.")
}
