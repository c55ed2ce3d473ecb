package tui

import (
	tea "charm.land/bubbletea/v2"
)

// wheelRows is the number of rows scrolled per mouse wheel step.
const wheelRows = 3

func (m *model) paneAt(at tea.Mouse) *pane {
	for _, p := range m.layout.panes {
		if at.X >= p.x && at.X < p.x+p.width && at.Y < m.layout.paneHeight {
			return p
		}
	}
	return nil
}

func (m *model) wheel(at tea.Mouse) {
	step := map[tea.MouseButton]int{tea.MouseWheelUp: -1, tea.MouseWheelDown: 1}[at.Button]
	switch p := m.paneAt(at); {
	case at.X < m.layout.sidebar:
		m.scrollList(at.Y, step*wheelRows)
	case p != nil:
		p.scroll(step * min(wheelRows, p.height))
	case at.Y >= m.layout.dialogY() && m.dialog() != nil:
		m.dialog().move(step)
	default:
		m.output.offset += step * wheelRows
	}
}

func (m *model) click(at tea.Mouse) {
	switch p := m.paneAt(at); {
	case at.Button != tea.MouseLeft || m.isTooSmall():
	case at.Y == m.height-1:
		m.clickKey(at.X)
	case m.dialog() != nil:
		m.clickDialog(at)
	case at.X < m.layout.sidebar && at.Y < len(m.layout.entries):
		if open := m.layout.entries[at.Y].choose; open != nil {
			open()
		}
	case p != nil:
		m.clickPane(p, at)
	}
}

func (m *model) clickKey(x int) {
	for _, b := range m.visibleKeyHints() {
		if x -= b.columns(); x < 0 {
			b.do()
			return
		}
	}
}

func (m *model) clickDialog(at tea.Mouse) {
	d := m.dialog()
	s := m.layout.dialog
	y := at.Y - m.layout.dialogY()
	switch i := s.firstItem + y - s.itemsFrom; {
	case y < 0 || at.X < m.layout.sidebar:
		m.cancelDialog()
	case y >= s.itemsFrom && y < len(s.lines)-1 && i < len(d.items):
		d.selectedIndex = i
		m.acceptDialog()
	}
}

// clickPane selects a message. A second click, or a click on its reply count, opens its thread.
func (m *model) clickPane(p *pane, at tea.Mouse) {
	m.focus(p)
	view := p.inView()
	switch i := at.Y - 1 - p.emptyRows(); {
	case at.Y == 0 && p.root != 0 && at.X >= p.x+p.width-3:
		m.closeThread()
	case i < 0 || i >= len(view) || view[i].kind == spacerRow:
		p.selected = 0
	case view[i].kind == repliesRow || view[i].seq == p.selected:
		p.selected = view[i].seq
		m.replyInThread(*m.selection())
	default:
		p.selected = view[i].seq
	}
}
