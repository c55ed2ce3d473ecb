package report

import "strings"

// A plan whose note has several lines is a playground lesson. The note then consists of a title, a text, and optionally
// a line that begins with "Conclusion: ".

const (
	conclusionPrefix = "Conclusion: "
	changedText      = "This run was changed, so the text that came with it is left out: it may not be true any more."
)

// pageLesson is the parsed note of a plan.
type pageLesson struct {
	Title      string   `json:"title"` // empty if the plan is not a lesson
	Text       []string `json:"text"`
	Conclusion string   `json:"conclusion"`
	Changed    bool     `json:"changed"`
}

// NoteForEditedPlan returns the note for a plan that was edited. A lesson keeps only its title, because its text
// describes a different run.
func NoteForEditedPlan(note string) string {
	if title := lessonOf(note).Title; title != "" {
		return title + "\n" + changedText
	}
	return note
}

func lessonOf(note string) pageLesson {
	title, text, isLesson := strings.Cut(strings.TrimSpace(note), "\n")
	l := pageLesson{Text: []string{}, Changed: text == changedText}
	if !isLesson {
		return l
	}
	l.Title = strings.TrimSpace(title)
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if conclusion, ok := strings.CutPrefix(line, conclusionPrefix); ok {
			l.Conclusion = conclusion
		} else {
			l.Text = append(l.Text, line)
		}
	}
	return l
}
