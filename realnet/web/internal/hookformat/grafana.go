package hookformat

// This file follows Grafana's manual on the webhook contact point. The format extends that of Alertmanager's
// webhook_configs, which therefore works too. Neither sends an identifying header.

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"parley/realnet/slack"
)

// grafanaGroup is a notification about a group of alerts.
type grafanaGroup struct {
	Status, ExternalURL string
	Alerts              []grafanaAlert
	Truncated           int `json:"truncatedAlerts"`
	GroupLabels         map[string]string
	Title, Message      string // from the contact point's templates
}

type grafanaAlert struct {
	Status                           string
	Labels, Annotations              map[string]string
	Values                           map[string]slack.String
	ValueString                      string // older versions send only this
	GeneratorURL                     string
	PanelURL, DashboardURL, ImageURL string
}

func (g grafanaGroup) isValid() bool {
	return (g.Status == "firing" || g.Status == "resolved") && len(g.Alerts) > 0
}

// describe lists what differs between the first alerts, followed by what all alerts have in common.
func (g grafanaGroup) describe() (m Message) {
	for i := range g.Alerts {
		g.Alerts[i].Status = cmp.Or(g.Alerts[i].Status, g.Status)
	}
	// "firing" sorts before "resolved", so a long list omits the resolved alerts first.
	slices.SortStableFunc(g.Alerts, func(a, b grafanaAlert) int { return cmp.Compare(a.Status, b.Status) })
	labels := g.common(grafanaAlert.labels)
	notes := g.common(grafanaAlert.notes)
	shown := g.Alerts[:min(len(g.Alerts), maxItems)]
	isComplete := len(shown) == len(g.Alerts)
	var list []string
	for _, a := range shown {
		headline := red + " Firing:"
		if a.Status == "resolved" {
			headline = green + " Resolved:"
		}
		name := link(cmp.Or(a.Labels["alertname"], g.GroupLabels["alertname"], "Alert"), cmp.Or(a.GeneratorURL, g.ExternalURL))
		list = append(list, words(headline, name, labelList(without(a.labels(), labels))),
			noteLines(without(a.notes(), notes), a.values()))
		isComplete = isComplete && len(a.notes()) <= maxNotes && len(escapeURL(a.GeneratorURL)) <= maxURL
	}
	more := andMore(len(g.Alerts)+max(g.Truncated, 0), len(shown))
	if more != "" && isLinkable(g.ExternalURL) {
		more += " · " + link("all alerts", g.ExternalURL)
	}
	common := ""
	if len(labels)+len(notes) > 0 {
		common = lines(words("In common:", labelList(labels)), noteLines(notes, ""))
	}
	m.Text = lines(lines(list...), more, common, quote(g.customText(), maxAlertText))
	if !isComplete || strings.Contains(m.Text, "…") {
		m.Details = g.details()
	}
	return m
}

// common returns the fields that are equal in all alerts, or nothing for a single alert.
func (g grafanaGroup) common(fieldsOf func(grafanaAlert) map[string]string) map[string]string {
	if len(g.Alerts) == 1 {
		return nil
	}
	common := fieldsOf(g.Alerts[0])
	for _, a := range g.Alerts[1:] {
		fields := fieldsOf(a)
		maps.DeleteFunc(common, func(name, value string) bool { return fields[name] != value })
	}
	return common
}

// defaultLine matches the lines of Grafana's default message, which only repeats the alerts' fields.
var defaultLine = regexp.MustCompile(
	`(?m)^(\*\*(Firing|Resolved)\*\*|Labels:|Annotations:| - .* = .*|(Value|Source|Silence|Dashboard|Panel): .*)$`)

// customText returns what the contact point's templates add to Grafana's default title and message.
func (g grafanaGroup) customText() string {
	if strings.HasPrefix(g.Title, "[FIRING:") || strings.HasPrefix(g.Title, "[RESOLVED") {
		g.Title = ""
	}
	if strings.Contains(g.Message, "\nLabels:\n") {
		g.Message = defaultLine.ReplaceAllString(g.Message, "")
	}
	return join(" · ", []string{strings.TrimSpace(g.Title), strings.TrimSpace(g.Message)})
}

// details returns every alert in full, as plain text.
func (g grafanaGroup) details() string {
	var parts []string
	for _, a := range g.Alerts {
		parts = append(parts, lines(words(a.Status+":", a.Labels["alertname"]), lines(pairs(a.labels())...),
			lines(pairs(a.notes())...), prefixed("Values:", a.values()), a.GeneratorURL))
	}
	return slack.Redact(join("\n\n", append(parts, g.customText()))) + "\n"
}

// labels returns the labels that tell the instances of one alert rule apart.
func (a grafanaAlert) labels() map[string]string {
	return without(a.Labels, map[string]string{"alertname": ""})
}

// notes returns the annotations and Grafana's links.
func (a grafanaAlert) notes() map[string]string {
	notes := map[string]string{"dashboard_url": cmp.Or(a.PanelURL, a.DashboardURL), "image_url": a.ImageURL}
	maps.Copy(notes, a.Annotations)
	return without(notes, nil)
}

func (a grafanaAlert) values() string { return cmp.Or(words(pairs(a.Values)...), a.ValueString) }

// without returns the fields whose names aren't in others. It also omits empty fields and Grafana's internal ones.
func without(fields, others map[string]string) map[string]string {
	kept := maps.Clone(fields)
	maps.DeleteFunc(kept, func(name, value string) bool {
		_, isOther := others[name]
		return isOther || value == "" || strings.HasPrefix(name, "__")
	})
	return kept
}

func pairs[V ~string](fields map[string]V) (list []string) {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		list = append(list, name+"="+string(fields[name]))
	}
	return list
}

func labelList(labels map[string]string) string {
	return codeUpTo(words(pairs(labels)...), maxAlertText)
}

// noteLines quotes the summary, the description and other texts, and ends with a line of values and links.
func noteLines(notes map[string]string, values string) string {
	texts := []string{quote(notes["summary"], maxAlertText)}
	if notes["description"] != notes["summary"] {
		texts = append(texts, quote(notes["description"], maxAlertText))
	}
	last := []string{prefixed("Values:", code(values))}
	others := slices.Sorted(maps.Keys(without(notes, map[string]string{"summary": "", "description": ""})))
	for _, name := range others[:min(len(others), maxNotes)] {
		value := notes[name]
		label, namesURL := strings.CutSuffix(name, "_url")
		switch {
		case isLinkable(value) && (namesURL || !strings.Contains(value, " ")):
			last = append(last, link(label, value))
		case namesURL:
			last = append(last, code(label+"="+value))
		default:
			texts = append(texts, quote(name+": "+value, maxAlertText))
		}
	}
	return lines(lines(texts...), join(" · ", last))
}
