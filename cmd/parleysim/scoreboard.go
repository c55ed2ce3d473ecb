package main

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"parley/sim"
)

// writeTable replaces sim/mutants/results.md with the results of one run.
func (c *mutantsCommand) writeTable(trials []trial) error {
	page := fmt.Sprintf("# Results\n\n`parleysim mutants --table` writes this file. "+
		"The method is in [the manual](../../docs/internals/mutants.md).\n\n"+
		"The runs use commit %s and the %s profile, and start at seed 0.\n\n%s", c.lab.commit, c.profile, scores(trials))
	if c.ablate {
		page += "\n" + ablationTable(trials)
	}
	return os.WriteFile(filepath.Join(c.lab.root, "sim", "mutants", "results.md"), []byte(page), 0o666)
}

func tableRow(cells []string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// scores is the table of all mutants, and the curve of those that still live.
func scores(trials []trial) string {
	var out strings.Builder
	var bugs, harness [][]string
	for i := range trials {
		switch t := &trials[i]; {
		case t.err != nil:
			fmt.Fprintf(&out, "**%s could not be tested.**\n\n", t.m.id)
		case t.m.harness():
			harness = append(harness, t.harnessRow())
		default:
			bugs = append(bugs, t.row())
		}
	}
	out.WriteString("| id | bug | first | found by | median seeds | spoke | expected | CPU s | small |\n")
	out.WriteString("| --- | --- | --- | --- | --- | --- | --- | --- | --- |\n")
	for _, row := range bugs {
		out.WriteString(tableRow(row))
	}
	out.WriteString("\n| harness | bug | test that fails |\n| --- | --- | --- |\n")
	for _, row := range harness {
		out.WriteString(tableRow(row))
	}
	out.WriteString("\n" + curveOf(bugs))
	return out.String()
}

func (t *trial) harnessRow() []string {
	return []string{t.m.id, t.m.title(), cmp.Or(t.failed, "**none**")}
}

// row is a mutant in the table.
func (t *trial) row() []string {
	found := len(t.bag.kills)
	first, median, spoke, cpu, small := "–", "more than "+seedsWithout(t.bag.tried), "–", "–", ""
	if all := t.kills(); len(all) > 0 {
		first, spoke, cpu = fmt.Sprint(all[0].Seed), strings.Join(checkers(all), ", "), fmt.Sprintf("%.1f", t.cpu().Seconds())
	}
	switch {
	case found > 0 && t.stopped:
		median = "–"
	case found > 0:
		median = medianSeeds(found, t.bag.tried)
	}
	if t.m.policy != "" && t.policy {
		spoke = strings.TrimPrefix(spoke+", policy test", "–, ")
	}
	if t.small != nil {
		small = fmt.Sprintf("%d f %d op %d r, %.1f s", t.small.Faults+t.small.Exiles+t.small.Deviations, t.small.Ops, t.small.Replicas, t.small.took.Seconds())
	}
	return []string{t.m.id, t.m.title(), first, fmt.Sprintf("%d of %d", found, t.bag.tried), median, spoke, t.m.expects, cpu, small}
}

// medianSeeds is how many seeds find it with even odds, and between what that lies: p = k/n is known
// within Wilson's interval at 95 %.
func medianSeeds(k, n int) string {
	p, lo, hi := wilson(k, n)
	return fmt.Sprintf("%s (%s–%s)", evenOdds(p), evenOdds(hi), evenOdds(lo))
}

func wilson(k, n int) (p, lo, hi float64) {
	const z = 1.96
	N := float64(n)
	p = float64(k) / N
	mid := (p + z*z/(2*N)) / (1 + z*z/N)
	half := z / (1 + z*z/N) * math.Sqrt(p*(1-p)/N+z*z/(4*N*N))
	return p, mid - half, mid + half
}

// evenOdds is the number of seeds after which a bug that each finds with p is found half of the time.
func evenOdds(p float64) string {
	if p >= 1 {
		return "1"
	}
	return fmt.Sprintf("%.0f", math.Ceil(math.Log(0.5)/math.Log1p(-p)))
}

// seedsWithout is what no kill in n seeds says: p is less than 3/n at 95 %.
func seedsWithout(n int) string { return evenOdds(min(1, 3/float64(n))) }

// curveOf says how many mutants are still alive after so many seeds, as far as all that live were tried.
func curveOf(bugs [][]string) string {
	seeds, last := 1<<20, 0
	for _, row := range bugs {
		_, text, _ := strings.Cut(row[3], " of ")
		tried, err := strconv.Atoi(text)
		if err != nil {
			continue
		}
		if first, err := strconv.Atoi(row[2]); err != nil || first >= tried {
			seeds = min(seeds, tried)
		} else {
			last = max(last, first+1)
		}
	}
	if seeds == 1<<20 {
		seeds = max(1, last)
	}
	var at []int
	for n := 1; n < seeds; n *= 2 {
		at = append(at, n)
	}
	at = append(at, seeds)
	head, line, alive := "| after seeds |", "| --- |", "| alive |"
	for _, n := range at {
		left := 0
		for _, row := range bugs {
			if first, err := strconv.Atoi(row[2]); err != nil || first >= n {
				left++
			}
		}
		head += fmt.Sprintf(" %d |", n)
		line += " --- |"
		alive += fmt.Sprintf(" %d |", left)
	}
	return head + "\n" + line + "\n" + alive + "\n"
}

// asked is the row of the ablation table that has all mutants it was made from.
const asked = "asked"

// ablationTable says of each kind of fault and each checker which mutants only it finds.
func ablationTable(trials []trial) string {
	only := map[string][]string{}
	for i := range trials {
		if len(trials[i].kills()) > 0 {
			only[asked] = append(only[asked], trials[i].m.id)
		}
		for _, what := range trials[i].only {
			only[what] = append(only[what], fmt.Sprintf("%s/%d", trials[i].m.id, min(few, len(trials[i].kills()))))
		}
	}
	var out strings.Builder
	table := func(what string, names []string) {
		var idle []string
		fmt.Fprintf(&out, "| %s | mutants that hang on it |\n| --- | --- |\n", what)
		for _, name := range names {
			if ids := only[name]; len(ids) > 0 {
				slices.Sort(ids)
				out.WriteString(tableRow([]string{name, strings.Join(ids, " ")}))
			} else {
				idle = append(idle, name)
			}
		}
		fmt.Fprintf(&out, "\nNone hangs on: %s.\n\n", strings.Join(idle, ", "))
	}
	slices.Sort(only[asked])
	fmt.Fprintf(&out, "| | mutants |\n| --- | --- |\n%s\n", tableRow([]string{asked, strings.Join(only[asked], " ")}))
	table("fault", faultWords())
	table("checker", append(sim.Checkers(), knowsLog))
	return out.String()
}
