package status

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// sharedTexts groups servers by a text that applies to them, so that terminal output shows each text once instead of
// once per server.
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

// print prints one line per text. format receives the server names, followed by the text.
func (list sharedTexts) print(w io.Writer, format string) {
	for _, t := range list {
		fmt.Fprintf(w, format, strings.Join(t.servers, ", "), t.text)
	}
}
