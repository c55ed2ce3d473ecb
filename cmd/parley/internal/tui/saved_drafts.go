package tui

import (
	"cmp"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"parley/core/chat"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/safe"
)

// The profile stores the drafts and conversation names, so that the user can write before any server responds. It
// doesn't store quotes or edits, because they contain message text that may be erased later.

// saveState tracks which of the model's state has been saved to the profile.
type saveState struct {
	saved []profile.SavedPlace
	// due is set once per second, and on each send so that a sent draft doesn't reappear after a crash.
	due     bool
	running bool
	failure error // error from the last attempt

	// edited lists the editor files whose text is now in a draft. Each is deleted once the drafts are saved.
	edited []profile.ExternalDraft
}

func (s *saveState) adoptEdited(e profile.ExternalDraft) {
	s.edited = append(s.edited, e)
	s.due = true
}

// mergeEditorText merges the text that an earlier run left in external editors into its saved drafts. A later entry for
// the same draft replaces an earlier one.
func (m *model) mergeEditorText(saved []profile.SavedPlace, edited []profile.ExternalDraft, rescued []string) []profile.SavedPlace {
	for _, e := range edited {
		m.saving.adoptEdited(e)
		s := e.Place
		s.Draft = strings.TrimLeft(s.Draft+"\n"+cleanLines(e.Text), "\n")
		switch {
		case s.Draft == "":
		case s.Name == "":
			m.draft().appendText(s.Draft)
		default:
			saved = append(saved, s)
			m.print("The text from your editor was saved as a draft in " + m.conversationLabel(s.Name) + ". " +
				m.keys.keyName("unsent") + " lists all drafts.")
		}
	}
	for _, path := range rescued {
		m.print("Your editor left a file that may contain unsaved text. Recover or delete it: " + safe.Text(path))
	}
	return saved
}

// restoreSavedState restores the conversation names and drafts saved by an earlier run.
func (m *model) restoreSavedState(saved []profile.SavedPlace) {
	m.saving.saved = saved
	named := map[string]*conversation{}
	for _, s := range saved {
		if named[s.Name] == nil {
			summary := chat.Summary{Name: s.Name, Members: s.Members, Member: true}
			named[s.Name] = &conversation{Summary: summary, label: m.conversationLabel(s.Name), savedRecipient: s.Recipient}
			m.list.all = append(m.list.all, named[s.Name])
		}
		if s.Open && m.initialName == "" {
			m.initialName = s.Name
		}
		if s.Draft != "" {
			m.draftAt(place{named[s.Name], s.Root}).Set(s.Draft)
		}
	}
	m.list.sort()
	if m.initialName == "" || m.findNamed(m.initialName) != nil {
		m.openFirst()
	}
}

// dropUnlisted removes the saved conversations that the servers no longer list, unless they are open or have a draft.
func (m *model) dropUnlisted() {
	m.list.all = slices.DeleteFunc(m.list.all, func(c *conversation) bool {
		return c.ID == 0 && c.savedRecipient != 0 && c != m.main.in && !m.hasDraft(c)
	})
	for _, c := range m.list.all {
		c.savedRecipient = 0
	}
}

// hasDraft reports whether a conversation or any of its threads has a draft.
func (m *model) hasDraft(c *conversation) bool {
	hasOne := func(root uint64) bool { return m.drafts[place{c, root}].unsentText() != "" }
	return hasOne(0) || slices.ContainsFunc(m.draftRoots[c], hasOne)
}

func (at place) saved(draft string) profile.SavedPlace {
	c := at.in
	return profile.SavedPlace{Name: c.Name, Recipient: c.recipient(), Members: c.Members, Root: at.root, Draft: draft}
}

// stateToSave returns what the next run needs to start offline: the conversations, followed by the drafts.
func (m *model) stateToSave() (list []profile.SavedPlace) {
	for _, c := range m.list.all {
		if c.Member && !c.Archived && (c.ID != 0 || c.savedRecipient != 0) {
			s := place{in: c}.saved("")
			s.Open = c == m.main.in
			list = append(list, s)
		}
	}
	firstDraft := len(list)
	for at, d := range m.drafts {
		if text := d.unsentText(); text != "" && at.in.Name != "" {
			list = append(list, at.saved(text))
		}
	}
	slices.SortFunc(list[firstDraft:], func(a, b profile.SavedPlace) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Root, b.Root))
	})
	return list
}

func (m *model) save() {
	s := &m.saving
	if !s.due || s.running {
		return
	}
	s.due = false
	list := m.stateToSave()
	edited := s.edited
	if slices.Equal(list, s.saved) && len(edited) == 0 {
		return
	}
	s.running = true
	m.runAsync(func() error { return saveAndDrop(m.backend.save, list, edited) }, func(err error) {
		if err == nil {
			s.saved = list
			s.edited = s.edited[len(edited):]
		} else if s.failure == nil {
			m.showError(err)
		}
		s.running = false
		s.failure = err
	})
}

func saveAndDrop(save func([]profile.SavedPlace) error, list []profile.SavedPlace, edited []profile.ExternalDraft) error {
	err := save(list)
	for i := 0; err == nil && i < len(edited); i++ {
		err = edited[i].Drop()
	}
	return err
}

// countUnsavedDrafts counts the drafts that quitting would lose.
func (m *model) countUnsavedDrafts() (n int) {
	for at, d := range m.drafts {
		if d.Text() != "" && (d.editing || at.in.Name == "" || m.saving.failure != nil) {
			n++
		}
	}
	for _, d := range m.dialogs {
		if d.unsentText() != "" {
			n++
		}
	}
	return n
}

// draftStore saves the drafts and conversation names to the terminal profile. Bubble Tea doesn't wait for its commands
// on exit, so draftStore rejects any write that arrives after saveLast.
type draftStore struct {
	profile *profile.Profile
	mu      sync.Mutex
	closed  bool
}

func (f *draftStore) save(list []profile.SavedPlace) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return fs.ErrClosed
	}
	return f.profile.SavePlaces(list)
}

func (f *draftStore) saveLast(list []profile.SavedPlace) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	return f.profile.SavePlaces(list)
}
