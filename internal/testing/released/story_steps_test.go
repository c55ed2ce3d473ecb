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
//
// $NAME is a variable. $N1 to $N4 and $PAGE are free addresses, $DIR is the working directory, $TOMORROW is a time
// ahead in seconds since 1970, and the action "keep" sets others.

import (
	"regexp"
	"slices"
	"strings"
)

// A chapter runs on a new cluster. Its files are storyFiles.
type chapter struct{ name, text string }

var continuedLine = regexp.MustCompile(`\n\t\t+`)

// steps returns the chapter's commands, requests and actions.
func (c chapter) steps() (steps []reading) {
	for line := range strings.Lines(continuedLine.ReplaceAllString(c.text, " ")) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "//") {
			steps = append(steps, reading(line))
		}
	}
	return steps
}

// comparedLines returns the commands and requests of all chapters.
func comparedLines() (list []reading) {
	for _, c := range story {
		list = append(list, slices.DeleteFunc(c.steps(), reading.isAction)...)
	}
	return list
}

func (r reading) isAction() bool { return strings.HasPrefix(string(r), "!") }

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
