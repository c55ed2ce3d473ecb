package hookformat

// This file contains the messages that GitHub and GitLab have in common.

import (
	"cmp"
	"fmt"
	"strings"
)

// activity is who did something, and in which repository.
type activity struct{ actor, repository string }

// message returns a headline such as "ada opened an issue in acme/api", followed by the lines in details.
func (a activity) message(action string, details ...string) (string, error) {
	return a.report(words(cmp.Or(plain(a.actor), "Someone"), action), details...)
}

func (a activity) report(headline string, details ...string) (string, error) {
	if plain(a.repository) == "" {
		return "", ErrIncomplete
	}
	return lines(words(headline, "in", plain(a.repository)), lines(details...)), nil
}

// failure reports a failed workflow run, pipeline or deployment.
func (a activity) failure(run, branch, title string, details ...string) (string, error) {
	headline := words(red, run, "failed")
	return a.report(words(headline, prefixed("on", code(branch))), quote(firstLine(title), maxText), lines(details...))
}

func (a activity) failedDeployment(environment, url, ref, commitID, title string) (string, error) {
	run := link(words("Deployment", prefixed("of", commit{ID: commitID}.shortID()), prefixed("to", environment)), url)
	if ref == commitID {
		ref = ""
	}
	return a.failure(run, ref, title)
}

// change reports that an issue or a pull request was opened, closed and so on. Only a new one is quoted. An empty
// verb means that the change is not posted.
func (a activity) change(verb, noun, subject, description string) (string, error) {
	if verb == "" {
		return "", ErrIgnored
	}
	if verb != "opened" {
		description = ""
	}
	return a.message(words(verb, noun), subject, excerpt(description))
}

// release omits the actor, because GitLab doesn't send one.
func (a activity) release(name, tag, url, notes string) (string, error) {
	if !strings.Contains(name, tag) {
		name = words(tag, name)
	}
	return a.report(words(link(name, url), "was released"), excerpt(notes))
}

// push is a change to a branch or tag.
type push struct {
	ref, url                       string
	isCreated, isDeleted, isForced bool
	commits                        []commit // oldest first, and possibly only some
	total                          int
}

type commit struct{ ID, Message string }

func (c commit) shortID() string { return fmt.Sprintf("%.7s", c.ID) }

func (a activity) push(p push) (string, error) {
	kind := "branch"
	name, isTag := strings.CutPrefix(p.ref, "refs/tags/")
	if isTag {
		kind = "tag"
	}
	name = code(strings.TrimPrefix(name, "refs/heads/"))
	verb := "pushed"
	if p.isForced {
		verb = "force-pushed"
	}
	total := max(p.total, len(p.commits))
	switch {
	case p.isDeleted:
		return a.message(words("deleted the", kind, name))
	case isTag, p.isCreated && total == 0:
		return a.message(words(verb, "the", link(kind, p.url), name))
	}
	count := fmt.Sprint(total, " commits")
	switch total {
	case 0:
		count = "a change"
	case 1:
		count = "1 commit"
	}
	var list []string
	for _, c := range p.commits[max(len(p.commits)-maxItems, 0):] {
		list = append(list, words("-", code(c.shortID()), plain(firstLine(c.Message))))
	}
	return a.message(words(verb, link(count, p.url), "to", name), lines(list...), andMore(total, len(list)))
}
