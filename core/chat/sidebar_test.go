package chat

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
)

// sidebarOf describes a sidebar as it is after a reload, with the built-in sections as numbers.
func (w *world) sidebarOf(uid UID) string {
	var parts []string
	for _, s := range w.reload().sidebars.Sections(uid) {
		text := fmt.Sprint(s.Name, s.Conversations)
		if s.ID.IsBuiltIn() {
			text = fmt.Sprint(s.ID)
		}
		if s.Collapsed {
			text += "-"
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, " ")
}

func (w *world) createSection(by, name string, with ConversationID) SectionID {
	create := ChangeSidebar{Op: CreateSection, Name: name, Before: RoomsSection, Conversation: with}
	return SectionID(w.must(dev(by), create).Seq)
}

// Each command changes one property, so it keeps what another device has changed since this one last looked.
func TestSidebarChangesDoNotOverwriteEachOther(t *testing.T) {
	w := withNewestLevel(t)
	ada := w.uid("ada")
	work := w.createSection("ada", "Work", 7)
	fun := w.createSection("ada", "🎉 Späße", 0)
	for _, step := range []struct {
		ChangeSidebar
		want string
	}{
		{ChangeSidebar{Op: CollapseSection, Section: work}, "1 Work[7]- 🎉 Späße[] 2 3"},
		{ChangeSidebar{Op: RenameSection, Section: work, Name: "Ops"}, "1 Ops[7]- 🎉 Späße[] 2 3"},
		{ChangeSidebar{Op: MoveToSection, Section: work, Conversation: 5}, "1 Ops[5 7]- 🎉 Späße[] 2 3"},
		{ChangeSidebar{Op: MoveToSection, Section: fun, Conversation: 7}, "1 Ops[5]- 🎉 Späße[7] 2 3"},
		{ChangeSidebar{Op: MoveSection, Section: DirectSection, Before: work}, "1 3 Ops[5]- 🎉 Späße[7] 2"},
		{ChangeSidebar{Op: DeleteSection, Section: fun}, "1 3 Ops[5]- 2"},
		{ChangeSidebar{Op: MoveSection, Section: DirectSection, Before: fun}, "1 Ops[5]- 2 3"},
		{ChangeSidebar{Op: MoveToSection, Section: RoomsSection, Conversation: 5}, "1 Ops[]- 2 3"},
		{ChangeSidebar{Op: DeleteSection, Section: work}, ""},
	} {
		w.must(dev("ada"), step.ChangeSidebar)
		equal(t, "accounts that are notified", fmt.Sprint(w.out.NotifyChanged), fmt.Sprint([]UID{ada}))
		equal(t, fmt.Sprintf("the sidebar after %+v", step.ChangeSidebar), w.sidebarOf(ada), step.want)
	}
}

// A sidebar belongs to one account and has its own limits. A full sidebar can still be rearranged.
func TestSidebarLimits(t *testing.T) {
	w := withNewestLevel(t)
	first := w.createSection("ada", strings.Repeat("ü", maxSectionName), 0)
	w.refused(dev("bob"), ChangeSidebar{Op: DeleteSection, Section: first}, NoSuchSection)
	w.refused(dev("ada"), ChangeSidebar{Op: DeleteSection, Section: RoomsSection}, NotAllowed)
	w.refused(dev("ada"), ChangeSidebar{Op: RenameSection, Section: first}, BadText)
	w.refused(dev("ada"), ChangeSidebar{Op: CreateSection, Name: "a\x1b[2J"}, BadText)
	w.refused(dev("ada"), ChangeSidebar{Op: CreateSection, Name: strings.Repeat("x", maxSectionName+1)}, TooLarge)
	w.refused(dev("ada"), ChangeSidebar{Op: MoveToSection, Section: first, Conversation: 1 << 63}, NoSuchRoom)
	for id := range ConversationID(maxSectionConversations) {
		w.must(dev("ada"), ChangeSidebar{Op: MoveToSection, Section: first, Conversation: id + 1})
	}
	w.refused(dev("ada"), ChangeSidebar{Op: MoveToSection, Section: first, Conversation: 5000}, SidebarFull)
	w.refused(dev("ada"), ChangeSidebar{Op: CreateSection, Name: "x", Conversation: 5000}, SidebarFull)
	for range maxSections - 1 {
		w.createSection("ada", "x", 1)
	}
	w.refused(dev("ada"), ChangeSidebar{Op: CreateSection, Name: "x"}, SidebarFull)
	w.must(dev("ada"), SetChoice{"star:1", "1"})
	w.createSection("bob", "x", 5000)
}

func TestCallURL(t *testing.T) {
	w := withNewestLevel(t)
	for _, good := range []string{"https://meet.example.com/{id}", "https://10.0.0.1:8443/team-{id}/", "",
		"https://example.com/room?name={id}&lang=en#config.muted=true"} {
		w.operated(Set{"call-url", good}, OK)
		equal(t, "call-url", w.reload().CallURL(), good)
	}
	for _, bad := range []string{"http://example.com/{id}", "javascript:alert(1)//{id}", "https://example.com/room",
		"https://{id}.example.com/", "https://example.com{id}", "https:///{id}", "https://ada@example.com/{id}",
		"https://example.com:/{id}", "https://example.com/{id}{id}", "https://example.com/{id} @channel",
		"https://example.com/{id}.", `https://example.com\@evil.example/{id}`, "https://example.com/ü{id}"} {
		w.operated(Set{"call-url", bad}, BadSetting)
	}
}

// Whatever name replaces {id}, an accepted pattern leads to the same HTTPS host, without credentials.
func FuzzCallURL(f *testing.F) {
	for _, seed := range []string{"example.com/{id}", "a:1/?x={id}#y", "a@b/{id}", "a#/{id}", "a?{id}/", "{id}/{id}"} {
		f.Add("https://" + seed)
	}
	f.Fuzz(func(t *testing.T, pattern string) {
		if pattern == "" || checkCallURL(pattern) != nil {
			return
		}
		link := strings.ReplaceAll(strings.ReplaceAll(pattern, callID, "name"), "%", "%25")
		u, err := url.Parse(link)
		if err != nil || u.Scheme != "https" || u.User != nil || !strings.HasPrefix(pattern, "https://"+u.Host+"/") {
			t.Errorf("%q is accepted, but leads to %v (%v)", pattern, u, err)
		}
	})
}
