package tui

import (
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"parley/cmd/parley/internal/attention"
	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/linemode"
	"parley/cmd/parley/internal/render"
)

// model is the state of the screen. Update first takes a message, and then calls settle, which asks for whatever is
// missing. So no handler has to remember to load, lay out or mark anything.
type model struct {
	backend backend
	paint   render.Painter
	ruler   ruler
	keys    keymap
	now     time.Time // of the last tick
	cmds    []tea.Cmd // of this Update
	history int       // counts restores. An answer from an earlier history is dropped

	width, height int
	layout        layout
	listHidden    bool
	presence      attention.Presence

	list   conversationList
	people people
	first  string  // the conversation that was named on the command line, or else was open last time
	main   *pane   // never nil. Its conversation has no name until one is open
	thread *pane   // nil, or a thread of main's conversation
	active *pane   // main or thread: the one that gets the keys
	recent []*pane // of conversations, the last visited first. They follow the feed

	drafts     map[place]*draft
	draftRoots map[*conversation][]uint64 // the threads among the places of drafts
	saving     saving
	outgoing   []*outgoing
	changes    []*change
	completion completion
	userGroups cluster.UserGroups
	typists    []typist
	typedAt    time.Time // when the others were last told that this account types
	marks      readMarks
	forwards   forwards
	later      later

	dialogs []*dialog // the last one is shown, and gets the keys
	output  output
	hits    *hits // nil until one is opened
	state   linemode.State

	printedMessages []event.MessageID // whose texts output has
	previewedAt     time.Time         // see refreshPreview
}

// tick comes once a second.
type tick time.Time

// answer carries the result of a request back to the model's goroutine.
type answer func()

func newModel(b backend, me, first string, now time.Time) *model {
	m := &model{backend: b, first: first, now: now, drafts: map[place]*draft{}}
	m.keys = defaultKeys()
	m.draftRoots = map[*conversation][]uint64{}
	m.paint = newPainter(func(string) string { return "" })
	m.paint.Me = me
	m.main = &pane{place: place{in: &conversation{}}}
	m.active = m.main
	m.list.stale = stale{all: true, choices: true}
	m.people.known = map[string]person{}
	m.later = later{zone: func() (*time.Location, error) { return m.now.Location(), nil }, onFault: map[string]func(){}}
	m.presence.NoteInput(now)
	return m
}

// ask makes a request on another goroutine, which must not touch the model. then runs in a later Update.
func ask[T any](m *model, request func() (T, error), then func(T, error)) {
	history := m.history
	m.cmds = append(m.cmds, func() tea.Msg {
		result, err := request()
		return answer(func() {
			if m.history == history {
				then(result, err)
			}
		})
	})
}

// do is ask for a command. Its outcome matters also after a restore.
func (m *model) do(request func() error, then func(error)) {
	m.cmds = append(m.cmds, func() tea.Msg {
		err := request()
		return answer(func() { then(err) })
	})
}

func (m *model) Init() tea.Cmd { return nil }

func (m *model) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	m.cmds = nil
	m.fromTerminal(msg)
	m.followOriginals(msg)
	m.fromBackend(msg)
	m.settle()
	return m, tea.Batch(m.cmds...)
}

func (m *model) fromTerminal(msg tea.Msg) {
	switch msg.(type) {
	case tea.KeyPressMsg, tea.PasteMsg, tea.MouseClickMsg, tea.MouseWheelMsg, tea.FocusMsg:
		m.personActs()
	}
	switch msg := msg.(type) {
	case tea.WindowSizeMsg:
		m.width, m.height = msg.Width, msg.Height
	case tea.ModeReportMsg:
		// Bubble Tea turns the mode on after the same answers.
		if msg.Mode == ansi.ModeUnicodeCore && (msg.Value.IsSet() || msg.Value == ansi.ModeReset) {
			m.ruler = ruler{ansi.GraphemeWidth}
		}
	case tea.FocusMsg:
		m.presence.Blurred = false
	case tea.BlurMsg:
		m.presence.Blurred = true
	case tea.KeyPressMsg:
		m.press(msg)
	case tea.PasteMsg:
		m.paste(msg.Content)
	case tea.MouseClickMsg:
		m.click(msg.Mouse())
	case tea.MouseWheelMsg:
		m.wheel(msg.Mouse())
	}
}

func (m *model) fromBackend(msg tea.Msg) {
	switch msg := msg.(type) {
	case answer:
		msg()
	case tick:
		m.tick(time.Time(msg))
	case linemode.Received:
		m.received(msg)
	case linemode.Sending:
		m.outgoing = append(m.outgoing, &outgoing{id: msg.ID, Send: msg.Send})
	case linemode.Answered:
		m.answered(msg)
	case linemode.Printed:
		m.printed(msg)
		m.noteQuoted(msg.Quoted)
		m.leaveClosed(msg)
		m.laterEnded(msg)
	case linemode.State:
		m.state = msg
		if m.startsOffline() && m.main.in.Name == "" && m.dialog() == nil {
			m.openFirst()
		}
	case cluster.UserGroups:
		m.userGroups = msg
	case linemode.Alert:
		m.cmds = append(m.cmds, tea.Raw(string(msg)))
	case linemode.Attached:
		m.loadDirectory(func() {})
		m.reloadAll()
	case linemode.Restored:
		m.restored()
	}
}

func (m *model) tick(now time.Time) {
	m.now = now
	m.saving.due = true
	m.list.requests.begun = 0
	m.list.factRequests.begun = 0
	m.people.requests.begun = 0
	m.marks.requests.begun = 0
	m.refreshPreview()
	m.typists = slices.DeleteFunc(m.typists, func(t typist) bool { return now.After(t.until) })
	if m.output.brief && now.Sub(m.output.since) > briefLasts {
		m.output = output{}
	}
}

func (m *model) settle() {
	if len(m.output.lines) == 0 {
		m.printedMessages = nil
	}
	m.recount()
	m.arrange()
	for _, p := range m.layout.panes {
		m.layOutRows(p)
		m.load(p)
		m.noteShown(p)
	}
	m.loadOriginals()
	m.sendMarks()
	m.refreshList()
	m.refreshFacts()
	m.refreshPeople()
	m.suggest()
	m.save()
}

// throttle lets one request run at a time, and only a few in a second, however busy the rooms are.
type throttle struct {
	running bool
	begun   int // since the last tick
}

const requestsPerTick = 5

func (t *throttle) begin() bool {
	if t.running || t.begun >= requestsPerTick {
		return false
	}
	t.running = true
	t.begun++
	return true
}

// leave asks first if something would be lost.
func (m *model) leave() {
	quit := func() { m.cmds = append(m.cmds, tea.Quit) }
	switch drafts := m.unsaved(); {
	case m.state.Transfer:
		m.confirm("A file transfer is in progress. Quit anyway?", quit)
	case m.mayLoseChanges():
		m.confirm("Pending changes or commands may be lost. Quit anyway?", quit)
	case drafts > 0:
		m.confirm("Quit and discard "+format.Count(drafts, "draft")+"?", quit)
	default:
		quit()
	}
}
