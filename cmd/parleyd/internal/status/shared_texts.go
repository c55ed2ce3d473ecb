package status

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// sharedTexts has each text once, with the servers that it is true of. A terminal gets these in place of
// a line for each server.
type sharedTexts []sharedText

type sharedText struct {
	text    string
	servers []string
}

func (list *sharedTexts) add(server, text string) {
	i := slices.IndexFunc(*list, func(t sharedText) bool { return t.text == text })
	if i < 0 {
		i = len(*list)
		*list = append(*list, sharedText{text: text})
	}
	(*list)[i].servers = append((*list)[i].servers, server)
}

// print gives format the servers, and then the text.
func (list sharedTexts) print(w io.Writer, format string) {
	for _, t := range list {
		fmt.Fprintf(w, format, strings.Join(t.servers, ", "), t.text)
	}
}
