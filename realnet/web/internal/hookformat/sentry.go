package hookformat

// This file follows https://docs.sentry.io/integrations/integration-platform/webhooks/.

import (
	"cmp"
	"regexp"
	"strings"

	"parley/realnet/slack"
)

// sentryEvent is what an internal integration sends.
type sentryEvent struct {
	Action string
	Data   struct {
		// The fields of an issue alert.
		Event sentryError
		Rule  string `json:"triggered_rule"`

		// The fields of a metric alert.
		Title       string                    `json:"description_title"`
		Description string                    `json:"description_text"`
		URL         string                    `json:"web_url"`
		Incident    struct{ ID slack.String } `json:"metric_alert"`

		Issue sentryError
	}
}

// sentryError is an issue or one of its events.
type sentryError struct {
	Title, Culprit, Level, Permalink string
	URL                              string `json:"web_url"`

	// The fields of an issue. ShortID, such as SHOP-1F, includes the project.
	ID                slack.String
	ShortID, LastSeen string

	// The fields of an event.
	EventID string     `json:"event_id"`
	APIURL  string     `json:"url"`
	Tags    [][]string // names and values

	project string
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

// change identifies an event, because Sentry retries with a new Request-ID if a response takes more than a second.
func (e sentryEvent) change(resource string) Change {
	d := e.Data
	c := Change{State: e.Action}
	switch issue := cmp.Or(string(d.Issue.ID), d.Issue.URL); {
	case resource == "event_alert":
		return triggered(cmp.Or(d.Event.EventID, d.Event.URL), d.Rule)
	case resource == "metric_alert":
		c.Subject = prefixed("incident", cmp.Or(string(d.Incident.ID), d.URL))
		c.States = []string{"critical", "warning", "resolved"}
	case e.Action == "created":
		c.Subject = prefixed("issue", issue)
		c.States = []string{"created"}
	default: // an issue that has occurred again may be resolved again without being reported as reopened
		c.Subject = prefixed("issue last seen "+d.Issue.LastSeen, issue)
		c.States = []string{"resolved", "unresolved"}
	}
	return c
}

func triggered(eventID string, rules ...string) Change {
	return Change{prefixed("alert "+strings.Join(rules, ","), eventID), "triggered", []string{"triggered"}}
}

var projectInURL = regexp.MustCompile(`/api/0/projects/[^/]+/([^/]+)/`)

// origin returns the project and environment, which tell the same error in different places apart.
func (e sentryError) origin() string {
	project := cmp.Or(e.ShortID, e.project)
	if match := projectInURL.FindStringSubmatch(e.APIURL); match != nil {
		project = cmp.Or(project, match[1])
	}
	for _, tag := range e.Tags {
		if len(tag) == 2 && tag[0] == "environment" {
			return words(code(project), code(tag[1]))
		}
	}
	return code(project)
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
	headline := words(symbol, reason, link(e.Title, cmp.Or(e.URL, e.Permalink)), e.origin())
	return lines(headline, quote(e.Culprit, maxText)), nil
}

// sentryLegacyAlert is an issue alert from a project's legacy WebHooks integration, which sends no identifying header.
type sentryLegacyAlert struct {
	Project                      string   `json:"project_slug"`
	Rules                        []string `json:"triggering_rules"`
	Message, Culprit, Level, URL string
	Event                        struct {
		Title string
		ID    string `json:"event_id"`
		Tags  [][]string
	}
}

func (a sentryLegacyAlert) isValid() bool { return a.Project != "" && a.Event.ID != "" }

func (a sentryLegacyAlert) describe() (string, error) {
	e := sentryError{Title: cmp.Or(a.Event.Title, a.Message), Culprit: a.Culprit, Level: a.Level, URL: a.URL,
		Tags: a.Event.Tags, project: a.Project}
	return e.describe(e.symbol(), strings.Join(a.Rules, ", "))
}
