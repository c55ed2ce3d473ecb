package tui

import (
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"parley/cmd/parley/internal/linemode"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/render"
)

// model is the UI's state. Update first handles a Bubble Tea message and then calls reconcile, which requests whatever
// is missing. Handlers therefore never need to load, lay out or mark anything themselves.
type model struct {
	backend      backend
	paint        render.Painter
	ruler        textMeasurer
	keys         keymap
	now          time.Time // time of the last tick
	cmds         []tea.Cmd // commands returned by the current Update
	restoreEpoch int       // counts restores; responses from an earlier epoch are dropped

	width, height int
	layout        layout
	listHidden    bool
	presence      attention.Presence

	list        conversationList
	peopleCache peopleCache
	// initialName is the conversation named on the command line, or else the one that was open in the last run.
	initialName string
	main        *pane   // never nil; its conversation has no name until one is opened
	thread      *pane   // nil, or a thread of main's conversation
	active      *pane   // the focused pane: main or thread
	recentPanes []*pane // conversation panes kept up to date, most recently visited first

	drafts            map[place]*draft
	draftRoots        map[*conversation][]uint64 // thread roots that have an entry in drafts
	saving            saveState
	outgoing          []*outgoingMessage
	pendingChanges    []*pendingChange
	completion        completion
	userGroups        cluster.UserGroups
	typists           []typist
	typingAnnouncedAt time.Time // when the last typing indicator was sent
	marks             readMarks
	forwards          linkedMessageCache
	scheduling        scheduledState
	privateItems      []*privateItem

	dialogs []*dialog // a stack; the last dialog is shown and has focus
	output  output
	// fieldPrompt is the dialog for a field of a form, until the next prompt or the end of the command. It may be nil.
	fieldPrompt *dialog
	// lastResults is the search or message list from which the user last opened a result. It is nil until then.
	lastResults *resultList
	state       linemode.State

	printedMessages []event.MessageID // messages whose text appears in output
	// previewedAt is when the open room was last polled, which is needed if the account hasn't joined it.
	previewedAt time.Time
}

// tick is the Bubble Tea message sent once per second.
type tick time.Time

// asyncResult is a callback that delivers a request's result on the model's goroutine.
type asyncResult func()

func newModel(b backend, me, first string, now time.Time) *model {
	m := &model{backend: b, initialName: first, now: now, drafts: map[place]*draft{}}
	m.keys = defaultKeys()
	m.draftRoots = map[*conversation][]uint64{}
	m.paint = newPainter(func(string) string { return "" })
	m.paint.Me = me
	m.main = &pane{place: place{in: &conversation{}}}
	m.active = m.main
	m.list.stale = staleParts{all: true, preferences: true}
	m.peopleCache.known = map[string]person{}
	m.scheduling = scheduledState{zone: func() (*time.Location, error) { return m.now.Location(), nil },
		restoreText: map[string]func(){}}
	m.presence.NoteInput(now)
	return m
}

// queryAsync runs request on another goroutine, where it must not access the model. The callback receives the result in
// a later Update, unless the cluster was restored in the meantime.
func queryAsync[T any](m *model, request func() (T, error), then func(T, error)) {
	history := m.restoreEpoch
	m.cmds = append(m.cmds, func() tea.Msg {
		result, err := request()
		return asyncResult(func() {
			if m.restoreEpoch == history {
				then(result, err)
			}
		})
	})
}

// runAsync runs a state-changing request on another goroutine. Unlike with queryAsync, the callback receives the
// outcome even if the cluster was restored in the meantime.
func (m *model) runAsync(request func() error, then func(error)) {
	m.cmds = append(m.cmds, func() tea.Msg {
		err := request()
		return asyncResult(func() { then(err) })
	})
}

func (m *model) Init() tea.Cmd { return nil }

func (m *model) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	m.cmds = nil
	m.handleTerminalMsg(msg)
	m.followOriginals(msg)
	m.handleBackendMsg(msg)
	m.reconcile()
	return m, tea.Batch(m.cmds...)
}

func (m *model) handleTerminalMsg(msg tea.Msg) {
	switch msg.(type) {
	case tea.KeyPressMsg, tea.PasteMsg, tea.MouseClickMsg, tea.MouseWheelMsg, tea.FocusMsg:
		m.noteUserInput()
	}
	switch msg := msg.(type) {
	case tea.WindowSizeMsg:
		m.width, m.height = msg.Width, msg.Height
	case tea.ModeReportMsg:
		// The terminal supports grapheme clusters. Bubble Tea enables that mode on the same responses, so measure text
		// accordingly.
		if msg.Mode == ansi.ModeUnicodeCore && (msg.Value.IsSet() || msg.Value == ansi.ModeReset) {
			m.ruler = textMeasurer{ansi.GraphemeWidth}
		}
	case tea.FocusMsg:
		m.presence.Blurred = false
	case tea.BlurMsg:
		m.presence.Blurred = true
	case tea.KeyPressMsg:
		m.handleKeyPress(msg)
	case tea.PasteMsg:
		m.paste(msg.Content)
	case tea.MouseClickMsg:
		m.click(msg.Mouse())
	case tea.MouseWheelMsg:
		m.wheel(msg.Mouse())
	}
}

func (m *model) handleBackendMsg(msg tea.Msg) {
	switch msg := msg.(type) {
	case asyncResult:
		msg()
	case tick:
		m.tick(time.Time(msg))
	case linemode.FeedUpdate:
		m.handleReceived(msg)
	case linemode.QueuedMessage:
		m.outgoing = append(m.outgoing, &outgoingMessage{id: msg.ID, Send: msg.Send})
	case linemode.SendResult:
		m.handleSendOutcome(msg)
	case linemode.CommandOutput:
		m.handlePrinted(msg)
		m.noteQuoted(msg.Quoted)
		m.leaveClosed(msg)
		m.restoreTextOnFailure(msg)
	case linemode.State:
		m.state = msg
		if m.startsOffline() && m.main.in.Name == "" && m.dialog() == nil {
			m.openFirst()
		}
	case cluster.UserGroups:
		m.userGroups = msg
	case linemode.PrivateItems:
		m.setPrivateItems(msg)
	case linemode.FormOpened:
		m.offerForm(msg)
	case linemode.Alert:
		m.cmds = append(m.cmds, tea.Raw(string(msg)))
	case linemode.Attached:
		m.loadDirectory(func() {})
		m.reloadAll()
	case linemode.ClusterRestored:
		m.resetAfterRestore()
	}
}

func (m *model) tick(now time.Time) {
	m.now = now
	m.saving.due = true
	m.list.requests.startedThisTick = 0
	m.list.factRequests.startedThisTick = 0
	m.peopleCache.requests.startedThisTick = 0
	m.marks.requests.startedThisTick = 0
	m.refreshPreview()
	m.typists = slices.DeleteFunc(m.typists, func(t typist) bool { return now.After(t.until) })
	if m.output.transient && now.Sub(m.output.since) > briefOutputDuration {
		m.output = output{}
	}
}

func (m *model) reconcile() {
	if len(m.output.lines) == 0 {
		m.printedMessages = nil
	}
	m.recountUnread()
	m.computeLayout()
	for _, p := range m.layout.panes {
		m.layOutRows(p)
		m.loadNextPage(p)
		m.noteShown(p)
	}
	m.loadOriginals()
	m.sendMarks()
	m.refreshList()
	m.refreshFacts()
	m.refreshPeople()
	m.requestCompletions()
	m.save()
}

// throttle allows one request at a time and at most requestsPerTick per second, however busy the rooms are.
type throttle struct {
	running         bool
	startedThisTick int
}

const requestsPerTick = 5

func (t *throttle) begin() bool {
	if t.running || t.startedThisTick >= requestsPerTick {
		return false
	}
	t.running = true
	t.startedThisTick++
	return true
}

// leave quits, first asking for confirmation if anything would be lost.
func (m *model) leave() {
	quit := func() { m.cmds = append(m.cmds, tea.Quit) }
	switch drafts := m.countUnsavedDrafts(); {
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
