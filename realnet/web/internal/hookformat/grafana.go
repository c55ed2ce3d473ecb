package hookformat

// This file follows Grafana's manual on the webhook contact point. The format extends that of Alertmanager's
// webhook_configs, which therefore works too. Neither sends an identifying header.

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// grafanaGroup is a notification about a group of alerts.
type grafanaGroup struct {
	Status    string
	Alerts    []grafanaAlert
	Truncated int `json:"truncatedAlerts"`
}

type grafanaAlert struct {
	Status              string
	Labels, Annotations map[string]string
	GeneratorURL        string
}

func (g grafanaGroup) isValid() bool {
	return (g.Status == "firing" || g.Status == "resolved") && len(g.Alerts) > 0
}

func (g grafanaGroup) describe() string {
	// "firing" sorts before "resolved", so a long list omits the resolved alerts first.
	slices.SortStableFunc(g.Alerts, func(a, b grafanaAlert) int { return cmp.Compare(a.Status, b.Status) })
	shown := g.Alerts[:min(len(g.Alerts), maxItems)]
	var list []string
	for _, a := range shown {
		headline := red + " Firing:"
		if cmp.Or(a.Status, g.Status) == "resolved" {
			headline = green + " Resolved:"
		}
		list = append(list,
			words(headline, link(cmp.Or(a.Labels["alertname"], "Alert"), a.GeneratorURL), code(a.labels())),
			excerpt(cmp.Or(a.Annotations["summary"], a.Annotations["description"])))
	}
	return lines(lines(list...), andMore(len(g.Alerts)+max(g.Truncated, 0), len(shown)))
}

// labels returns the labels that tell the instances of one alert rule apart.
func (a grafanaAlert) labels() string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(a.Labels)) {
		if name != "alertname" && name != "grafana_folder" && !strings.HasPrefix(name, "__") {
			pairs = append(pairs, name+"="+a.Labels[name])
		}
	}
	return strings.Join(pairs, " ")
}
