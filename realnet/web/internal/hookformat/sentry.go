package hookformat

// This file follows https://docs.sentry.io/integrations/integration-platform/webhooks/.

import (
	"cmp"
	"strings"
)

// sentryEvent is what an internal integration sends.
type sentryEvent struct {
	Action string
	Data   struct {
		// The fields of an issue alert.
		Event sentryError
		Rule  string `json:"triggered_rule"`

		// The fields of a metric alert.
		Title       string `json:"description_title"`
		Description string `json:"description_text"`
		URL         string `json:"web_url"`

		Issue sentryError
	}
}

// sentryError is an issue or one of its events.
type sentryError struct {
	Title, Culprit, Level, Permalink string
	URL                              string `json:"web_url"`
}

func (e sentryEvent) describe(resource string) (string, error) {
	d := e.Data
	switch resource + "." + e.Action {
	case "event_alert.triggered":
		return d.Event.describe(d.Event.symbol(), d.Rule)
	case "issue.created":
		return d.Issue.describe(d.Issue.symbol(), "New issue")
	case "issue.unresolved":
		return d.Issue.describe(d.Issue.symbol(), "Reopened")
	case "issue.resolved":
		return d.Issue.describe(green, "Resolved")
	case "metric_alert.critical", "metric_alert.warning", "metric_alert.resolved":
		symbol := map[string]string{"critical": red, "warning": yellow, "resolved": green}[e.Action]
		// The example in Sentry's manual has a backslash and an n between the lines.
		alert := sentryError{Title: d.Title, URL: d.URL, Culprit: strings.ReplaceAll(d.Description, `\n`, "\n")}
		return alert.describe(symbol, "")
	}
	return "", ErrIgnored
}

func (e sentryError) symbol() string {
	if e.Level == "warning" || e.Level == "info" || e.Level == "debug" {
		return yellow
	}
	return red
}

func (e sentryError) describe(symbol, reason string) (string, error) {
	if oneLine(e.Title) == "" {
		return "", ErrIncomplete
	}
	if reason = oneLine(reason); reason != "" {
		reason = plain(reason + ":")
	}
	return lines(words(symbol, reason, link(e.Title, cmp.Or(e.URL, e.Permalink))), excerpt(e.Culprit)), nil
}

// sentryLegacyAlert is an issue alert from a project's legacy WebHooks integration, which sends no identifying header.
type sentryLegacyAlert struct {
	Project                      string   `json:"project_slug"`
	Rules                        []string `json:"triggering_rules"`
	Message, Culprit, Level, URL string
	Event                        struct {
		Title string
		ID    string `json:"event_id"`
	}
}

func (a sentryLegacyAlert) isValid() bool { return a.Project != "" && a.Event.ID != "" }

func (a sentryLegacyAlert) describe() (string, error) {
	e := sentryError{Title: cmp.Or(a.Event.Title, a.Message), Culprit: a.Culprit, Level: a.Level, URL: a.URL}
	return e.describe(e.symbol(), cmp.Or(strings.Join(a.Rules, ", "), a.Project))
}
