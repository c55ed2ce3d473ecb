package tui

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/event"
	"parley/internal/terminal/safe"
	"parley/internal/testing/tier"
)

var seeds = flag.Int("seeds", 4, "how many sessions TestAnySession plays outside the plain tier")

// With any keys, events, sizes and order of answers, nothing panics, each line has the terminal's width, no text goes
// to another place than it was typed in, and in the end each pane has the history's messages.
func TestAnySession(t *testing.T) {
	tier.Again(t, "slow")
	for seed := range tier.Sample(t, 1, *seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := session{sampleTeam(t), rand.New(rand.NewPCG(uint64(seed), 0)), map[rune]chat.Send{}}
			s.chatter(ops, 400)
			s.scheduled = []chat.Scheduled{
				{ID: 1, Kind: chat.Reminder, State: chat.Held, To: "#general", Body: s.text()},
			}
			s.start(100, 24)
			if seed%4 == 3 {
				s.update(tea.ModeReportMsg{Mode: ansi.ModeUnicodeCore, Value: ansi.ModeReset})
			}
			for range 400 {
				s.step()
				s.checkScreen()
			}
			s.down = false
			s.commit()
			s.tell(tea.WindowSizeMsg{Width: 120, Height: 30})
			s.checkSent()
			s.checkPanes()
		})
	}
}

type session struct {
	*team
	*rand.Rand
	typedIn map[rune]chat.Send // each of these characters is typed once
}

var (
	anyKeys = strings.Fields(`enter enter enter enter esc esc esc tab up up up down left backspace pgup pgdown end f1
		alt+up alt+down ^k ^n ^f ^g ^t ^o ^x ^j ^c ^y ^w ^r ^e ^d ^s ^p ^_ ^u alt+w alt+n alt+p alt+u alt+l alt+o
		alt+e alt+r alt+a y + q @b \`)
	anyTexts = []string{hostile, "❤️ ", "👩‍👧", "🇨🇭", "1️⃣", "👍🏽", "東京", "e\u0301", "\u0301",
		"\u200d", "\t", "\n", "\n> ",
		"```", "*bold words* ", "https://example.com/" + strings.Repeat("x", 50), "some words "}
)

func (s session) text() (text string) {
	for range 1 + s.IntN(6) {
		text += anyTexts[s.IntN(len(anyTexts))]
	}
	return text
}

func (s session) step() {
	at := tea.Mouse{X: s.IntN(s.m.width + 1), Y: s.IntN(s.m.height + 1), Button: tea.MouseLeft}
	switch n := s.IntN(100); {
	case n < 45:
		s.update(keyOf(anyKeys[s.IntN(len(anyKeys))]))
	case n < 60:
		s.typeMarker()
	case n < 63:
		s.update(tea.PasteMsg{Content: s.text()})
	case n < 70:
		s.update(tea.MouseClickMsg(at))
	case n < 73:
		at.Button = tea.MouseWheelUp + tea.MouseButton(s.IntN(2))
		s.update(tea.MouseWheelMsg(at))
	case n < 77:
		s.update(tea.WindowSizeMsg{Width: s.IntN(140), Height: s.IntN(36)})
	default:
		s.happen()
	}
	for len(s.requests) > 0 && s.IntN(2) == 0 {
		s.answers = append(s.answers, take(&s.requests, s.IntN(len(s.requests)))())
	}
	for len(s.feed) > 0 && s.IntN(4) > 0 {
		s.update(take(&s.feed, 0))
	}
	for len(s.answers) > 0 && s.IntN(3) == 0 {
		s.update(take(&s.answers, s.IntN(len(s.answers))))
	}
}

func (s session) typeMarker() {
	if s.m.dialog() == nil {
		marker := '一' + 0x100 + rune(len(s.typedIn))
		s.typedIn[marker] = chat.Send{To: s.m.active.in.Name, ReplyTo: s.m.active.root}
		s.update(keyOf(string(marker)))
	}
}

// happen does something that is not the person's doing.
func (s session) happen() {
	id := chat.ConversationID(1 + s.IntN(3))
	switch s.IntN(10) {
	case 0:
		s.post(id, "cy", event.Event{Body: s.text(), DisplayName: s.text(), Mention: true})
	case 1:
		s.post(id, "cy", event.Event{Body: s.text(), ReplyTo: 1, Placement: chat.InThread, Mention: true})
	case 2, 3:
		s.edit(id, s.room(id).Last, s.text())
	case 4: // a long queue leaves messages out
		s.chatter(id, 3)
		s.feed = slices.Delete(s.feed, len(s.feed)-3, len(s.feed)-1)
	case 5:
		s.commit()
	case 6:
		s.down = s.IntN(4) == 0
	case 7:
		news := []tea.Msg{tea.BlurMsg{}, tea.FocusMsg{}, linemode.Attached{}, linemode.ClusterRestored{},
			linemode.CommandOutput{Lines: []string{safe.Text(s.text())}},
			linemode.CommandOutput{Prompt: "Password: ", Secret: true}}
		s.update(news[s.IntN(len(news))])
	default:
		s.update(tick(s.m.now.Add(time.Second)))
	}
}

var styles = regexp.MustCompile(`\x1b\[(?:(?:[0-479]|3[1-6]);?)*m|\x1b]8;(?:;|id=\w+;https://[!-~]+)\a`)

func (s session) checkScreen() {
	v := s.m.View()
	s.closesItsLinks(v.Content)
	lines := strings.Split(styles.ReplaceAllString(v.Content, ""), "\n")
	if len(lines) != s.m.height && !s.m.isTooSmall() {
		s.Fatalf("%d lines in a terminal of %d", len(lines), s.m.height)
	}
	for _, line := range lines {
		// A terminal that has not said how it measures may do it either way.
		for _, width := range []int{s.m.ruler.method.StringWidth(line), ansi.StringWidth(line)} {
			if width > s.m.width || (width < s.m.width && !s.m.isTooSmall()) {
				s.Fatalf("%d columns in a terminal of %d: %+q", width, s.m.width, line)
			}
		}
		if strings.ContainsFunc(line, func(r rune) bool { return !safe.Harmless(r) }) {
			s.Fatalf("the terminal would obey %q", line)
		}
	}
	if c := v.Cursor; c != nil && (c.X >= s.m.width || c.Y >= s.m.height) {
		s.Fatalf("the cursor is outside, at %v", c.Position)
	}
}

func (s session) checkSent() {
	for _, c := range s.sent {
		got := chat.Send{To: c.To}
		if c.Placement == chat.InThread {
			got.ReplyTo = c.ReplyTo
		}
		for _, r := range c.Body {
			if want, isMarker := s.typedIn[r]; isMarker && got != want {
				s.Fatalf("%c was typed for %+v, and sent as %+v", r, want, c)
			}
		}
	}
}

func (s session) checkPanes() {
	for _, p := range s.m.layout.panes {
		var got, want []string
		after := uint64(0)
		if p.hasOlder {
			after = p.messages[0].Seq - 1
		}
		for _, msg := range p.messages {
			if msg.Seq != p.root {
				got = append(got, fmt.Sprint(msg.Seq, msg.Body))
			}
		}
		r := s.room(p.in.ID)
		for _, e := range r.history(p.root, after, p.loadedThrough+1) {
			want = append(want, fmt.Sprint(e.Seq, e.Body))
		}
		if !p.loaded || !slices.Equal(got, want) || (p.top.seq == 0 && p.loadedThrough != r.Last) {
			s.Fatalf("%s, thread %d, through %d of %d:\ngot  %q\nwant %q", r.Name, p.root, p.loadedThrough, r.Last, got, want)
		}
	}
}
