//go:build slow || nightly

package browser

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"parley/internal/testing/tier"
)

var axePath = flag.String("axe", os.Getenv("PARLEY_AXE"),
	"axe-core's axe.min.js, which TestLooks then runs on every screen")

// axeFindings runs axe-core's default and experimental rules, or only those about colours. Without
// axe-core it finds nothing.
func (p *tab) axeFindings(onlyColours bool) []string {
	p.t.Helper()
	if *axePath == "" {
		return nil
	}
	if !value[bool](p, "'axe' in window") {
		source, err := os.ReadFile(*axePath)
		check(p.t, err)
		_, err = chromedp.Run(p.ctx, chromedp.Evaluate[bool](string(source)+"\n;true"))
		check(p.t, err)
	}
	return value[[]string](p, `(await axe.run({
		resultTypes: ['violations'], preload: false,
		runOnly: $[0] ? ['color-contrast', 'link-in-text-block'] : axe.getRules(['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa',
			'best-practice', 'experimental']).filter((rule) => !rule.tags.includes('deprecated')).map((rule) => rule.ruleId),
	})).violations.flatMap((v) => v.nodes.map((node) => v.id + ': ' + node.html.slice(0, 160)))`, onlyColours)
}

// axe-core finds faults that are planted: one of its default rules, an experimental one, and one of colours.
func TestAxeFindsPlantedFaults(t *testing.T) {
	tier.Nightly(t, "page")
	if *axePath == "" {
		tier.Lacks(t, "axe-core: name its axe.min.js with -axe or in PARLEY_AXE")
	}
	ada := open(t, startCluster(t, 1).url)
	ada.sees("h1", "Create")
	ada.until("all('img')[0].removeAttribute('alt'), all('.primary')[0].ariaLabel = 'Other words', all('.hint')[0].style.color = '#888'")
	for rule, onlyColours := range map[string]bool{
		"image-alt": false, "label-content-name-mismatch": false, "color-contrast": true,
	} {
		if found := ada.axeFindings(onlyColours); !slices.ContainsFunc(found, func(f string) bool {
			return strings.HasPrefix(f, rule)
		}) {
			t.Errorf("%s is not among %q", rule, found)
		}
	}
}
