package coverage

import (
	_ "embed"
	"strings"

	"parley/sim/plan"
)

// RareState is reached together with the first occurrence of any coverage point that is not common. The follow-ups in
// package fault wait for it.
const RareState plan.Mark = "rare state entered"

// commonMarks lists the coverage points that more than a fifth of the lite runs reach. A new point counts as rare until
// the file is regenerated, as its first line explains.
//
//go:embed common_marks.txt
var commonMarks string

// IsCommon reports whether a coverage point is reached too often to deserve a follow-up.
func IsCommon(m plan.Mark) bool {
	return m == RareState || strings.Contains(commonMarks, "\n"+string(m)+"\n")
}
