package released

// How the story is written. A chapter is a text with one step on each line, and a line that is indented further
// continues a step.
//
// A command is written as a reading is, and may have quotes and standard input:
//
//	ada room topic: ops 'deploys and alarms'
//	bob send: ada --lines < lines.txt
//	bob room join: nowhere => 67
//
// A request begins with the variable that has its token, or with "anybody". A method of the Web API takes JSON or a
// form, and must succeed unless the step ends with its error. Any other request must get the status 200, or the one at
// the end:
//
//	echo chat.postMessage: {"channel":"ops","text":"hello"}
//	echo conversations.info: channel=nowhere => channel_not_found
//	anybody POST: $HOOK {} => 400
//	echo Socket: TEXT           the socket's frames, up to the one that has TEXT
//
// Other lines prepare a step, and are not compared:
//
//	! serve n1                  an action: see storyRun.act
//	since 0.3                   what follows is for that release and later ones; a new command names the next
//	today after 0.4             what follows is for today's programs alone, when they are compared with that release
//
// $NAME is a variable. $N1 to $N4 and $PAGE are free addresses, $TOMORROW is a time ahead in seconds since 1970, and
// the action "keep" sets others.

import (
	"regexp"
	"slices"
	"strings"
)

// A chapter runs on a new cluster. Its files are storyFiles.
type chapter struct {
	name  string
	since string // the first release for which it has anything to say
	text  string
}

type storyStep struct {
	number    int
	line      reading // or an action, with its "!"
	since     string
	onlyToday bool // and only in the comparison with the release since
}

func (s storyStep) isAction() bool { return strings.HasPrefix(string(s.line), "!") }

func (s storyStep) isCompared() bool { return !s.isAction() && !s.onlyToday }

var continuedLine = regexp.MustCompile(`\n\t\t+`)

func (c chapter) steps() (steps []storyStep) {
	next := storyStep{since: c.since}
	for line := range strings.Lines(continuedLine.ReplaceAllString(c.text, " ")) {
		line = strings.TrimSpace(line)
		switch {
		case line == "" || strings.HasPrefix(line, "//"):
		case strings.HasPrefix(line, "since "):
			next = storyStep{since: strings.TrimPrefix(line, "since ")}
		case strings.HasPrefix(line, "today after "):
			next = storyStep{since: strings.TrimPrefix(line, "today after "), onlyToday: true}
		default:
			next.number = len(steps) + 1
			next.line = reading(line)
			steps = append(steps, next)
		}
	}
	return steps
}

// nextRelease is the name of the steps that no release has yet.
const nextRelease = "0.9"

// stepsOf returns the steps for the comparison with a release.
func (c chapter) stepsOf(release string) []storyStep {
	names := append(releaseNames(), nextRelease)
	known := names[:slices.Index(names, release)+1]
	if !slices.Contains(known, c.since) {
		return nil
	}
	return slices.DeleteFunc(c.steps(), func(s storyStep) bool {
		return !slices.Contains(known, s.since) || (s.onlyToday && s.since != release)
	})
}

// comparedLines returns the commands and requests among some steps of each chapter.
func comparedLines(steps func(chapter) []storyStep) (list []reading) {
	for _, c := range story {
		for _, s := range steps(c) {
			if s.isCompared() {
				list = append(list, s.line)
			}
		}
	}
	return list
}

// isRequest reports whether it goes over HTTP. No command of the programs has a dot or a capital.
func (r reading) isRequest() bool {
	_, command, _, _ := r.split()
	return r.callsMethod() || command != strings.ToLower(command)
}

func (r reading) callsMethod() bool {
	_, command, _, _ := r.split()
	return strings.Contains(command, ".")
}

var quotedOrBare = regexp.MustCompile(`'[^']*'|\S+`)

func wordsOfStep(text string) (words []string) {
	for _, word := range quotedOrBare.FindAllString(text, -1) {
		words = append(words, strings.Trim(word, "'"))
	}
	return words
}
