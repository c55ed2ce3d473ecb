package hookformat

// This file follows https://docs.github.com/en/webhooks/webhook-events-and-payloads.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

type githubEvent struct {
	Action       string
	Sender       struct{ Login string }
	Organization struct{ Login string }
	Repository   struct {
		FullName string `json:"full_name"`
		URL      string `json:"html_url"`
	}

	// The fields of a push.
	Ref, Compare             string
	Created, Deleted, Forced bool
	Commits                  []commit

	PullRequest githubIssue `json:"pull_request"`
	Issue       githubIssue
	Review      githubComment
	Comment     githubComment
	Release     struct {
		Name, Body string
		Tag        string `json:"tag_name"`
		URL        string `json:"html_url"`
	}
	Run struct {
		Name, Conclusion string
		Title            string `json:"display_title"`
		Branch           string `json:"head_branch"`
		URL              string `json:"html_url"`
	} `json:"workflow_run"`
	Deployment struct{ Environment, Ref, SHA, Description string }
	Status     struct {
		State, Description string
		LogURL             string `json:"log_url"`
		TargetURL          string `json:"target_url"`
	} `json:"deployment_status"`
}

// githubIssue is an issue or a pull request.
type githubIssue struct {
	Number        int64
	Title, Body   string
	Draft, Merged bool
	URL           string `json:"html_url"`
}

func (i githubIssue) label() string { return fmt.Sprintf("#%d %s", i.Number, i.Title) }

// githubComment is a comment or a review.
type githubComment struct {
	Body, State string
	Path        string // the file that a comment on a line is about
	CommitID    string `json:"commit_id"`
	URL         string `json:"html_url"`
}

var (
	githubVerbs = map[string]string{"opened": "opened", "closed": "closed", "reopened": "reopened",
		"ready_for_review": "asked for a review of"}
	githubReviewVerbs = map[string]string{"approved": "approved", "changes_requested": "requested changes to",
		"commented": "reviewed"}
	githubFailures = []string{"failure", "timed_out", "startup_failure"}
)

// mergeQueuePrefix starts the name of the temporary branch that a merge queue creates for each attempt.
const mergeQueuePrefix = "gh-readonly-queue/"

func (e githubEvent) describe(event string) (string, error) {
	a := activity{e.Sender.Login, e.Repository.FullName}
	switch event {
	case "ping":
		return words("GitHub is connected to", cmp.Or(plain(a.repository), plain(e.Organization.Login), "this room")), nil
	case "push":
		if strings.HasPrefix(e.Ref, "refs/heads/"+mergeQueuePrefix) {
			return "", ErrIgnored
		}
		return a.push(push{ref: e.Ref, url: e.Compare, isCreated: e.Created, isDeleted: e.Deleted, isForced: e.Forced,
			commits: e.Commits})
	case "pull_request":
		return e.describeChange(a, "a pull request", e.PullRequest)
	case "issues":
		return e.describeChange(a, "an issue", e.Issue)
	}
	switch event + "." + e.Action {
	case "pull_request_review.submitted":
		verb := githubReviewVerbs[strings.ToLower(e.Review.State)]
		// GitHub wraps each comment on a line in an empty review, and sends the comment as an event too.
		if verb == "" || (verb == "reviewed" && e.Review.Body == "") {
			return "", ErrIgnored
		}
		return a.message(verb+" a pull request", link(e.PullRequest.label(), e.Review.URL), excerpt(e.Review.Body))
	case "issue_comment.created":
		return e.describeComment(a, e.Issue.label())
	case "pull_request_review_comment.created":
		return e.describeComment(a, e.PullRequest.label())
	case "commit_comment.created":
		return e.describeComment(a, "Commit "+commit{ID: e.Comment.CommitID}.shortID())
	case "release.published":
		return a.release(e.Release.Name, e.Release.Tag, e.Release.URL, e.Release.Body)
	case "workflow_run.completed":
		if slices.Contains(githubFailures, e.Run.Conclusion) {
			return a.failure(link(cmp.Or(e.Run.Name, "A workflow"), e.Run.URL), e.Run.Branch, e.Run.Title)
		}
	case "deployment_status.created":
		if s := e.Status; s.State == "failure" || s.State == "error" {
			d := e.Deployment
			url := cmp.Or(s.LogURL, s.TargetURL, e.Run.URL, e.Repository.URL+"/deployments")
			return a.failedDeployment(d.Environment, url, d.Ref, d.SHA, cmp.Or(s.Description, d.Description, e.Run.Title))
		}
	}
	return "", ErrIgnored
}

func (e githubEvent) describeChange(a activity, noun string, subject githubIssue) (string, error) {
	verb := githubVerbs[e.Action]
	if verb == "closed" && subject.Merged {
		verb = "merged"
	}
	if subject.Draft {
		noun = "a draft pull request"
	}
	return a.change(verb, noun, link(subject.label(), subject.URL), subject.Body)
}

func (e githubEvent) describeComment(a activity, subject string) (string, error) {
	return a.message("commented", words(link(subject, e.Comment.URL), code(e.Comment.Path)), excerpt(e.Comment.Body))
}
