package tui

import (
	"cmp"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"parley/cmd/parley/internal/profile"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
)

// The profile keeps the drafts and the names of the conversations, so one can write before any server has answered.
// It keeps no quote and no edit: those have the texts of messages, which may be erased meanwhile.

// saving is how far the profile follows the model.
type saving struct {
	saved   []profile.SavedPlace
	due     bool // set once a second, and by a send, so that its draft does not come back after a kill
	running bool
	failure error // of the last attempt

	edited []profile.Edited // whose texts the drafts have. Each is dropped once those are saved
}

func (s *saving) takeOver(e profile.Edited) {
	s.edited = append(s.edited, e)
	s.due = true
}

// withEdited adds the texts that an earlier run has left in editors to what it has saved. A later draft
// replaces an earlier one.
func (m *model) withEdited(saved []profile.SavedPlace, edited []profile.Edited, rescued []string) []profile.SavedPlace {
	for _, e := range edited {
		m.saving.takeOver(e)
		s := e.Place
		s.Draft = strings.TrimLeft(s.Draft+"\n"+cleanLines(e.Text), "\n")
		switch {
		case s.Draft == "":
		case s.Name == "":
			m.draft().giveBack(s.Draft)
		default:
			saved = append(saved, s)
			m.print("The text from your editor was saved as a draft in " + m.label(s.Name) + ". " +
				m.keys.spelled("unsent") + " lists all drafts.")
		}
	}
	for _, path := range rescued {
		m.print("Your editor left a file that may contain unsaved text. Recover or delete it: " + safe.Text(path))
	}
	return saved
}

// resume begins with what an earlier run has saved.
func (m *model) resume(saved []profile.SavedPlace) {
	m.saving.saved = saved
	named := map[string]*conversation{}
	for _, s := range saved {
		if named[s.Name] == nil {
			summary := chat.Summary{Name: s.Name, Members: s.Members, Member: true}
			named[s.Name] = &conversation{Summary: summary, label: m.label(s.Name), savedAs: s.Recipient}
			m.list.all = append(m.list.all, named[s.Name])
		}
		if s.Open && m.first == "" {
			m.first = s.Name
		}
		if s.Draft != "" {
			m.draftAt(place{named[s.Name], s.Root}).Set(s.Draft)
		}
	}
	m.list.sort()
	if m.first == "" || m.findNamed(m.first) != nil {
		m.openFirst()
	}
}

// dropUnlisted forgets the saved conversations that the servers do not have. A draft keeps one in sight.
func (m *model) dropUnlisted() {
	m.list.all = slices.DeleteFunc(m.list.all, func(c *conversation) bool {
		return c.ID == 0 && c.savedAs != 0 && c != m.main.in && !m.hasDraft(c)
	})
	for _, c := range m.list.all {
		c.savedAs = 0
	}
}

// hasDraft counts the drafts in threads too.
func (m *model) hasDraft(c *conversation) bool {
	hasOne := func(root uint64) bool { return m.drafts[place{c, root}].unsent() != "" }
	return hasOne(0) || slices.ContainsFunc(m.draftRoots[c], hasOne)
}

func (at place) saved(draft string) profile.SavedPlace {
	c := at.in
	return profile.SavedPlace{Name: c.Name, Recipient: c.recipient(), Members: c.Members, Root: at.root, Draft: draft}
}

// toSave lists the conversations, and then the drafts.
func (m *model) toSave() (list []profile.SavedPlace) {
	for _, c := range m.list.all {
		if c.Member && !c.Archived && (c.ID != 0 || c.savedAs != 0) {
			s := place{in: c}.saved("")
			s.Open = c == m.main.in
			list = append(list, s)
		}
	}
	firstDraft := len(list)
	for at, d := range m.drafts {
		if text := d.unsent(); text != "" && at.in.Name != "" {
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
	list := m.toSave()
	edited := s.edited
	if slices.Equal(list, s.saved) && len(edited) == 0 {
		return
	}
	s.running = true
	m.do(func() error { return saveAndDrop(m.backend.save, list, edited) }, func(err error) {
		if err == nil {
			s.saved = list
			s.edited = s.edited[len(edited):]
		} else if s.failure == nil {
			m.fail(err)
		}
		s.running = false
		s.failure = err
	})
}

func saveAndDrop(save func([]profile.SavedPlace) error, list []profile.SavedPlace, edited []profile.Edited) error {
	err := save(list)
	for i := 0; err == nil && i < len(edited); i++ {
		err = edited[i].Drop()
	}
	return err
}

// unsaved counts the texts that leaving would lose.
func (m *model) unsaved() (n int) {
	for at, d := range m.drafts {
		if d.Text() != "" && (d.editing || at.in.Name == "" || m.saving.failure != nil) {
			n++
		}
	}
	return n
}

// placeFile writes to the profile. Bubble Tea does not wait for its commands, so one may come after the last write.
type placeFile struct {
	profile *profile.Profile
	mu      sync.Mutex
	closed  bool
}

func (f *placeFile) save(list []profile.SavedPlace) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return fs.ErrClosed
	}
	return f.profile.SavePlaces(list)
}

func (f *placeFile) saveLast(list []profile.SavedPlace) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	return f.profile.SavePlaces(list)
}
