package hookformat

// This file follows https://docs.gitlab.com/user/project/integrations/webhook_events/.

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"
)

type gitlabEvent struct {
	Kind       string `json:"object_kind"`
	SystemKind string `json:"event_name"` // a system hook's pushes may have only this
	User       struct{ Username string }
	Project    struct {
		Path string `json:"path_with_namespace"`
		URL  string `json:"web_url"`
	}
	Object  gitlabObject `json:"object_attributes"`
	Changes struct{ Draft struct{ Previous bool } }

	// The fields of a push.
	Ref, Before, After string
	Commits            []commit
	Total              int    `json:"total_commits_count"`
	Pusher             string `json:"user_username"`
	PusherName         string `json:"user_name"`

	// The fields of a release.
	Action, Name, Tag, Description, URL string

	// The fields of a deployment, which also has Ref.
	Status, Environment string
	JobURL              string `json:"deployable_url"`
	CommitID            string `json:"short_sha"`
	CommitTitle         string `json:"commit_title"`

	// The jobs of a pipeline.
	Builds []struct {
		Name, Status string
		MayFail      bool `json:"allow_failure"`
	}

	// The subject of a comment. A pipeline also has a commit.
	MergeRequest   gitlabObject `json:"merge_request"`
	Issue, Snippet gitlabObject
	Commit         commit
}

// gitlabObject is a merge request, issue, comment, snippet or pipeline.
type gitlabObject struct {
	ID, IID                               int64
	Action, Title, Description, Note, URL string
	Status, Ref                           string
	Draft, System, Confidential           bool
	CommentOn                             string `json:"noteable_type"`
}

// label returns a reference such as "!7 Title". GitLab's prefix is ! for merge requests and # for issues.
func (o gitlabObject) label(prefix string) string {
	return fmt.Sprintf("%s%d %s", prefix, o.IID, o.Title)
}

// GitLab sends "approved" for the last required approval, and "approval" for the others.
var gitlabVerbs = map[string]string{"open": "opened", "close": "closed", "reopen": "reopened", "merge": "merged",
	"approved": "approved", "approval": "approved"}

func (e gitlabEvent) describe() (string, error) {
	a := activity{cmp.Or(e.User.Username, e.Pusher, e.PusherName), e.Project.Path}
	o := e.Object
	verb := gitlabVerbs[o.Action]
	switch cmp.Or(e.Kind, e.SystemKind) {
	case "push", "tag_push":
		return a.push(e.push())
	case "merge_request":
		noun := "a merge request"
		if o.Draft {
			noun = "a draft merge request"
		} else if o.Action == "update" && e.Changes.Draft.Previous {
			verb = "asked for a review of"
		}
		return a.change(verb, noun, link(o.label("!"), o.URL), o.Description)
	case "issue", "work_item":
		a.repository = cmp.Or(a.repository, "a group") // an epic has no project
		noun := "an issue"
		if o.Confidential {
			noun = "a confidential issue"
		}
		return a.change(verb, noun, link(o.label("#"), o.URL), o.Description)
	case "note":
		if !o.System && o.Action != "update" { // comments have no action before GitLab 16.11
			return a.message("commented", link(e.commentSubject(), cmp.Or(o.URL, e.Project.URL)), excerpt(o.Note))
		}
	case "release":
		if e.Action == "create" {
			return a.release(e.Name, e.Tag, e.URL, e.Description)
		}
	case "pipeline":
		if o.Status == "failed" {
			target := cmp.Or(o.URL, fmt.Sprintf("%s/-/pipelines/%d", e.Project.URL, o.ID))
			return a.failure(link(fmt.Sprint("Pipeline ", o.ID), target), o.Ref, e.Commit.Message, e.failedJobs())
		}
	case "deployment":
		if e.Status == "failed" {
			target := cmp.Or(e.JobURL, e.Project.URL+"/-/environments")
			return a.failedDeployment(e.Environment, target, e.Ref, e.CommitID, e.CommitTitle)
		}
	}
	return "", ErrIgnored
}

func (e gitlabEvent) failedJobs() string {
	var names []string
	for _, job := range e.Builds {
		if job.Status == "failed" && !job.MayFail {
			names = append(names, code(job.Name))
		}
	}
	total := len(names)
	shown := min(total, maxItems)
	return prefixed("Failed jobs:", words(words(names[:shown]...), andMore(total, shown)))
}

func (e gitlabEvent) push() push {
	isAbsent := func(id string) bool { return id != "" && strings.Trim(id, "0") == "" }
	p := push{ref: e.Ref, isCreated: isAbsent(e.Before), isDeleted: isAbsent(e.After), commits: e.Commits, total: e.Total}
	p.url = e.Project.URL + "/-/compare/" + url.PathEscape(e.Before) + "..." + url.PathEscape(e.After)
	if p.isCreated {
		p.url = e.Project.URL + "/-/commits/" + url.PathEscape(e.After)
	}
	return p
}

func (e gitlabEvent) commentSubject() string {
	switch e.Object.CommentOn {
	case "MergeRequest":
		return e.MergeRequest.label("!")
	case "Issue":
		return e.Issue.label("#")
	case "Commit":
		return "Commit " + e.Commit.shortID()
	}
	return cmp.Or(e.Snippet.Title, "Comment")
}
