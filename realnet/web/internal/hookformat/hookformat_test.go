package hookformat

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"parley/core/chat"
	"parley/internal/text/markup"
)

//go:embed testdata/github_pull_request.json
var pullRequest string

// testEvent is a request and its message or error. In want, ′ stands for a backtick.
type testEvent struct{ header, value, body, want string }

func github(event, fields, want string) testEvent {
	return testEvent{"X-GitHub-Event", event,
		`{"sender": {"login": "ada"}, "repository": {"full_name": "acme/api"}, ` + fields + `}`, want}
}

func gitlab(kind, fields, want string) testEvent {
	return testEvent{"X-Gitlab-Event", "Any Hook", `{"object_kind": "` + kind + `", "user": {"username": "ada"},
		"project": {"path_with_namespace": "acme/api", "web_url": "https://g.example/api"}, ` + fields + `}`, want}
}

func sentry(resource, action, data, want string) testEvent {
	return testEvent{"Sentry-Hook-Resource", resource, `{"action": "` + action + `", "data": {` + data + `}}`, want}
}

func unmarked(body, want string) testEvent { return testEvent{"User-Agent", "Any", body, want} }

func repeated(item string, n int) string { return strings.Repeat(item+",", n-1) + item }

const (
	issue7   = `{"number": 7, "title": "Fix it", "body": "Why", "html_url": "https://g.example/7"`
	link7    = "\n[#7 Fix it](https://g.example/7)"
	comment  = `"comment": {"body": "Good", "commit_id": "0123456789", "html_url": "https://g.example/c"}`
	aCommit  = `{"id": "0123456789", "message": "Add tea (#3)\n\nBecause."}`
	listed   = "\n- ′0123456′ Add tea (#3)"
	object7  = `"object_attributes": {"iid": 7, "title": "Fix it", "description": "Why", "url": "https://g.example/7", `
	note     = `"object_attributes": {"note": "Good", "url": "https://g.example/c", `
	anError  = `{"title": "KeyError: 'id'", "culprit": "shop.pay", "project": 1, "web_url": "https://s.example/1"`
	errorEnd = " [KeyError: 'id'](https://s.example/1)\n> shop.pay"
	metric   = `"description_title": "Slow", "description_text": "900 ms\\nin 5 minutes", "web_url": "https://s.example/2"`
	slowEnd  = " [Slow](https://s.example/2)\n> 900 ms in 5 minutes"
	firing   = `{"status": "firing", "labels": {"alertname": "Disk", "host": "db1", "grafana_folder": "Ops", "__id__": "1"},
		"annotations": {"summary": "95% full"}, "values": {"A": 95}, "generatorURL": "https://f.example/a"}`
	fired    = "🔴 Firing: [Disk](https://f.example/a) ′grafana_folder=Ops host=db1′\n> 95% full\nValues: ′A=95′"
	resolved = `{"status": "resolved", "labels": {"alertname": "CPU"}, "annotations": {"description": "Busy"}}`
)

var (
	ignored    = ErrIgnored.Error()
	incomplete = ErrIncomplete.Error()
	unknown    = ErrUnknownFormat.Error()
)

var events = []testEvent{
	{"X-GitHub-Event", "pull_request", pullRequest, "nora opened a pull request in acme/shop\n" +
		"[#412 Retry payments after a gateway timeout](https://github.example/acme/shop/pull/412)\n" +
		"> A timeout left the order unpaid. We now retry twice with the same key. Fixes #398, thanks ′@wren′"},
	github("ping", `"zen": "Be calm."`, "GitHub is connected to acme/api"),
	{"X-GitHub-Event", "ping", `{"organization": {"login": "acme"}}`, "GitHub is connected to acme"},
	github("push", `"ref": "refs/heads/main", "compare": "https://g.example/d", "commits": [`+aCommit+`]`,
		"ada pushed [1 commit](https://g.example/d) to ′main′ in acme/api"+listed),
	github("push", `"ref": "refs/heads/a/b", "forced": true, "commits": [`+repeated(aCommit, 7)+`]`,
		"ada force-pushed 7 commits to ′a/b′ in acme/api"+strings.Repeat(listed, 5)+"\nand 2 more"),
	github("push", `"ref": "refs/heads/a", "forced": true, "commits": []`, "ada force-pushed a change to ′a′ in acme/api"),
	github("push", `"ref": "refs/heads/a", "created": true`, "ada pushed the branch ′a′ in acme/api"),
	github("push", `"ref": "refs/heads/a", "deleted": true`, "ada deleted the branch ′a′ in acme/api"),
	github("push", `"ref": "refs/tags/v1", "compare": "https://g.example/d"`,
		"ada pushed the [tag](https://g.example/d) ′v1′ in acme/api"),
	{"X-GitHub-Event", "push", `{}`, incomplete},
	github("pull_request", `"action": "opened", "pull_request": `+issue7+`, "draft": true}`,
		"ada opened a draft pull request in acme/api"+link7+"\n> Why"),
	github("pull_request", `"action": "ready_for_review", "pull_request": `+issue7+`}`,
		"ada asked for a review of a pull request in acme/api"+link7),
	github("pull_request", `"action": "closed", "pull_request": `+issue7+`, "merged": true}`,
		"ada merged a pull request in acme/api"+link7),
	github("pull_request", `"action": "closed", "pull_request": `+issue7+`, "merged": null}`,
		"ada closed a pull request in acme/api"+link7),
	github("pull_request", `"action": "synchronize", "pull_request": `+issue7+`}`, ignored),
	github("pull_request_review", `"action": "submitted", "pull_request": `+issue7+`},
		"review": {"state": "approved", "body": null, "html_url": "https://g.example/7"}`,
		"ada approved a pull request in acme/api"+link7),
	github("pull_request_review", `"action": "submitted", "pull_request": `+issue7+`},
		"review": {"state": "changes_requested", "body": "No", "html_url": "https://g.example/7"}`,
		"ada requested changes to a pull request in acme/api"+link7+"\n> No"),
	github("pull_request_review", `"action": "submitted", "review": {"state": "commented", "body": null}`, ignored),
	github("issues", `"action": "reopened", "issue": `+issue7+`}`, "ada reopened an issue in acme/api"+link7),
	github("issues", `"action": "labeled", "issue": `+issue7+`}`, ignored),
	github("issue_comment", `"action": "created", "issue": `+issue7+`}, `+comment,
		"ada commented in acme/api\n[#7 Fix it](https://g.example/c)\n> Good"),
	github("issue_comment", `"action": "edited", "issue": `+issue7+`}, `+comment, ignored),
	github("pull_request_review_comment", `"action": "created", "pull_request": `+issue7+`}, `+comment,
		"ada commented in acme/api\n[#7 Fix it](https://g.example/c)\n> Good"),
	github("commit_comment", `"action": "created", `+comment,
		"ada commented in acme/api\n[Commit 0123456](https://g.example/c)\n> Good"),
	github("release", `"action": "published", "release": {"name": null, "tag_name": "v1", "html_url": "https://g.example/r"}`,
		"[v1](https://g.example/r) was released in acme/api"),
	github("release", `"action": "released", "release": {"tag_name": "v1"}`, ignored),
	github("workflow_run", `"action": "completed", "workflow_run": {"name": "CI", "conclusion": "failure",
		"head_branch": "main", "display_title": "Add tea", "html_url": "https://g.example/w"}`,
		"🔴 [CI](https://g.example/w) failed on ′main′ in acme/api\n> Add tea"),
	github("workflow_run", `"action": "completed", "workflow_run": {"conclusion": "success"}`, ignored),
	github("push", `"ref": "refs/heads/gh-readonly-queue/main/pr-7-01", "created": true, "commits": [`+aCommit+`]`, ignored),
	github("push", `"ref": "refs/heads/gh-readonly-queue/main/pr-7-01", "deleted": true`, ignored),
	github("release", `"action": "published", "release": {"name": "Nightly", "tag_name": "n5"}`,
		"n5 Nightly was released in acme/api"),
	github("pull_request_review_comment", `"action": "created", "pull_request": `+issue7+`}, "comment": {"path": "a.go"}`,
		"ada commented in acme/api\n#7 Fix it ′a.go′"),
	github("deployment_status", `"action": "created", "deployment": {"environment": "live", "ref": "main", "sha": "0123456789"},
		"deployment_status": {"state": "error", "description": "No quota", "log_url": "https://g.example/l"}`,
		"🔴 [Deployment of 0123456 to live](https://g.example/l) failed on ′main′ in acme/api\n> No quota"),
	github("deployment_status", `"action": "created", "deployment_status": {"state": "success"}`, ignored),
	github("star", `"action": "created", "ref": {}, "release": 5`, ignored),

	gitlab("push", `"ref": "refs/heads/main", "before": "a1", "after": "b2", "total_commits_count": 30, "commits": [`+aCommit+`]`,
		"ada pushed [30 commits](https://g.example/api/-/compare/a1...b2) to ′main′ in acme/api"+listed+"\nand 29 more"),
	gitlab("push", `"ref": "refs/heads/a", "before": "a1", "after": "0000"`, "ada deleted the branch ′a′ in acme/api"),
	gitlab("tag_push", `"ref": "refs/tags/v1", "before": "0000", "after": "b2"`,
		"ada pushed the [tag](https://g.example/api/-/commits/b2) ′v1′ in acme/api"),
	{"X-Gitlab-Event", "Push Hook", `{"object_kind": "push", "ref": "refs/heads/a", "before": "00", "user_username": "bo",
		"project": {"path_with_namespace": "a/b"}}`, "bo pushed the branch ′a′ in a/b"},
	gitlab("merge_request", object7+`"action": "open"}`,
		"ada opened a merge request in acme/api\n[!7 Fix it](https://g.example/7)\n> Why"),
	gitlab("merge_request", object7+`"action": "merge"}`,
		"ada merged a merge request in acme/api\n[!7 Fix it](https://g.example/7)"),
	gitlab("merge_request", object7+`"action": "approval"}`,
		"ada approved a merge request in acme/api\n[!7 Fix it](https://g.example/7)"),
	gitlab("merge_request", object7+`"action": "update"}, "changes": {"draft": {"previous": true, "current": false}}`,
		"ada asked for a review of a merge request in acme/api\n[!7 Fix it](https://g.example/7)"),
	gitlab("merge_request", object7+`"action": "update"}`, ignored),
	gitlab("issue", object7+`"action": "close"}`, "ada closed an issue in acme/api"+link7),
	gitlab("note", note+`"noteable_type": "MergeRequest"}, "merge_request": {"iid": 7, "title": "Fix it"}`,
		"ada commented in acme/api\n[!7 Fix it](https://g.example/c)\n> Good"),
	gitlab("note", note+`"noteable_type": "Issue", "action": "create"}, "issue": {"iid": 7, "title": "Fix it"}`,
		"ada commented in acme/api\n[#7 Fix it](https://g.example/c)\n> Good"),
	gitlab("note", note+`"noteable_type": "Commit"}, "commit": `+aCommit,
		"ada commented in acme/api\n[Commit 0123456](https://g.example/c)\n> Good"),
	gitlab("note", note+`"action": "update"}`, ignored),
	gitlab("note", note+`"system": true}`, ignored),
	gitlab("release", `"action": "create", "name": "One", "description": "New", "url": "https://g.example/r"`,
		"[One](https://g.example/r) was released in acme/api\n> New"),
	gitlab("pipeline", `"object_attributes": {"id": 31, "status": "failed", "ref": "main", "tag": false}, "commit": `+aCommit,
		"🔴 [Pipeline 31](https://g.example/api/-/pipelines/31) failed on ′main′ in acme/api\n> Add tea (#3)"),
	gitlab("pipeline", `"object_attributes": {"id": 31, "status": "running"}`, ignored),
	gitlab("pipeline", `"object_attributes": {"id": 31, "status": "failed"}, "builds": [{"name": "unit", "status": "failed"},
		{"name": "lint", "status": "failed", "allow_failure": true}, {"name": "docs", "status": "success"}]`,
		"🔴 [Pipeline 31](https://g.example/api/-/pipelines/31) failed in acme/api\nFailed jobs: ′unit′"),
	gitlab("deployment", `"status": "failed", "environment": "live", "ref": "main", "short_sha": "01234567",
		"commit_title": "Add tea", "deployable_url": "https://g.example/j"`,
		"🔴 [Deployment of 0123456 to live](https://g.example/j) failed on ′main′ in acme/api\n> Add tea"),
	gitlab("deployment", `"status": "running"`, ignored),
	gitlab("issue", object7+`"action": "close", "confidential": true}`, "ada closed a confidential issue in acme/api"+link7),
	{"X-Gitlab-Event", "System Hook", `{"event_name": "push", "ref": "refs/heads/a", "after": "00", "user_name": "Bo",
		"project": {"path_with_namespace": "a/b"}}`, "Bo deleted the branch ′a′ in a/b"},
	gitlab("build", `"tag": false, "commit": {"id": 5}`, ignored),

	sentry("event_alert", "triggered", `"triggered_rule": "New errors", "event": `+anError+`}`, "🔴 New errors:"+errorEnd),
	sentry("event_alert", "triggered", `"event": `+anError+`, "level": "warning"}`, "🟡"+errorEnd),
	sentry("event_alert", "triggered", ``, incomplete),
	sentry("issue", "created", `"issue": `+anError+`}`, "🔴 New issue:"+errorEnd),
	sentry("issue", "resolved", `"issue": `+anError+`}`, "🟢 Resolved:"+errorEnd),
	sentry("issue", "assigned", `"issue": `+anError+`}`, ignored),
	sentry("metric_alert", "critical", metric, "🔴"+slowEnd),
	sentry("metric_alert", "warning", metric, "🟡"+slowEnd),
	sentry("metric_alert", "resolved", metric, "🟢"+slowEnd),
	sentry("issue", "created", `"issue": {"title": "KeyError", "shortId": "SHOP-1F"}`, "🔴 New issue: KeyError ′SHOP-1F′"),
	sentry("event_alert", "triggered", `"event": {"title": "KeyError", "tags": [["os", "Linux"], ["environment", "live"]],
		"url": "https://s.example/api/0/projects/acme/shop/events/e1/"}`, "🔴 KeyError ′shop′ ′live′"),
	sentry("installation", "created", ``, ignored),
	unmarked(`{"project_slug": "shop", "triggering_rules": ["All"], "culprit": "shop.pay", "url": "https://s.example/1",
		"event": {"event_id": "e1", "title": "KeyError: 'id'"}}`, "🔴 All: [KeyError: 'id'](https://s.example/1) ′shop′\n> shop.pay"),

	unmarked(`{"status": "firing", "orgId": 1, "alerts": [`+resolved+`, `+firing+`]}`, fired+"\n🟢 Resolved: CPU\n> Busy"),
	unmarked(`{"status": "resolved", "alerts": [`+resolved+`]}`, "🟢 Resolved: CPU\n> Busy"),
	unmarked(`{"status": "firing", "truncatedAlerts": 3, "externalURL": "https://f.example", "alerts": [`+repeated(firing, 6)+`]}`,
		strings.Repeat("🔴 Firing: [Disk](https://f.example/a)\nValues: ′A=95′\n", 5)+
			"and 4 more · [all alerts](https://f.example)\nIn common: ′grafana_folder=Ops host=db1′\n> 95% full"),
	unmarked(`{"status": "firing", "alerts": [
		{"labels": {"a": "x", "volume": "1"}, "annotations": {"summary": "Full", "description": ">90%"}},
		{"labels": {"a": "x", "volume": "2"}, "annotations": {"summary": "Full", "description": ">80%"}}]}`,
		"🔴 Firing: Alert ′volume=1′\n> ′>90%′\n🔴 Firing: Alert ′volume=2′\n> ′>80%′\nIn common: ′a=x′\n> Full"),
	unmarked(`{"status": "firing", "title": "[FIRING:1] Disk", "message": "Roll back first.", "groupLabels": {"alertname": "Disk"},
		"alerts": [{"valueString": "7", "panelURL": "https://f.example/p",
			"annotations": {"owner": "Ops", "runbook_url": "https://f.example/r"}}]}`,
		"🔴 Firing: Disk\n> owner: Ops\nValues: ′7′ · [dashboard](https://f.example/p) · [runbook](https://f.example/r)\n> Roll back first."),
	unmarked(`{"status": "firing", "message": "**Firing**\n\nValue: A=1\nLabels:\n - a = b\nSource: x\nCall Bo", "alerts": [{}]}`,
		"🔴 Firing: Alert\n> Call Bo"),
	unmarked(`{"status": "ok", "alerts": [{}]}`, unknown),
	unmarked(`{"message": "a"}`, unknown),
}

func (e testEvent) convert() string {
	header := http.Header{}
	header.Set(e.header, e.value)
	post, err := Convert(header, []byte(e.body))
	if err != nil {
		return err.Error()
	}
	return post.Text
}

// Each event becomes its message, or is ignored or rejected.
func TestEvents(t *testing.T) {
	for _, e := range events {
		if !json.Valid([]byte(e.body)) {
			t.Fatalf("the test's payload is invalid: %s", e.body)
		}
		if got, want := e.convert(), strings.ReplaceAll(e.want, "′", "`"); got != want {
			t.Errorf("%s: %s\n got %q\nwant %q", e.value, e.body, got, want)
		}
	}
}

// An excerpt contains only what its author wrote.
func TestExcerptSkipsQuotes(t *testing.T) {
	for _, comment := range []string{
		"> Drop it\r\n> tonight\r\n\r\nPlease wait", "Please\n  >> Drop it\nwait", ">>>\r\nDrop it\r\n>>>\r\nPlease wait",
		"<blockquote>\nDrop it</blockquote>Please wait",
	} {
		if got := excerpt(comment); got != "> Please wait" {
			t.Errorf("the excerpt of %q is %q", comment, got)
		}
	}
}

// The details contain whatever a message omits from a group of alerts, and are empty if it omits nothing.
func TestOmittedAlertsAreInTheDetails(t *testing.T) {
	long := strings.Repeat("x", maxURL) + "END"
	for alerts, isOmitted := range map[string]bool{
		repeated(firing, 4) + `, {"labels": {"alertname": "END"}}`: false,
		repeated(firing, 5) + `, {"labels": {"alertname": "END"}}`: true,
		`{"labels": {"a": "` + long + `"}}`:                        true,
		`{"annotations": {"description": "` + long + `"}}`:         true,
		`{"generatorURL": "https://f.example/` + long + `"}`:       true,
	} {
		m, _ := Convert(http.Header{}, []byte(`{"status": "firing", "alerts": [`+alerts+`]}`))
		if strings.Contains(m.Text, "END") == isOmitted || strings.Contains(m.Details, "END") != isOmitted {
			t.Errorf("%.80s gives %q with the details %q", alerts, m.Text, m.Details)
		}
	}
}

// A link leads only to an HTTP or HTTPS URL, and neither part can end it early.
func TestLinks(t *testing.T) {
	for _, c := range []struct{ label, target, want string }{
		{"[WIP] *a* @here", "https://g.example/a_(b)?c=d e", "[(WIP) *a* @here](https://g.example/a_%28b%29?c=d%20e)"},
		{"a](https://evil.example) [b", "https://g.example/ä", "[a)(https://evil.example) (b](https://g.example/%C3%A4)"},
		{"@here", "javascript:alert(1)", "`@here`"},
		{"a", "https:///", "a"},
		{"a", "https://g.example/" + strings.Repeat("x", maxURL), "a"},
		{" ", "https://g.example", "[link](https://g.example)"},
	} {
		if got := link(c.label, c.target); got != c.want {
			t.Errorf("link(%q, %q) = %q, want %q", c.label, c.target, got, c.want)
		}
	}
}

// A small max-body can cut a message inside code or a link. What was in there still mentions nobody.
func TestCutMessageMentionsNobody(t *testing.T) {
	body := `{"status": "firing", "alerts": [{"labels": {"alertname": "@here now", "a": " @here now"},
		"generatorURL": "https://f.example/a"}]}`
	post, _ := Convert(http.Header{}, []byte(body))
	for most := range len(post.Text) {
		if text := chat.EscapeMentions(post.Text, post.Literals, most, everyName); mentionsAnyone(text) {
			t.Errorf("cut to %d bytes: %q", most, text)
		}
	}
}

func everyName(string) bool { return true }

func mentionsAnyone(text string) bool {
	var signs []int
	for i, c := range text {
		if c == '@' {
			signs = append(signs, i)
		}
	}
	return chat.EscapeMentions(text, signs, math.MaxInt, everyName) != text
}

// withText replaces every string in a decoded payload, except those that select the kind of message.
func withText(value any, key, text string) any {
	switch v := value.(type) {
	case map[string]any:
		for key := range v {
			v[key] = withText(v[key], key, text)
		}
	case []any:
		for i := range v {
			v[i] = withText(v[i], key, text)
		}
	case string:
		if strings.HasSuffix(strings.ToLower(key), "url") || key == "compare" {
			return "https://g.example/" + text
		}
		if !strings.Contains(" action object_kind event_name status state conclusion noteable_type ", " "+key+" ") {
			return text
		}
	}
	return value
}

// checkInert reports a mention, style, emoji, room or control character in a message, and a link to another host.
func checkInert(t *testing.T, text, linkPrefix string) {
	isControl := func(r rune) bool { return r != '\n' && unicode.In(r, unicode.Cc, unicode.Bidi_Control) }
	if mentionsAnyone(text) || !utf8.ValidString(text) || strings.ContainsFunc(text, isControl) {
		t.Fatalf("%q mentions someone or contains invalid characters", text)
	}
	for i, line := range markup.Parse(text) {
		if line.Kind == markup.Code || (i == 0 && line.Kind != markup.Text) {
			t.Fatalf("%q: line %d is of the kind %s", text, i, line.Kind)
		}
		for _, span := range line.Spans {
			isOurLink := span.Kind == markup.Label && strings.HasPrefix(strings.ToLower(span.Target), linkPrefix)
			if span.Style != 0 || (span.Kind != markup.Text && span.Kind != markup.Code && !isOurLink) {
				t.Fatalf("%q contains %+v", text, span)
			}
		}
	}
}

// Whatever people write into any field of any event, it stays text, and the message stays short.
func FuzzTextStaysText(f *testing.F) {
	for _, text := range []string{
		"@channel <!here> @ada", "*a* _b_ ~c~ **d", "` @here", "```\n@here", "`` @here `", "[a b](https://evil.example)",
		"a](https://evil.example)", ") @here (", "https://evil.example www.evil.example", ":tada: #ops #1a", ":tada", "> a",
		"- a", "1. a", "a\n\n# b\r\n> c", "会議は~月曜~火曜に", "\x00\x1b[2J\u202e\xff", "", strings.Repeat("@a *", 2000),
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, e := range events {
			var payload any
			if err := json.Unmarshal([]byte(e.body), &payload); err != nil {
				t.Fatal(err)
			}
			body, _ := json.Marshal(withText(payload, "", text))
			e.body = string(body)
			got := e.convert()
			checkInert(t, got, "https://g.example/")
			if strings.Count(got, "\n") > max(strings.Count(e.want, "\n"), 1) || len(got) > chat.DefaultSettings().MaxBody {
				t.Fatalf("%s gave the long message %q", e.value, got)
			}
		}
	})
}

// Any JSON object with any service's header gives an error or a message that is only text and links.
func FuzzConvert(f *testing.F) {
	for _, e := range events {
		f.Add(fmt.Sprint(e.header, ":", e.value), e.body)
	}
	f.Fuzz(func(t *testing.T, header, body string) {
		name, value, _ := strings.Cut(header, ":")
		text := testEvent{header: name, value: value, body: body}.convert()
		if text == "" {
			t.Fatal("the message is empty")
		}
		checkInert(t, text, "http")
	})
}
